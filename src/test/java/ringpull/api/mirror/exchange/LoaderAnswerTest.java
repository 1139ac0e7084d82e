package ringpull.api.mirror.exchange;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.io.Closer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.api.mirror.Content;
import ringpull.api.mirror.RawClient;
import ringpull.api.mirror.ScriptedFetch;
import ringpull.api.mirror.TestMirror;
import ringpull.catalog.hub.Hub;
import ringpull.core.blob.Reason;
import ringpull.core.config.Config;
import ringpull.fetch.Delivery;
import ringpull.origin.hub.HubAnswer;

/** Model loaders check no hash, and keep what they have received. */
class LoaderAnswerTest {
    private static final Duration INTERVAL = Duration.ofMillis(20);
    private static final int SIZE = 3_000_000;
    private static final String FILE = "/hf/team/model/resolve/main/weights";
    private static final String DOWNLOAD = FILE + "?download=true";
    private static final String PYTHON = "User-Agent: hf_hub/0.26.5; python/3.12";
    private static final String SHARD = "/datasets/team/data/resolve/main/train.tar";
    private static final String DIRECT = "Accept-Encoding: gzip\r\nConnection: keep-alive";
    private static final String NEWEST = "User-Agent: hf_hub/2.9.0\r\n" + DIRECT;
    private static final int MIB = 1 << 20;
    private static final String WAITING = "X-Ringpull-Wait: ...";

    private final Content weights = Content.random(1, SIZE);
    private final Content wrong = Content.random(2, SIZE);

    @TempDir
    Path directory;

    private TestMirror mirror(Config.HandoffMode mode, Duration interval) throws IOException {
        return mirror(weights, mode, interval);
    }

    private TestMirror mirror(Content file, Config.HandoffMode mode, Duration interval) throws IOException {
        TestMirror mirror = new TestMirror(directory, new Config.Handoff(mode, TestMirror.LONG, interval));
        HubAnswer answer = new HubAnswer(
                200,
                new TreeMap<>(Map.of("etag", file.digest().hex())),
                Optional.of(new HubAnswer.HubFile(file.digest(), file.bytes().length)),
                new byte[0]);
        mirror.hub.answers(_ -> new Hub.Response(answer, Optional.empty()));
        return mirror;
    }

    private TestMirror mirror() throws IOException {
        return mirror(Config.HandoffMode.AUTO, INTERVAL);
    }

    private ScriptedFetch arriving(TestMirror mirror, Content content) throws IOException {
        ScriptedFetch fetch = new ScriptedFetch(directory, content).sizeKnown("");
        mirror.blobs.put(weights.digest(), _ -> new Delivery.Arriving(fetch));
        return fetch;
    }

    @ParameterizedTest
    @CsvSource({
        "hf_hub/0.26.5, ''",
        "hf_hub/0.36.2, bytes=0-1048575",
        "hf-hub/0.4.3, bytes=1000-",
        "curl/8.0, bytes=5-9"
    })
    void aLoaderGetsNoByteOfAFileThatFailsVerification(String agent, String range) throws Exception {
        try (TestMirror mirror = mirror();
                RawClient loader = mirror.connect()) {
            ScriptedFetch fetch = arriving(mirror, wrong).release(2 << 20);
            loader.get(FILE, "User-Agent: " + agent, "Range: " + range);

            assertThat(loader.readThrough(WAITING)).contains("content-length: ").doesNotContain("\r\n\r\n");
            fetch.fail(Reason.ORIGIN_INCONSISTENT, "another digest");

            assertThat(loader.readRest().bytes()).asString().matches("\\.*");
        }
    }

    @Test
    void theHeadersEndWhenTheFileIsVerifiedAndTheConnectionStaysUsable() throws Exception {
        try (TestMirror mirror = mirror();
                RawClient loader = mirror.connect()) {
            ScriptedFetch fetch = arriving(mirror, weights);
            loader.get(FILE, PYTHON, "Accept-Encoding: gzip", "Connection: keep-alive", "Range: bytes=1000-");

            assertThat(loader.readThrough(WAITING)).startsWith("HTTP/1.1 206 ").contains("bytes 1000-2999999/3000000");
            mirror.blobs.wrongBytesLeft(weights.digest(), "to another client");
            fetch.verify();

            assertThat(loader.readThrough("\r\n\r\n")).matches("\\.*\r\n\r\n");
            assertThat(loader.read(SIZE - 1000)).isEqualTo(weights.slice(1000, SIZE));
            assertThat(loader.get(FILE, PYTHON).readHead().status()).isEqualTo(200);
            assertThat(loader.read(SIZE)).isEqualTo(weights.bytes());
        }
    }

    @Test
    void aFailureEarlyInTheWaitStillGetsItsStatusAndMessage() throws Exception {
        try (TestMirror mirror = mirror(Config.HandoffMode.AUTO, Duration.ofSeconds(2));
                RawClient loader = mirror.connect()) {
            ScriptedFetch fetch = arriving(mirror, weights);

            assertThat(loader.get(FILE, PYTHON).read(1)).asString().isEqualTo("H");
            fetch.fail(Reason.UNREACHABLE, "the storage is down");

            assertThat(loader.readThrough("\r\n\r\n"))
                    .startsWith("TTP/1.1 429 ")
                    .contains("the storage is down");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"User-Agent: other", PYTHON + "\r\nVia: 1.1 proxy", PYTHON + "\r\nAccept-Encoding: gzip"})
    void aClientThatMayNotWaitForHeadersGetsTheFirstBytesEarly(String headers) throws Exception {
        try (TestMirror mirror = mirror();
                RawClient loader = mirror.connect()) {
            ScriptedFetch fetch = arriving(mirror, weights).arrive(weights.bytes());

            assertThat(loader.get(FILE, headers).readHead().status()).isEqualTo(200);
            assertThat(loader.read(3)).isEqualTo(weights.slice(0, 3));
            fetch.verify();

            assertThat(loader.read(SIZE - 3)).isEqualTo(weights.slice(3, SIZE));
        }
    }

    @Test
    void nothingFollowsWrongEarlyBytesAndTheirClientMustStartOver() throws Exception {
        try (TestMirror mirror = mirror(Config.HandoffMode.AUTO, Duration.ofSeconds(3));
                RawClient loader = mirror.connect();
                RawClient again = mirror.connect()) {
            ScriptedFetch fetch = arriving(mirror, weights).arrive(wrong.bytes());
            assertThat(loader.get(FILE).readHead().status()).isEqualTo(200);
            assertThat(loader.read(1)).isEqualTo(wrong.slice(0, 1));

            fetch.verify();
            byte[] rest = loader.readRest().bytes();

            assertThat(rest).isEqualTo(wrong.slice(1, 1 + rest.length));
            mirror.blobs.complete(directory, weights, "");
            RawClient.Head head = again.get(FILE, "Range: bytes=1-").readHead();
            RawClient.Rest body = again.readRest();
            assertThat(head.status()).isEqualTo(200);
            assertThat(head.header("content-length")).isEqualTo("" + SIZE);
            assertThat(body.bytes())
                    .as("a client that ignores the status would append these")
                    .isEmpty();
            assertThat(body.reset()).isFalse();
            assertThat(mirror.get(FILE, "Range", "bytes=0-").body()).isEqualTo(weights.bytes());
            assertThat(mirror.get(FILE, "Range", "bytes=1000-").body())
                    .as("another client's resume")
                    .isEqualTo(weights.slice(1000, SIZE));
            assertThat(mirror.get(FILE).body()).isEqualTo(weights.bytes());
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void theEarlyBytesOfAFailedDownloadAreComparedBeforeAResume(boolean wereWrong) throws Exception {
        try (TestMirror mirror = mirror();
                RawClient loader = mirror.connect();
                RawClient again = mirror.connect()) {
            ScriptedFetch fetch = arriving(mirror, weights).arrive((wereWrong ? wrong : weights).bytes());
            loader.get(FILE).readHead();
            int kept = loader.read(3).length;
            fetch.fail(Reason.UNREACHABLE, "the storage is down");
            kept += loader.readRest().bytes().length;
            mirror.blobs.complete(directory, weights, "");

            again.get(FILE, "Range: bytes=" + kept + "-", "Connection: close").readHead();

            assertThat(again.readRest().bytes()).isEqualTo(wereWrong ? new byte[0] : weights.slice(kept, SIZE));
        }
    }

    @Test
    void aDownloadThatFailsVerificationIsRepeatedOnce() throws Exception {
        try (TestMirror mirror = mirror();
                RawClient loader = mirror.connect()) {
            ScriptedFetch fetch = arriving(mirror, wrong).release(2 << 20);
            loader.get(FILE, PYTHON).readThrough(WAITING);

            mirror.blobs.complete(directory, weights, "");
            fetch.fail(Reason.ORIGIN_INCONSISTENT, "another digest");

            loader.readThrough("\r\n\r\n");
            assertThat(loader.read(SIZE)).isEqualTo(weights.bytes());
        }
    }

    @Test
    void earlyBytesComeOnlyFromTheOriginIfTheConfigurationRequiresIt() throws Exception {
        try (TestMirror mirror = mirror(Config.HandoffMode.VERIFIED, INTERVAL);
                RawClient loader = mirror.connect()) {
            mirror.blobs.keepAliveFrom(offset -> Optional.of(ByteBuffer.wrap(weights.slice((int) offset, SIZE))));
            ScriptedFetch fetch = arriving(mirror, weights).arrive(wrong.bytes());

            assertThat(loader.get(FILE).readHead().status()).isEqualTo(200);
            assertThat(loader.read(3)).isEqualTo(weights.slice(0, 3));
            fetch.verify();

            assertThat(loader.read(SIZE - 3)).isEqualTo(weights.slice(3, SIZE));
        }
    }

    @ParameterizedTest
    @CsvSource({
        "hf_hub/2.8.0, 2999000-2999999, true",
        "hf_hub/0.36.2, 2999000-3000000, false",
        "hf-hub/0.4.3, 0-0, true",
        "other, 2097152-2999999, false",
        "hf-hub/0.4.3, 0-999, false"
    })
    void onlyAReaderOfPartsGetsASmallRangeWithoutTheWholeFile(String agent, String range, boolean isPart)
            throws Exception {
        try (TestMirror mirror = mirror();
                RawClient loader = mirror.connect()) {
            mirror.blobs.complete(directory, weights, "");

            loader.get(FILE, "User-Agent: " + agent, "Range: bytes=" + range).readHead();

            assertThat(mirror.blobs.requests())
                    .map(request -> request.part().isPresent())
                    .containsExactly(isPart);
        }
    }

    @Test
    void theEndpointMayEndWithASlash() throws Exception {
        try (TestMirror mirror = mirror()) {
            mirror.blobs.complete(directory, weights, "");

            assertThat(mirror.get(FILE.replace("/hf/", "/hf//")).body()).isEqualTo(weights.bytes());
        }
    }

    @Test
    void aHangUpDuringAReadIsNoFailureOfTheStore() throws Exception {
        try (TestMirror mirror = mirror(Config.HandoffMode.AUTO, TestMirror.LONG);
                RawClient loader = mirror.connect()) {
            mirror.blobs.complete(directory, weights, "");
            mirror.blobs.atNextCheck(() -> Thread.currentThread().interrupt()); // as a hang-up does

            loader.get(FILE, PYTHON).readRest();
            mirror.awaitIdle();

            assertThat(mirror.answers(200, Reason.HUNG_UP.toString())).isOne();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {DOWNLOAD, SHARD})
    void aLoaderThatReadsAlongIsKeptAliveAndOutlastsAFullStore(String path) throws Exception {
        try (TestMirror mirror = mirror();
                RawClient loader = mirror.connect()) {
            ScriptedFetch fetch = arriving(mirror, weights).release(MIB);
            int withKeepAlive = MIB - 4096 + 3;

            assertThat(loader.get(path, NEWEST).readHead().status()).isEqualTo(200);
            assertThat(loader.read(withKeepAlive)).isEqualTo(weights.slice(0, withKeepAlive));

            mirror.blobs.complete(directory, weights, "");
            fetch.fail(Reason.STORE_FULL, "no space");
            assertThat(loader.read(SIZE - withKeepAlive)).isEqualTo(weights.slice(withKeepAlive, SIZE));
        }
    }

    @ParameterizedTest
    @CsvSource({
        DOWNLOAD + ", STORE_FULL, 200",
        DOWNLOAD + ", UNPROVEN, 200",
        SHARD + ", STORE_FULL, 409",
        SHARD + ", UNPROVEN, 409"
    })
    void aResponseWithWrongBytesNeitherEndsNorResumes(String path, Reason failure, int resumed) throws Exception {
        try (TestMirror mirror = mirror(Config.HandoffMode.AUTO, TestMirror.LONG);
                RawClient loader = mirror.connect();
                RawClient again = mirror.connect()) {
            ScriptedFetch fetch = arriving(mirror, wrong).release(MIB);
            loader.get(path, NEWEST).readHead();
            mirror.blobs.complete(directory, weights, "");
            fetch.fail(failure, "a test");

            assertThat(loader.readRest().bytes().length).isBetween(1000, SIZE - 1);
            assertThat(again.get(path, NEWEST, "Range: bytes=1000-").readHead().status())
                    .isEqualTo(resumed);
        }
    }

    @Test
    void aStreamOfAModelWaitsAndResumes() throws Exception {
        try (TestMirror mirror = mirror();
                RawClient again = mirror.connect()) {
            ScriptedFetch fetch = arriving(mirror, weights).release(MIB);
            try (RawClient loader = mirror.connect()) {
                assertThat(loader.get(FILE, NEWEST).readThrough(WAITING)).endsWith(WAITING);
                assertThat(fetch.handedOff()).isFalse();
                fetch.verify();
                loader.readThrough("\r\n\r\n");
                loader.read(1000);
            }
            mirror.awaitIdle();
            mirror.blobs.complete(directory, weights, "");

            assertThat(again.get(FILE, NEWEST, "Range: bytes=1000-").readHead().status())
                    .isEqualTo(206);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void wrongBytesAreRememberedAfterTheReaderHasDisconnected(boolean isStored) throws Exception {
        try (TestMirror mirror = mirror(Config.HandoffMode.AUTO, TestMirror.LONG);
                RawClient again = mirror.connect()) {
            ScriptedFetch fetch = arriving(mirror, wrong).release(MIB);
            try (RawClient loader = mirror.connect()) {
                loader.get(SHARD, NEWEST).readHead();
                loader.read(1000);
            }
            mirror.awaitIdle();
            fetch.fail(Reason.UNPROVEN, "a test");
            if (isStored) {
                mirror.blobs.complete(directory, weights, "");
            }

            assertThat(again.get(SHARD, NEWEST, "Range: bytes=1000-").readHead().status())
                    .isEqualTo(409);
        }
    }

    @Test
    void aStreamResumesAfterRightBytes() throws Exception {
        try (TestMirror mirror = mirror();
                RawClient loader = mirror.connect();
                RawClient again = mirror.connect()) {
            ScriptedFetch fetch = arriving(mirror, weights).release(MIB);
            loader.get(SHARD, NEWEST).readHead();
            fetch.fail(Reason.UNREACHABLE, "the storage is down");
            loader.readRest();
            mirror.blobs.complete(directory, weights, "");

            assertThat(again.get(SHARD, NEWEST, "Range: bytes=1000-").readHead().status())
                    .isEqualTo(206);
            assertThat(again.read(SIZE - 1000)).isEqualTo(weights.slice(1000, SIZE));
        }
    }

    @Test
    void anyNumberOfDownloadsFromAnotherDaemonStartOver() throws Exception {
        try (TestMirror mirror = mirror(Config.HandoffMode.VERIFIED, TestMirror.LONG)) {
            mirror.blobs.complete(directory, weights, "");
            for (int loader = 0; loader < 20; loader++) {
                assertThat(resume(mirror)).isEqualTo(200);
            }
        }
    }

    private static int resume(TestMirror mirror) throws IOException {
        try (RawClient loader = mirror.connect()) {
            int status = loader.get(DOWNLOAD, NEWEST, "Range: bytes=1000-")
                    .readHead()
                    .status();
            if (status == 200) {
                assertThat(loader.readRest().bytes()).isEmpty();
            }
            return status;
        }
    }

    /** Begins downloads at the same time, and hangs up on each after its first bytes. */
    private static void cutDownloads(TestMirror mirror, int count, String headers) throws Exception {
        try (Closer loaders = Closer.create()) {
            for (int i = 0; i < count; i++) {
                RawClient loader = new RawClient(mirror.address(), 30_000, 16 << 10);
                loaders.register(loader::close);
                loader.get(DOWNLOAD, headers).readHead();
                loader.read(1000);
            }
        }
        mirror.awaitIdle();
    }

    @Test
    void aLoopOfRestartsEndsButConcurrentLoadersCountOnce() throws Exception {
        // A response that fits into the socket's buffers may be complete before its client hangs up.
        Content large = Content.random(3, 16 * MIB);
        try (TestMirror mirror = mirror(large, Config.HandoffMode.AUTO, TestMirror.LONG)) {
            mirror.blobs.complete(directory, large, "");
            for (int round = 0; round < 8; round++) {
                cutDownloads(mirror, 1, PYTHON + "\r\n" + DIRECT); // it does that before it starts hf_transfer
            }
            cutDownloads(mirror, 12, NEWEST);
            for (int round = 1; round < 8; round++) {
                assertThat(resume(mirror)).isEqualTo(200);
                cutDownloads(mirror, 1, NEWEST);
            }

            assertThat(resume(mirror)).isEqualTo(409);
            try (RawClient loader = mirror.connect()) {
                loader.get(DOWNLOAD, NEWEST).readHead();
                assertThat(loader.read(16 * MIB)).isEqualTo(large.bytes());
            }
            mirror.awaitIdle();
            assertThat(resume(mirror)).as("after a complete download").isEqualTo(200);
        }
    }

    @ParameterizedTest
    @CsvSource({FILE + ", 1.19.0, AUTO", FILE + ", 2.9.0, VERIFIED", SHARD + ", 2.9.0, AUTO"})
    void otherDownloadsWait(String path, String version, Config.HandoffMode mode) throws Exception {
        try (TestMirror mirror = mirror(mode, INTERVAL);
                RawClient loader = mirror.connect()) {
            ScriptedFetch fetch = arriving(mirror, weights).release(MIB);

            assertThat(loader.get(path + "?download=true", "User-Agent: hf_hub/" + version, DIRECT)
                            .readThrough(WAITING))
                    .endsWith(WAITING);
            assertThat(fetch.handedOff()).isFalse();
        }
    }
}
