package ringpull.fetch.download;

import java.io.IOException;
import java.nio.ByteBuffer;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.limits.StreamLimit;
import ringpull.core.limits.Timeouts;
import ringpull.core.trace.BlobTrace;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.origin.OriginRange;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.StreamCopy;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;

/**
 * Downloads the missing bytes of one blob sequentially from its origin, and resumes when a stream is interrupted. A download that is
 * long is handed over to the swarm, which can use several streams. So is one that began before this node had other members.
 */
final class OriginPull {
    /** A handover costs the connection, so the rest must have this size, and must take a second at the measured rate. */
    private static final long HANDOVER_BYTES_MIN = 32 << 20;

    private final BlobRequest request;
    private final Origin origin;
    private final BlobTrace trace;
    private final StreamLimit.Share streams;
    private final Successor successor;
    private final PartialDownload blob;
    private final Timeouts timeouts;
    private boolean isForSuccessor;

    /** Whether all bytes of the incomplete chunk came from an authenticated origin. */
    private boolean isAuthentic;

    OriginPull(
            BlobRequest request,
            Origin origin,
            PartialDownload blob,
            BlobTrace trace,
            Successor successor,
            Timeouts timeouts) {
        this.successor = successor;
        this.streams = origin.streams();
        this.request = request;
        this.origin = origin;
        this.blob = blob;
        this.trace = trace;
        this.timeouts = timeouts;
    }

    /** Downloads all missing bytes. The first response opens the file, unless that is open already. */
    void run(OriginRange.Opener opener) throws OriginException, StoreFull, IOException, InterruptedException {
        while (!blob.isWhole()) {
            long from = blob.partial().map(PartialBlob::presentPrefixBytes).orElse(0L);
            isAuthentic = true;
            isForSuccessor = false;
            try (OriginRange range = new OriginRange(
                            origin, request.source().orElseThrow(), OriginRange.toEnd(from), trace, timeouts)
                    .through(opener)
                    .noted("origin", "")) {
                PartialBlob partial = openFile(range);
                while (range.hasMore() && wants(partial, range.offset())) {
                    copy(range.open(), range.offset(), partial);
                }
            }
            if (isForSuccessor) {
                successor.takeOver(blob.partial().orElseThrow().sizeBytes(), streams);
            }
        }
    }

    private PartialBlob openFile(OriginRange range)
            throws OriginException, StoreFull, IOException, InterruptedException {
        if (blob.partial().isEmpty()) {
            OriginStream first = range.open();
            blob.mediaType(first.mediaType());
            var _ = blob.open(first.sizeBytes());
            blob.confirmSize();
        }
        PartialBlob partial = blob.partial().orElseThrow();
        range.ofSize(partial.sizeBytes());
        return partial;
    }

    private boolean shouldHandOver(OriginStream stream, long leftBytes) {
        return leftBytes > Chunk.SIZE_BYTES && stream.acceptsRanges() && successor.isReady(needsMoreStreams(leftBytes));
    }

    private boolean needsMoreStreams(long leftBytes) {
        if (leftBytes < HANDOVER_BYTES_MIN) {
            return false;
        }
        StreamLimit.Allowance allowed = streams.allowance();
        return allowed.wanted() > 1 && leftBytes >= allowed.streamRate();
    }

    private boolean wants(PartialBlob partial, long offset) {
        return !isForSuccessor && partial.presentPrefixBytes() <= offset;
    }

    /** Writes a response to the file up to the next byte that is already present, and records each chunk when it is complete. */
    private void copy(OriginStream response, long from, PartialBlob partial) throws IOException, InterruptedException {
        try (StreamLimit.Stream measured = streams.open(response.endpoint(), response.streamsMax())) {
            StreamCopy.run(response, from, StreamCopy.STEP_BYTES, new StreamCopy.Sink() {
                @Override
                public boolean wants(long offset) {
                    return OriginPull.this.wants(partial, offset);
                }

                @Override
                public void write(long offset, ByteBuffer bytes) throws IOException {
                    int length = bytes.remaining();
                    partial.write(offset, bytes);
                    measured.received(length);
                    isAuthentic &= response.authentic();
                    ByteRange chunk = Chunk.range((int) (offset / Chunk.SIZE_BYTES), partial.sizeBytes());
                    if (offset + length == chunk.end()) {
                        partial.received(chunk);
                        blob.cameFromOrigin(chunk, isAuthentic);
                        isAuthentic = true;
                        isForSuccessor = shouldHandOver(response, partial.sizeBytes() - partial.presentBytes());
                    }
                }

                @Override
                public void broke(long offset, IOException failure) {
                    streams.backOff();
                }
            });
        }
    }

    /** Continues a download with several streams, or with other members. */
    interface Successor {
        Successor NONE = new Successor() {
            @Override
            public boolean isReady(boolean needsMoreStreams) {
                return false;
            }

            @Override
            public void takeOver(long sizeBytes, StreamLimit.Share streams) {}
        };

        /** Called on the stream's thread, while the download thread waits. */
        boolean isReady(boolean needsMoreStreams);

        /** Downloads as much of the rest as it can. */
        void takeOver(long sizeBytes, StreamLimit.Share streams) throws IOException, InterruptedException;
    }
}
