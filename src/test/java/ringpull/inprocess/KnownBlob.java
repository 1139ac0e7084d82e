package ringpull.inprocess;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.Provider;
import java.util.Arrays;
import java.util.Optional;
import java.util.SplittableRandom;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.tls.NativeCrypto;

/** A blob or manifest that a test has in memory, to compare with what comes. */
public final class KnownBlob {
    private final byte[] bytes;
    private final ContentKind kind;
    private final Digest digest;

    private KnownBlob(byte[] bytes, ContentKind kind) {
        this.bytes = bytes;
        this.kind = kind;
        this.digest = digestOf(bytes);
    }

    /** Java's own SHA-256 is slow without the optimizing compiler, which the tests switch off. */
    private static Digest digestOf(byte[] bytes) {
        Optional<Provider> library = NativeCrypto.provider();
        try {
            return library.isEmpty()
                    ? Digest.of(bytes)
                    : Digest.ofBytes(
                            MessageDigest.getInstance("SHA-256", library.get()).digest(bytes));
        } catch (NoSuchAlgorithmException e) {
            throw new AssertionError(e);
        }
    }

    public static KnownBlob blob(byte[] bytes) {
        return new KnownBlob(bytes, ContentKind.BLOB);
    }

    /** The same seed and size give the same bytes. */
    public static KnownBlob random(long seed, int sizeBytes) {
        byte[] bytes = new byte[sizeBytes];
        new SplittableRandom(seed).nextBytes(bytes);
        return blob(bytes);
    }

    public static KnownBlob manifest(String json) {
        return new KnownBlob(json.getBytes(StandardCharsets.UTF_8), ContentKind.MANIFEST);
    }

    public Digest digest() {
        return digest;
    }

    public int sizeBytes() {
        return bytes.length;
    }

    /** Not a copy: only to be read. */
    public byte[] bytes() {
        return bytes;
    }

    /** Where clients ask for it, in a repository. */
    public String path(String repository) {
        return "/v2/" + repository + (kind == ContentKind.MANIFEST ? "/manifests/" : "/blobs/") + digest;
    }

    /** How many of these bytes are not those that the blob has from this offset on. */
    public int wrongBytes(int offset, byte[] got, int length) {
        int end = offset + length;
        if (end <= bytes.length && Arrays.equals(bytes, offset, end, got, 0, length)) {
            return 0;
        }
        int wrong = 0;
        for (int i = 0; i < length; i++) {
            if (offset + i >= bytes.length || got[i] != bytes[offset + i]) {
                wrong++;
            }
        }
        return wrong;
    }

    @Override
    public String toString() {
        return digest.brief() + " (" + bytes.length + " bytes)";
    }
}
