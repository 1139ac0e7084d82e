package ringpull.api.mirror;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.SplittableRandom;
import ringpull.core.blob.Digest;

/** Bytes of a blob, and their digest. */
public final class Content {
    public static final String OCI_MANIFEST = "application/vnd.oci.image.manifest.v1+json";
    public static final String OCI_INDEX = "application/vnd.oci.image.index.v1+json";

    private final byte[] bytes;
    private final Digest digest;

    private Content(byte[] bytes, Digest digest) {
        this.bytes = bytes;
        this.digest = digest;
    }

    public static Content of(byte[] bytes) {
        return new Content(bytes, Digest.of(bytes));
    }

    public static Content random(long seed, int size) {
        byte[] bytes = new byte[size];
        new SplittableRandom(seed).nextBytes(bytes);
        return of(bytes);
    }

    public static Content manifest(String fields) {
        return of(("{\"schemaVersion\":2" + fields + "}").getBytes(StandardCharsets.UTF_8));
    }

    /** Returns the array without a copy. */
    public byte[] bytes() {
        return bytes;
    }

    public Digest digest() {
        return digest;
    }

    public byte[] slice(int from, int to) {
        return Arrays.copyOfRange(bytes, from, to);
    }
}
