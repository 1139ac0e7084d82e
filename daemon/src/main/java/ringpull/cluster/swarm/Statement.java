package ringpull.cluster.swarm;

import java.util.List;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;

/**
 * A member's signed claim about a run that it read from the origin. Statements are validated on receipt; the swarm only
 * stores and forwards them. Equality is by identity.
 */
public final class Statement {
    private final OriginReading reading;
    private final byte[] certificates;
    private final byte[] signature;

    /**
     * @param certificates the reader's certificate in DER, followed by its chain to a CA; empty if members have no
     *     certificates. The array is shared rather than copied, because thousands of statements have the same one
     * @param signature made with the reader's key; empty if members have no keys
     */
    public Statement(OriginReading reading, byte[] certificates, byte[] signature) {
        this.reading = reading;
        this.certificates = certificates;
        this.signature = signature.clone();
    }

    public OriginReading reading() {
        return reading;
    }

    public MemberId signer() {
        return reading.reader();
    }

    public ChunkRun run() {
        return reading.run();
    }

    public List<Digest> hashes() {
        return reading.hashes();
    }

    /** Returns the shared certificate array, which the caller must not modify. */
    public byte[] certificates() {
        return certificates;
    }

    public byte[] signature() {
        return signature.clone();
    }
}
