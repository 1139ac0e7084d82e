package ringpull.fetch.chunked;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.BlobTrace;
import ringpull.fetch.Sources;
import ringpull.transport.TransferException;

/** Reads ranges of a blob from this node's store, or else from its holders. The bytes are not verified. Not thread-safe. */
final class OldBlob implements AutoCloseable {
    private static final int HOLDERS_MAX = 3;
    private static final int CACHED_CHUNKS = 4;

    private final Digest digest;
    private final long sizeBytes;
    private final @Nullable BlobFile file;
    private final Deque<Member> holders;
    private final Sources sources;
    private final BlobTrace trace;
    private final LinkedHashMap<Integer, byte[]> cached = new LinkedHashMap<>(CACHED_CHUNKS, 1, true);
    private final Set<String> senders = new LinkedHashSet<>();

    /** @param trace of the new blob */
    OldBlob(
            Digest digest,
            long sizeBytes,
            @Nullable BlobFile file,
            List<Member> holders,
            Sources sources,
            BlobTrace trace) {
        this.digest = digest;
        this.sizeBytes = sizeBytes;
        this.file = file;
        this.holders = new ArrayDeque<>(holders.subList(0, Math.min(HOLDERS_MAX, holders.size())));
        this.sources = sources;
        this.trace = trace;
    }

    long sizeBytes() {
        return sizeBytes;
    }

    byte[] read(ByteRange range) throws IOException, InterruptedException {
        if (file != null) {
            return file.read(range);
        }
        ByteBuffer bytes = ByteBuffer.allocate((int) range.length());
        while (bytes.hasRemaining()) {
            long offset = range.offset() + bytes.position();
            byte[] chunk = chunk((int) (offset / Chunk.SIZE_BYTES));
            int from = (int) (offset % Chunk.SIZE_BYTES);
            bytes.put(chunk, from, Math.min(chunk.length - from, bytes.remaining()));
        }
        return bytes.array();
    }

    private byte[] chunk(int index) throws IOException, InterruptedException {
        byte[] chunk = cached.get(index);
        if (chunk == null) {
            chunk = download(Chunk.range(index, sizeBytes));
            cached.put(index, chunk);
            if (cached.size() > CACHED_CHUNKS) {
                cached.pollFirstEntry();
            }
        }
        return chunk;
    }

    private byte[] download(ByteRange range) throws IOException, InterruptedException {
        String failure = "no node has it";
        for (; !holders.isEmpty(); holders.removeFirst()) {
            Member holder = holders.getFirst();
            ByteBuffer bytes = ByteBuffer.allocate((int) range.length());
            sources.download().take(range.length(), () -> {});
            try {
                sources.transport().read(holder.dataAddress(), digest, range, (_, piece) -> bytes.put(piece));
                trace.received(Meters.Source.PEER, holder.name(), range.length());
                senders.add(holder.name());
                return bytes.array();
            } catch (TransferException e) {
                failure = holder.name() + ": " + e.getMessage();
            }
        }
        throw new IOException("cannot read " + digest.brief() + ": " + failure);
    }

    /** The digest, and the members that it was read from. */
    @Override
    public String toString() {
        return digest.brief() + (senders.isEmpty() ? "" : " on " + String.join(" ", senders));
    }

    @Override
    public void close() throws IOException {
        if (file != null) {
            file.close();
        }
    }
}
