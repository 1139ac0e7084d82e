package ringpull.cluster.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import ringpull.EndToEnd;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Timeouts;

@EndToEnd
class HugeBlobTest {
    private static final int CHUNKS = 400_000;

    @Test
    void oneStatementForEachChunkOf400GbFitsIntoAHeapOf96Mib() throws Exception {
        Process java = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-Xmx96m",
                        "-Xmn8m",
                        "-XX:+UseSerialGC",
                        "-cp",
                        System.getProperty("java.class.path"),
                        HugeBlobTest.class.getName())
                .redirectErrorStream(true)
                .start();
        try {
            assertThat(java.getInputStream()).asString(StandardCharsets.UTF_8).contains("holds " + CHUNKS);
        } finally {
            java.destroyForcibly();
        }
    }

    /** The statements share no objects, as when they are decoded from messages. */
    public static void main(String[] arguments) {
        TestRing ring = new TestRing(1);
        SwarmContext context = new SwarmContext(ring.self, ring, new Random(1), Timeouts.STANDARD);
        ChunkExchange exchange =
                new ChunkExchange(context, Digest.of(new byte[1]), CHUNKS, new Mesh(context, "", CHUNKS));
        for (int chunk = 0; chunk < CHUNKS; chunk++) {
            OriginReading reading = new OriginReading(
                    new MemberId(Integer.toHexString(chunk % 16).repeat(32)),
                    1,
                    (long) CHUNKS * Chunk.SIZE_BYTES,
                    new ChunkRun(chunk, chunk + 1),
                    List.of(hash(chunk)),
                    "https://registry.example:" + chunk % 2,
                    true);
            exchange.received(chunk);
            exchange.hold(chunk, new Statement(reading, new byte[400], new byte[72]));
        }
        System.out.println("holds "
                + IntStream.range(0, CHUNKS)
                        .filter(chunk -> exchange.statements(new ChunkRun(chunk, chunk + 1))
                                .getFirst()
                                .hash(chunk)
                                .equals(hash(chunk)))
                        .count());
    }

    private static Digest hash(int chunk) {
        return Digest.ofBytes(
                ByteBuffer.allocate(Digest.SIZE_BYTES).putInt(chunk).array());
    }
}
