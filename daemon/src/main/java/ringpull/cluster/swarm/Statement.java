package ringpull.cluster.swarm;

import com.google.common.collect.Interner;
import com.google.common.collect.Interners;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;

/**
 * A member's signed claim about a run that it read from the origin. Statements are validated on receipt; the swarm only
 * stores and forwards them. Equality is by identity.
 *
 * <p>A download may keep one for every chunk, so each is one array, and shares the rest with its signer's other statements.
 */
public final class Statement {
    private static final Interner<Common> COMMON = Interners.newWeakInterner();

    private final Common common;
    private final int first;
    private final int count;

    /** The hash of each chunk, and then the signature. */
    private final byte[] packed;

    private record Common(
            MemberId reader, long epoch, long sizeBytes, String endpoint, boolean authentic, ByteBuffer certificates) {}

    /**
     * @param certificates the reader's certificate in DER, followed by its chain to a CA; empty if members have no
     *     certificates. The array is not copied
     * @param signature made with the reader's key; empty if members have no keys
     */
    public Statement(OriginReading reading, byte[] certificates, byte[] signature) {
        common = COMMON.intern(new Common(
                reading.reader(),
                reading.epoch(),
                reading.sizeBytes(),
                reading.endpoint(),
                reading.authentic(),
                ByteBuffer.wrap(certificates)));
        first = reading.run().first();
        count = reading.run().count();
        ByteBuffer bytes = ByteBuffer.allocate(count * Digest.SIZE_BYTES + signature.length);
        reading.hashes().forEach(hash -> bytes.put(hash.bytes()));
        packed = bytes.put(signature).array();
    }

    public OriginReading reading() {
        return new OriginReading(
                common.reader, common.epoch, common.sizeBytes, run(), hashes(), common.endpoint, common.authentic);
    }

    public MemberId signer() {
        return common.reader;
    }

    public ChunkRun run() {
        return new ChunkRun(first, first + count);
    }

    public List<Digest> hashes() {
        return IntStream.range(first, first + count).mapToObj(this::hash).toList();
    }

    /** Returns the hash of a chunk in the run. */
    public Digest hash(int chunk) {
        int from = Objects.checkIndex(chunk - first, count) * Digest.SIZE_BYTES;
        return Digest.ofBytes(Arrays.copyOfRange(packed, from, from + Digest.SIZE_BYTES));
    }

    /** Returns the shared certificate array, which the caller must not modify. */
    @SuppressWarnings("ByteBufferBackingArray") // the buffer wraps a whole array, to compare it by content
    public byte[] certificates() {
        return common.certificates.array();
    }

    public byte[] signature() {
        return Arrays.copyOfRange(packed, count * Digest.SIZE_BYTES, packed.length);
    }
}
