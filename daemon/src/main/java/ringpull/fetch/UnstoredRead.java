package ringpull.fetch;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.Supplier;
import ringpull.cluster.ring.Holders.Holder;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.manifest.ImagePart;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.BlobTrace;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.StreamThreads;
import ringpull.transport.TransferException;

/**
 * Reads a blob from start to end without storing or verifying it: from its holders, then from the origin. When a source fails, the
 * next one continues at the same offset. Used by one thread at a time.
 */
final class UnstoredRead {
    /** Consecutive origin streams that may end without a byte. */
    private static final int RETRIES_MAX = 3;

    private final BlobRequest request;
    private final long sizeBytes;
    private final Sources sources;
    private final BlobTrace trace;
    private final Blobs.Sink sink;
    private final ByteBuffer buffer = ByteBuffer.allocate(Chunk.SIZE_BYTES);

    private long offset;
    private String failure = "no node in the ring has it";

    UnstoredRead(BlobRequest request, long sizeBytes, Sources sources, BlobTrace trace, Blobs.Sink sink) {
        this.request = request;
        this.sizeBytes = sizeBytes;
        this.sources = sources;
        this.trace = trace;
        this.sink = sink;
    }

    /** @param spared the holders that are read only if the origin fails too */
    void run(List<Holder> holders, Supplier<List<Holder>> spared) throws IOException, InterruptedException {
        readHolders(holders);
        try {
            readRest();
        } catch (IOException e) {
            readHolders(spared.get());
            if (offset < sizeBytes) {
                throw e;
            }
        }
    }

    private void readHolders(List<Holder> holders) throws InterruptedException {
        // Without a digest the receiver cannot verify what a member sends.
        if (!request.digest().equals(ImagePart.UNKNOWN_DIGEST)) {
            for (Holder holder : holders) {
                if (holder.sizeBytes() == sizeBytes) {
                    read(holder.member());
                }
            }
        }
    }

    private void readRest() throws IOException, InterruptedException {
        int retries = 0;
        while (offset < sizeBytes) {
            if (request.source().isEmpty() || retries == RETRIES_MAX) {
                throw new IOException(failure);
            }
            long before = offset;
            readOrigin();
            retries = offset > before ? 0 : retries + 1;
        }
    }

    private void read(Member member) throws InterruptedException {
        long before = offset;
        InetSocketAddress address = member.dataAddress();
        try {
            while (offset < sizeBytes) {
                ByteRange range = new ByteRange(offset, Math.min(Chunk.SIZE_BYTES, sizeBytes - offset));
                sources.download().take(range.length(), () -> {});
                buffer.clear();
                sources.transport().read(address, request.digest(), range, (_, bytes) -> buffer.put(bytes));
                pass(Meters.Source.PEER, member.name());
            }
        } catch (TransferException e) {
            failure = member.name() + ": " + e.getMessage();
            trace.fallback(member.name(), String.valueOf(e.getMessage()));
        }
        if (offset > before) {
            trace.note("peer", member.name(), offset - before, "not stored");
        }
    }

    private void readOrigin() throws IOException, InterruptedException {
        try (OriginStream stream = new OriginPull(request, sources.origin(), trace).open(offset)) {
            if (stream.sizeBytes() != sizeBytes) {
                throw new IOException(
                        stream.endpoint() + " has " + stream.sizeBytes() + " bytes instead of " + sizeBytes);
            }
            trace.note("origin", stream.endpoint(), StreamThreads.call(stream, () -> copy(stream)), "not stored");
        } catch (OriginException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    /** Returns how many bytes were passed on before the stream ended or failed. */
    private long copy(OriginStream stream) throws InterruptedException {
        long before = offset;
        boolean isOpen = true;
        while (isOpen && offset < sizeBytes) {
            buffer.clear().limit((int) Math.min(buffer.capacity(), sizeBytes - offset));
            try {
                while (isOpen && buffer.hasRemaining()) {
                    isOpen = stream.read(buffer) >= 0;
                }
                failure = stream.endpoint() + " ended the download early";
            } catch (IOException e) {
                isOpen = false;
                failure = stream.endpoint() + ": " + e.getMessage();
            }
            pass(Meters.Source.ORIGIN, stream.endpoint());
        }
        return offset - before;
    }

    private void pass(Meters.Source from, String name) throws InterruptedException {
        int length = buffer.flip().remaining();
        if (length > 0) {
            trace.received(from, name, length);
            offset += length;
            sink.accept(buffer, name, from == Meters.Source.PEER);
        }
    }
}
