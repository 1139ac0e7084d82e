package ringpull.core.blob;

/** Thrown when downloaded or stored bytes do not match the expected digest. */
public final class DigestMismatch extends Exception {
    public DigestMismatch(Digest expected, Digest actual, long bytes) {
        super(bytes + " bytes do not match their digest: expected " + expected + ", got " + actual);
    }
}
