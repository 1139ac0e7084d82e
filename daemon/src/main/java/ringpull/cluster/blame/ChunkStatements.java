package ringpull.cluster.blame;

import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.LongSupplier;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.swarm.ChunkRun;
import ringpull.cluster.swarm.OriginReading;
import ringpull.cluster.swarm.Statement;
import ringpull.cluster.swarm.SwarmLimits;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;
import ringpull.core.tls.MemberKeys;

/**
 * Creates this member's statements about chunks that it read from an origin, and verifies those of other members. A
 * valid statement is signed with the key of the member it names, and is bound to this ring, that member's current boot
 * epoch and the blob. In a ring without certificates, statements are unsigned and are only claims. Thread-safe.
 */
public final class ChunkStatements {
    /** Size of the cache of verified statements. The same statement arrives from many neighbours. */
    private static final int KNOWN_MAX = 16_384;

    private static final byte[] NONE = {};

    private final String cluster;
    private final MemberId self;
    private final LongSupplier epoch;
    private final Optional<MemberKeys> keys;
    private final Epochs epochs;

    /** By the hash of the bytes that are signed. */
    private final Map<Digest, Statement> known = Caches.map(KNOWN_MAX);

    /** Looks up members' boot epochs in the ring. */
    @FunctionalInterface
    public interface Epochs {
        /** Returns the boot epoch of a member, alive or dead, or empty if the member is unknown. */
        OptionalLong of(MemberId member);
    }

    /** The result of verifying a statement. */
    public sealed interface Finding {
        /** The named member made the statement. {@code statement} may be an equal one that was verified before. */
        record Valid(Statement statement) implements Finding {}

        /**
         * The statement cannot be verified: its boot epoch differs, its member is unknown or its certificate untrusted.
         */
        record Unusable(String why) implements Finding {}

        /** The statement violates the protocol: its signature is for other content, or by another member. */
        record Forged(String why) implements Finding {}
    }

    /**
     * @param cluster the name of the ring
     * @param epoch this member's current boot epoch, which the ring may raise
     * @param keys empty if this ring has no certificates
     */
    public ChunkStatements(
            String cluster, MemberId self, LongSupplier epoch, Optional<MemberKeys> keys, Epochs epochs) {
        this.cluster = cluster;
        this.self = self;
        this.epoch = epoch;
        this.keys = keys;
        this.epochs = epochs;
    }

    /** Whether statements are signed in this ring. */
    public boolean areSigned() {
        return keys.isPresent();
    }

    /**
     * Creates a statement of the hashes of a run of chunks.
     *
     * @param hashes the SHA-256 of each chunk in the run
     * @param endpoint the origin that the chunks came from
     * @param authentic whether the origin was authenticated
     */
    public Statement make(
            Digest digest, long sizeBytes, ChunkRun run, List<Digest> hashes, String endpoint, boolean authentic) {
        String where = endpoint.substring(0, Math.min(endpoint.length(), SwarmLimits.SOURCE_CHARS));
        OriginReading reading = new OriginReading(self, epoch.getAsLong(), sizeBytes, run, hashes, where, authentic);
        if (keys.isEmpty()) {
            return new Statement(reading, NONE, NONE);
        }
        MemberKeys.Signed signed = keys.get().sign(reading.bytes(cluster, digest));
        return new Statement(reading, signed.certificates(), signed.signature());
    }

    /** Verifies a statement about this blob. */
    public Finding check(Digest digest, Statement statement) {
        OriginReading reading = statement.reading();
        OptionalLong present = epochs.of(reading.reader());
        if (present.isEmpty() || present.getAsLong() != reading.epoch()) {
            return new Finding.Unusable(
                    present.isEmpty() ? "the node that read it is not in the ring" : "it was signed before a restart");
        }
        if (keys.isEmpty()) {
            return new Finding.Valid(new Statement(reading, NONE, NONE));
        }
        byte[] content = reading.bytes(cluster, digest);
        Digest name = Digest.of(content);
        Statement before = known.get(name);
        if (before != null
                && Arrays.equals(before.signature(), statement.signature())
                && Arrays.equals(before.certificates(), statement.certificates())) {
            return new Finding.Valid(before);
        }
        MemberKeys.Signed signed = new MemberKeys.Signed(statement.certificates(), statement.signature());
        return switch (keys.get().signer(content, signed)) {
            case MemberKeys.Signer.Untrusted(String why) -> new Finding.Unusable(why);
            case MemberKeys.Signer.Forged(var alleged) ->
                new Finding.Forged("the key of " + alleged.text() + " did not sign it");
            case MemberKeys.Signer.Is(var member) ->
                member.memberId().equals(reading.reader().hex())
                        ? remember(name, statement)
                        : new Finding.Forged(member.text() + " signed it in another member's name");
        };
    }

    private Finding remember(Digest name, Statement statement) {
        known.put(name, statement);
        return new Finding.Valid(statement);
    }

    /** Clears the cache of verified statements. Must be called when certificates or revocations change. */
    public void forget() {
        known.clear();
    }
}
