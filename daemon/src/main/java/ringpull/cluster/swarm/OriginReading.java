package ringpull.cluster.swarm;

import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;

/**
 * A member's claim about the chunks that it read from an origin: the content of a {@link Statement}.
 *
 * <p>It contains the hash of each chunk rather than SHA-256 chaining values. A chaining value requires all preceding
 * bytes, whereas a chunk's own hash is known as soon as the chunk arrives, and is all that peers need to forward it.
 *
 * @param epoch the member's boot epoch
 * @param sizeBytes size of the whole blob
 * @param hashes the SHA-256 of each chunk of the run
 * @param endpoint the origin, for display
 * @param authentic whether the origin was authenticated; if not, the bytes may have been modified in transit
 */
public record OriginReading(
        MemberId reader,
        long epoch,
        long sizeBytes,
        ChunkRun run,
        List<Digest> hashes,
        String endpoint,
        boolean authentic) {
    /** Domain separator. Each kind of signed data starts with a different one. */
    private static final String DOMAIN = "ringpull/reading/1";

    public OriginReading {
        hashes = List.copyOf(hashes);
        if (hashes.size() != run.count()) {
            throw new IllegalArgumentException(hashes.size() + " hashes of a run of " + run.count());
        }
    }

    /**
     * Returns the canonical encoding that is signed, which is independent of the wire format. Numbers are big-endian
     * and strings are length-prefixed.
     *
     * @param cluster the name of the ring
     */
    public byte[] bytes(String cluster, Digest digest) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            text(out, DOMAIN);
            text(out, cluster);
            out.write(HexFormat.of().parseHex(reader.hex()));
            out.writeLong(epoch);
            out.write(digest.bytes());
            out.writeLong(sizeBytes);
            out.writeInt(Chunk.SIZE_BYTES);
            out.writeInt(run.first());
            out.writeInt(run.count());
            for (Digest hash : hashes) {
                out.write(hash.bytes());
            }
            text(out, endpoint);
            out.writeBoolean(authentic);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return bytes.toByteArray();
    }

    private static void text(DataOutputStream out, String text) throws IOException {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        out.writeInt(bytes.length);
        out.write(bytes);
    }
}
