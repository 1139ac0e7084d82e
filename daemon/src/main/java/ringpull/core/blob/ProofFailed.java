package ringpull.core.blob;

/** Thrown when downloaded or stored bytes do not match the expected digest. */
public final class ProofFailed extends Exception {
    public ProofFailed(Digest expected, Digest actual, long bytes) {
        super(bytes + " bytes that should be " + expected + " are " + actual);
    }
}
