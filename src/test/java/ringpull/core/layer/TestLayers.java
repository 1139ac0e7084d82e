package ringpull.core.layer;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Random;
import java.util.zip.GZIPOutputStream;
import ringpull.core.limits.Pools;

/** Content and compression for layers. */
public final class TestLayers {
    private TestLayers() {}

    /** Text with many repetitions, so that deflate blocks refer to earlier ones. It has a character for each byte. */
    public static String text(Random random, int length) {
        byte[] bytes = new byte[length];
        random.nextBytes(bytes);
        for (int at = 64; at + 32 <= length; at += 40) {
            System.arraycopy(bytes, at - 32 - random.nextInt(Math.min(at - 32, 32_000)), bytes, at, 32);
        }
        return new String(bytes, ISO_8859_1);
    }

    public static byte[] gzip(byte[] tar) throws IOException {
        return gzip(tar, 1, Integer.MAX_VALUE);
    }

    /** Starts a new member after so many bytes, as eStargz does. */
    public static byte[] gzip(byte[] tar, int level, int memberBytes) throws IOException {
        ByteArrayOutputStream blob = new ByteArrayOutputStream();
        for (long from = 0; from == 0 || from < tar.length; from += memberBytes) {
            try (OutputStream member = new GZIPOutputStream(blob, 1 << 16) {
                {
                    def.setLevel(level);
                }
            }) {
                member.write(tar, (int) from, (int) Math.min(memberBytes, tar.length - from));
            }
        }
        return blob.toByteArray();
    }

    /** Like {@link #text}, with references that die out soon, as in programs. It shrinks to about a half. */
    public static String records(Random random, int length) {
        byte[] bytes = new byte[length];
        random.nextBytes(bytes);
        for (int at = 0; at < length; at++) {
            bytes[at] = at % 64 >= 48 && at > 20_000 ? bytes[at - 20_000] : (byte) (bytes[at] & 63);
        }
        return new String(bytes, ISO_8859_1);
    }

    /** Whether this host inflates in parallel. */
    public static boolean canGuess() {
        return Isal.LIBRARY.isPresent() && Pools.workers() > 1;
    }
}
