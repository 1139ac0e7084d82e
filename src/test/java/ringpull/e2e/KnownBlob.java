package ringpull.e2e;

import java.nio.charset.StandardCharsets;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;

/** A blob or manifest that a test has in memory, to compare with what comes. */
final class KnownBlob {
    private final byte[] bytes;
    private final ContentKind kind;
    private final Digest digest;

    private KnownBlob(byte[] bytes, ContentKind kind) {
        this.bytes = bytes;
        this.kind = kind;
        this.digest = Digest.of(bytes);
    }

    static KnownBlob blob(byte[] bytes) {
        return new KnownBlob(bytes, ContentKind.BLOB);
    }

    static KnownBlob manifest(String json) {
        return new KnownBlob(json.getBytes(StandardCharsets.UTF_8), ContentKind.MANIFEST);
    }

    Digest digest() {
        return digest;
    }

    int sizeBytes() {
        return bytes.length;
    }

    /** Not a copy: only to be read. */
    byte[] bytes() {
        return bytes;
    }

    /** Where clients ask for it, in a repository. */
    String path(String repository) {
        return "/v2/" + repository + (kind == ContentKind.MANIFEST ? "/manifests/" : "/blobs/") + digest;
    }

    /** How many of these bytes are not those that the blob has from this offset on. */
    int wrongBytes(int offset, byte[] got, int length) {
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
