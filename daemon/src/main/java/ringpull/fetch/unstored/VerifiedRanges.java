package ringpull.fetch.unstored;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.LadderVerification;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Verification;
import ringpull.core.limits.Caches;
import ringpull.core.limits.ClientShare;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.BlobTrace;
import ringpull.fetch.Blobs;
import ringpull.fetch.FetchFailed;

/**
 * Reads verified ranges of blobs that do not fit into the store. One pass over the blob verifies its digest, and keeps only its
 * ladder. Each range is then read again, and checked against that ladder chunk by chunk. Thread-safe.
 */
final class VerifiedRanges {
    /** Enough for the ladders of 1 TiB. */
    private static final int LADDER_BYTES_MAX = 32 << 20;

    private static final int ENTRY_BYTES = 1024;

    /** A range fails after so many wrong chunks. */
    private static final int MISMATCHES_MAX = 3;

    private final Map<Key, FirstPass> passes = Caches.mapOfBytes(
            LADDER_BYTES_MAX,
            pass -> Math.min(LADDER_BYTES_MAX, ENTRY_BYTES + Ladder.rungCount(pass.key.sizeBytes) * Ladder.RUNG_BYTES));

    private record Key(Digest digest, long sizeBytes) {}

    /** Reads unverified bytes with one client's credentials. */
    interface Reader {
        void read(ByteRange bytes, boolean usesHolders, Blobs.Sink sink)
                throws FetchFailed, IOException, InterruptedException;
    }

    /** @param refuted called for each pass over the whole blob that fails verification */
    void read(BlobTrace trace, long sizeBytes, ByteRange bytes, Reader reader, Blobs.Sink sink, Runnable refuted)
            throws FetchFailed, IOException, InterruptedException {
        Ladder ladder = pass(new Key(trace.digest(), sizeBytes)).await(reader, trace, refuted);
        ClientShare.Work work =
                bytes.length() == sizeBytes ? ClientShare.Work.UNSTORED_FILE : ClientShare.Work.UNSTORED_READ;
        try (var _ = ClientShare.current().acquire(work)) {
            CheckedChunks chunks = new CheckedChunks(new LadderVerification(trace.digest(), ladder), bytes, sink);
            for (int mismatches = 0; mismatches < MISMATCHES_MAX; mismatches++) {
                try {
                    reader.read(chunks.rest(), mismatches == 0, chunks);
                    return;
                } catch (WrongChunk e) {
                    noteFailure(trace, e.isFromPeer, String.valueOf(e.getMessage()));
                }
            }
        }
        throw new FetchFailed(
                Reason.ORIGIN_INCONSISTENT, "the origin repeatedly sent wrong bytes of " + trace.digest());
    }

    private synchronized FirstPass pass(Key key) {
        FirstPass pass = passes.get(key);
        if (pass == null || pass.mismatch != null) {
            pass = new FirstPass(key);
            passes.put(key, pass);
        }
        return pass;
    }

    private static void noteFailure(BlobTrace trace, boolean isFromPeer, String why) {
        trace.meters().verificationFailed(isFromPeer ? Meters.Source.PEER : Meters.Source.ORIGIN);
        trace.note("proof", "", 0, "failed: " + why);
    }

    /** One client at a time runs the pass. If that client disconnects or is refused, the next continues at the same offset. */
    private static final class FirstPass {
        private final ReentrantLock turn = new ReentrantLock();
        private final Key key;
        private Verification verification;
        private boolean usesHolders = true;
        private boolean hasPeerBytes;
        private @Nullable Ladder ladder;
        private volatile @Nullable DigestMismatch mismatch;

        FirstPass(Key key) {
            this.key = key;
            this.verification = new Verification(key.digest);
        }

        Ladder await(Reader reader, BlobTrace trace, Runnable refuted)
                throws FetchFailed, IOException, InterruptedException {
            turn.lockInterruptibly();
            try {
                while (ladder == null) {
                    DigestMismatch failure = mismatch;
                    if (failure != null) {
                        throw new FetchFailed(Reason.ORIGIN_INCONSISTENT, String.valueOf(failure.getMessage()));
                    }
                    run(reader, trace, refuted);
                }
                return ladder;
            } finally {
                turn.unlock();
            }
        }

        private void run(Reader reader, BlobTrace trace, Runnable refuted)
                throws FetchFailed, IOException, InterruptedException {
            try (var _ = ClientShare.current().acquire(ClientShare.Work.UNSTORED_READ)) {
                reader.read(
                        new ByteRange(0, key.sizeBytes).from(verification.hashedBytes()),
                        usesHolders,
                        (bytes, _, isPeer) -> {
                            hasPeerBytes |= isPeer;
                            verification.update(bytes);
                        });
                ladder = verification.finish().ladder();
                trace.note("proof", "", key.sizeBytes, "verified, and not stored");
            } catch (DigestMismatch e) {
                noteFailure(trace, hasPeerBytes, String.valueOf(e.getMessage()));
                refuted.run();
                mismatch = hasPeerBytes ? null : e;
                usesHolders = false;
                hasPeerBytes = false;
            }
            verification = new Verification(key.digest);
        }
    }

    private static final class WrongChunk extends IOException {
        private final boolean isFromPeer;

        WrongChunk(int index, String source, boolean isFromPeer) {
            super("chunk " + index + " from " + source + " is wrong");
            this.isFromPeer = isFromPeer;
        }
    }

    /** Collects whole chunks, and passes on the wanted bytes of those that match. */
    private static final class CheckedChunks implements Blobs.Sink {
        private final LadderVerification verification;
        private final ByteRange wanted;
        private final Blobs.Sink sink;
        private final ByteBuffer buffer = ByteBuffer.allocate(Chunk.SIZE_BYTES);
        private int index;

        CheckedChunks(LadderVerification verification, ByteRange wanted, Blobs.Sink sink) {
            this.verification = verification;
            this.wanted = wanted;
            this.sink = sink;
            this.index = (int) (wanted.offset() / Chunk.SIZE_BYTES);
        }

        /** The chunks that are still needed. */
        ByteRange rest() {
            return new ByteRange(0, verification.ladder().sizeBytes())
                    .upTo((long) Chunk.count(wanted.end()) * Chunk.SIZE_BYTES)
                    .from((long) index * Chunk.SIZE_BYTES);
        }

        @Override
        public void accept(ByteBuffer bytes, String source, boolean isPeer) throws IOException, InterruptedException {
            while (bytes.hasRemaining()) {
                ByteRange chunk = Chunk.range(index, verification.ladder().sizeBytes());
                int length = (int) Math.min(bytes.remaining(), chunk.length() - buffer.position());
                buffer.put(bytes.slice(bytes.position(), length));
                bytes.position(bytes.position() + length);
                if (buffer.position() == chunk.length()) {
                    ByteBuffer whole = buffer.duplicate().flip();
                    buffer.clear();
                    if (!verification.holds(index, whole)) {
                        throw new WrongChunk(index, source, isPeer);
                    }
                    index++;
                    ByteRange part = chunk.upTo(wanted.end()).from(Math.max(chunk.offset(), wanted.offset()));
                    sink.accept(
                            whole.slice((int) (part.offset() - chunk.offset()), (int) part.length()), source, isPeer);
                }
            }
        }
    }
}
