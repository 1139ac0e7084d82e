package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Slow;
import ringpull.core.blob.Digest;
import ringpull.origin.OriginContract;

/** A loader reads a file that does not fit into the store. */
@Slow
class UnstoredModelTest extends HubRingFixture {
    private static final byte[] LARGE = OriginContract.random(65 * LocalRing.MIB);
    private static final String FILE = AT_COMMIT + "large";
    private static final int STEP = 10_000_000;

    private LocalNode small() throws IOException, InterruptedException {
        return ring.join(ring.config("small").quota("64 MiB").more("[hub]\nendpoints = ['" + hub.url() + "']"));
    }

    @BeforeEach
    void addFile() {
        hub.with("large", LARGE);
    }

    private static HttpResponse<byte[]> range(LocalNode node, int first) throws IOException, InterruptedException {
        return node.send(
                "GET",
                FILE,
                "Range",
                "bytes=" + first + "-" + Math.min(first + STEP - 1, LARGE.length),
                TOKEN[0],
                TOKEN[1]);
    }

    private static void assertRange(LocalNode node, int first) throws IOException, InterruptedException {
        HttpResponse<byte[]> response = range(node, first);
        assertThat(response.statusCode()).as(response.headers().toString()).isEqualTo(206);
        assertThat(Arrays.mismatch(
                        response.body(), Arrays.copyOfRange(LARGE, first, Math.min(first + STEP, LARGE.length))))
                .isNegative();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void allRangesCostTwoCopiesAndAWrongChunkIsReadAgain(boolean isGated) throws Exception {
        if (isGated) {
            hub.gate();
        }
        LocalNode node = small();
        assertRange(node, 0);

        hub.corrupt(25_000_000, 1);
        for (int first = STEP; first < LARGE.length; first += STEP) {
            assertRange(node, first);
        }

        assertThat(node.fromOrigin() / (double) LARGE.length).isBetween(2.0, 2.2);
    }

    @Test
    void aFileThatNeverMatchesItsDigestIsPaused() throws Exception {
        hub.corrupt(1000, Integer.MAX_VALUE);
        LocalNode node = small();

        for (int attempt = 0; attempt < 4; attempt++) {
            assertThat(range(node, 0).statusCode()).isEqualTo(429);
        }

        assertThat(hub.storageBytes()).isLessThan(5L * LARGE.length);
    }

    @Test
    void aDamagedHolderIsReplacedByTheOrigin() throws Exception {
        LocalNode holder = grow(1).getFirst();
        holder.ringpull("pull", NAME);
        try (FileChannel file = FileChannel.open(holder.storedFile(Digest.of(LARGE)), StandardOpenOption.WRITE)) {
            file.write(ByteBuffer.allocate(16), 1000);
        }
        LocalNode node = small();
        node.awaitHolder(holder.name(), Digest.of(LARGE));

        assertRange(node, 0);
        long before = node.fromPeers();
        assertRange(node, STEP);

        assertThat(node.fromPeers()).isGreaterThanOrEqualTo(before + STEP);
    }

    @Test
    void aWrongByteAnywhereFailsTheFirstRangeAndALaterLoadSucceeds() throws Exception {
        LocalNode node = small();
        hub.corrupt(LARGE.length - 1, Integer.MAX_VALUE);
        assertThat(range(node, 0).statusCode()).isEqualTo(429);

        hub.corrupt(0, 0);
        assertRange(node, 0);
    }

    @Test
    void aXetClientGetsItsXorbsPastTheFullStore() throws Exception {
        LocalNode node = small();
        String token = header(
                node.send("GET", "/hf/_xet/token/verified/" + FILE.substring("/hf/".length())), "X-Xet-Access-Token");
        JsonNode plan = new ObjectMapper()
                .readTree(node.send(
                                "GET",
                                "/hf/_xet/v2/reconstructions/"
                                        + Digest.of(LARGE).hex(),
                                "Authorization",
                                "Bearer " + token)
                        .body());

        ByteBuffer file = ByteBuffer.allocate(LARGE.length);
        for (String url : plan.findValuesAsText("url")) {
            ByteBuffer xorb = ByteBuffer.wrap(
                            node.send("GET", URI.create(url).getPath()).body())
                    .order(ByteOrder.LITTLE_ENDIAN);
            while (xorb.hasRemaining()) {
                byte[] frame = new byte[(int) (xorb.getLong() >>> 40)];
                xorb.get(frame);
                file.put(frame);
            }
        }

        assertThat(Arrays.mismatch(file.array(), LARGE)).isNegative();
    }
}
