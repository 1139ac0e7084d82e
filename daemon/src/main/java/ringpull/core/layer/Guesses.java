package ringpull.core.layer;

import com.google.common.util.concurrent.Futures;
import com.google.common.util.concurrent.Uninterruptibles;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Lets other threads inflate the parts of a gzip stream that lie ahead of its reader.
 *
 * <p>A deflate stream has no index, and each block may refer to the 32 KiB before it. So a {@link Guesser} starts at a plausible block
 * header, with zeros in place of those bytes. Its output is wrong at first, but references to the unknown bytes usually die out.
 *
 * <p>The reader inflates in order, and compares its output with the guess for the same input. Once a whole window agrees, both
 * decoders know the same. The reader then takes the rest of the guess and the guesser's decoder, and skips that input. If they never
 * agree, the reader has inflated the part itself, and only the guesser's time is lost.
 *
 * <p>Agreement does not prove that the header was real: a stream could be constructed so that two decoders agree, and then differ. So
 * only a reader whose output a digest covers may guess. Used by one thread.
 */
final class Guesses implements AutoCloseable {
    /** After this many useless guesses in a row, as in incompressible data, only every fourth part is tried. */
    private static final int USELESS_MAX = 3;

    private static final int PART_BYTES_MIN = 4 * Gzip.STEP_BYTES;

    private final LayerReader reader;
    private final Input blob;
    private final Isal isal;
    private final AtomicLong takenBytes;
    private final Deque<Part> parts = new ArrayDeque<>();

    /** Follows the compression ratio, so that a part nearly fills a guesser's buffer. */
    private long partBytes;

    private int useless;

    /** The first part's output from the reader's position on; null until they are aligned. */
    private @Nullable ByteBuffer expected;

    private long agreeingBytes;
    private boolean isTaken;

    private record Part(long start, long end, Guesser guesser, Future<Guesser.Guess> result) {
        Guesser.Guess await() {
            return Objects.requireNonNull(Futures.getUnchecked(result));
        }
    }

    /**
     * @param isal the reader's decoder
     * @param takenBytes counts the output that came from guesses
     */
    Guesses(LayerReader reader, Input blob, Isal isal, AtomicLong takenBytes) {
        this.reader = reader;
        this.blob = blob;
        this.isal = isal;
        this.takenBytes = takenBytes;
        setRatio(2.5);
    }

    private void setRatio(double ratio) {
        partBytes = Math.max(
                PART_BYTES_MIN,
                (long) (reader.guessBytes * 0.75 / Math.max(1, ratio)) / Gzip.STEP_BYTES * Gzip.STEP_BYTES);
    }

    /** Receives all that the reader has inflated itself. */
    void compare(ByteBuffer inflated) {
        int length = inflated.remaining();
        if (expected != null
                && length <= expected.remaining()
                && inflated.equals(expected.slice(expected.position(), length))) {
            expected.position(expected.position() + length);
            agreeingBytes += length;
        } else {
            expected = null;
        }
    }

    /** A guess does not reach from one member into the next. */
    void endMember() {
        expected = null;
    }

    /** The reader has inflated all input before this offset. Returns the offset at which it continues, after {@link #copyTo}. */
    long reached(long offset) {
        while (!parts.isEmpty()
                && parts.getFirst().start < offset
                && parts.getFirst().await().endOffset() <= offset) {
            useless++;
            dropFirst();
        }
        startParts(offset);
        Part first = parts.peekFirst();
        if (first == null || offset <= first.start) {
            return offset;
        }
        Guesser.Guess guess = first.await();
        Integer mark = guess.marks().get(offset);
        if (mark == null || expected == null || expected.position() != mark) {
            expected = mark == null ? null : guess.output().duplicate().position(mark);
            agreeingBytes = 0;
        } else if (agreeingBytes >= Isal.WINDOW_BYTES) {
            isal.adopt(first.guesser.isal);
            isTaken = true;
            useless = 0;
            takenBytes.addAndGet(expected.remaining());
            setRatio((double) guess.output().limit() / (guess.endOffset() - first.start));
            return guess.endOffset();
        }
        return offset;
    }

    /** Adds bytes of a guess that was taken. Returns false if there are none. */
    boolean copyTo(ByteBuffer tar) {
        if (!isTaken || expected == null) {
            return false;
        }
        int length = Math.min(expected.remaining(), tar.remaining());
        tar.put(expected.slice(expected.position(), length));
        if (!expected.position(expected.position() + length).hasRemaining()) {
            dropFirst();
        }
        return true;
    }

    /** All layers share the guessers, and none waits for one. */
    private void startParts(long offset) {
        boolean isPaying = useless < USELESS_MAX;
        while ((isPaying || parts.isEmpty()) && offset % Gzip.STEP_BYTES == 0) {
            Guesser guesser = reader.idleGuessers.poll();
            if (guesser == null) {
                return;
            }
            // The reader keeps a part for itself, or it would only wait.
            long start = parts.isEmpty() ? offset + (isPaying ? 1 : 3) * partBytes : parts.getLast().end;
            long end = start + partBytes;
            parts.add(new Part(start, end, guesser, reader.guessers.submit(() -> guesser.run(blob, start, end))));
        }
    }

    private void dropFirst() {
        Part part = parts.removeFirst();
        expected = null;
        isTaken = false;
        try {
            Uninterruptibles.getUninterruptibly(part.result);
        } catch (ExecutionException e) {
            // Nothing depends on this guess.
        }
        reader.idleGuessers.add(part.guesser);
    }

    /** Returns when no guesser reads the blob any more. */
    @Override
    public void close() {
        while (!parts.isEmpty()) {
            dropFirst();
        }
    }
}
