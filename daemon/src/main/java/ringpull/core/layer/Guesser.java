package ringpull.core.layer;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.HashMap;
import java.util.Map;

/**
 * Inflates a part of a gzip stream from the first place that looks like the start of a block. See {@link Guesses}. It is reused for
 * one part after another, and by one thread at a time.
 */
final class Guesser {
    /** Few compressors write longer blocks. */
    private static final int SEARCH_BYTES = 4 * Gzip.STEP_BYTES;

    /** A test of a header reads this far. */
    private static final int HEADER_BYTES = 3 * Long.BYTES;

    final Isal isal;
    private final int outputBytes;
    private final ByteBuffer searched =
            ByteBuffer.allocateDirect(Gzip.STEP_BYTES).order(ByteOrder.LITTLE_ENDIAN);
    private final ByteBuffer input = ByteBuffer.allocateDirect(Gzip.STEP_BYTES);

    /** Allocated for the first layer that is large enough. */
    private ByteBuffer output = ByteBuffer.allocate(0);

    /** Limits the work for false starts. */
    private long wastedBytes;

    /**
     * @param marks the size of the output after each step of the input, by the offset at which that ends
     * @param endOffset the first byte that the decoder has not taken
     */
    record Guess(ByteBuffer output, Map<Long, Integer> marks, long endOffset) {
        static final Guess NONE = new Guess(ByteBuffer.allocate(0), Map.of(), 0);
    }

    Guesser(Isal isal, int outputBytes) {
        this.isal = isal;
        this.outputBytes = outputBytes;
    }

    /** Both offsets are multiples of the step. The result is valid until the next call. */
    Guess run(Input blob, long start, long end) {
        wastedBytes = 0;
        try {
            for (long offset = start; offset < Math.min(start + SEARCH_BYTES, end); offset += Gzip.STEP_BYTES) {
                blob.fill(searched, offset);
                for (int bit = nextHeader(0); bit >= 0 && wastedBytes < 2L * outputBytes; bit = nextHeader(bit + 1)) {
                    Guess guess = inflate(blob, offset, bit, end);
                    if (guess.marks.size() > 1) {
                        return guess;
                    }
                    wastedBytes += output.position() + Isal.WINDOW_BYTES / 4;
                }
            }
        } catch (IOException e) {
            // The reader in order meets a failure that lasts.
        }
        return Guess.NONE;
    }

    /** Finds a block with dynamic codes that is not the last. Returns -1 if there is none. */
    private int nextHeader(int fromBit) {
        int width = 48;
        for (int bit = fromBit; bit / Byte.SIZE + HEADER_BYTES <= searched.limit(); bit += width) {
            long bits = bits(bit);
            // Such a block begins with the bits 0, 0 and 1.
            for (long found = ~bits & ~(bits >>> 1) & (bits >>> 2) & ((1L << width) - 1);
                    found != 0;
                    found &= found - 1) {
                int header = bit + Long.numberOfTrailingZeros(found);
                if (hasValidCounts(header)) {
                    return header;
                }
            }
        }
        return -1;
    }

    /** Whether HLIT and HDIST are in range, and the code for the code lengths is complete (RFC 1951, 3.2.7). */
    private boolean hasValidCounts(int header) {
        long fields = bits(header + 3);
        if ((fields & 31) > 29 || ((fields >>> 5) & 31) > 29) {
            return false;
        }
        long lengths = bits(header + 17);
        int used = 0; // in 128ths of all codes
        for (long left = ((fields >>> 10) & 15) + 4; left > 0 && used <= 128; left--, lengths >>>= 3) {
            used += (128 >> (int) (lengths & 7)) & 127;
        }
        return used == 128;
    }

    /** Has at least 57 valid bits. */
    private long bits(int bit) {
        return searched.getLong(bit >>> 3) >>> (bit & 7);
    }

    /** Stops at the end of the part, of the member or of the output buffer. */
    private Guess inflate(Input blob, long searchedOffset, int bit, long end) throws IOException {
        if (output.capacity() == 0) {
            output = ByteBuffer.allocateDirect(outputBytes);
        }
        output.clear();
        ByteBuffer step = searched.duplicate().position(bit / Byte.SIZE);
        isal.startAt(Byte.SIZE - bit % Byte.SIZE, Byte.toUnsignedInt(step.get()) >>> (bit % Byte.SIZE));
        Map<Long, Integer> marks = new HashMap<>();
        for (long offset = searchedOffset; ; step = blob.fill(input, offset)) {
            try {
                isal.inflate(step, output);
            } catch (Declined e) {
                wastedBytes += offset - searchedOffset;
                return Guess.NONE;
            }
            offset += step.position();
            if (step.position() < Gzip.STEP_BYTES || !output.hasRemaining() || offset == end) {
                return new Guess(output.slice(0, output.position()), marks, offset);
            }
            marks.put(offset, output.position());
        }
    }
}
