package ringpull.origin.hub;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.catalog.hub.HubAccess;
import ringpull.catalog.tag.LocalTags;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.Source;
import ringpull.core.limits.Timeouts;
import ringpull.demo.LocalServer;
import ringpull.origin.Origin;
import ringpull.origin.OriginContract;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.http.HostileServer;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.hub.HubAnswer.HubFile;
import ringpull.transport.Await;

class HubOriginTest {
    private static final byte[] WEIGHTS = OriginContract.random(300_000);
    private static final byte[] CONFIG = "{\"architectures\": []}".getBytes(UTF_8);
    private static final String FOLDER = ModelHub.MODEL + "/resolve/main/";

    private final HubAccess access = new HubAccess(LocalTags.access(InstantSource.system()));
    private ModelHub hub;
    private HubOrigin origin;

    @BeforeEach
    void open() throws IOException {
        hub = new ModelHub().with("model.safetensors", WEIGHTS).with("config.json", CONFIG);
        origin = new HubOrigin(
                List.of(hub.url()), HttpEnvironment.real().with(Timeouts.STRETCHED), access, HubOrigin.Keeper.NONE);
    }

    @AfterEach
    void close() {
        origin.close();
        hub.close();
    }

    private HubAnswer ask(String path) throws OriginException, InterruptedException {
        return origin.ask(new HubPath(path));
    }

    @Test
    void largeFilesHaveTheHubsNameAndNoByteIsReadForIt() throws Exception {
        HubAnswer answer = ask(FOLDER + "model.safetensors");

        assertThat(answer.file()).contains(new HubFile(Digest.of(WEIGHTS), WEIGHTS.length));
        assertThat(answer.headers())
                .containsEntry("x-repo-commit", ModelHub.COMMIT)
                .containsEntry("etag", "\"" + Digest.of(WEIGHTS).hex() + "\"")
                .doesNotContainKeys("link", "location", "x-xet-hash");
        assertThat(hub.storageBytes()).isZero();
        HubAnswer received = HubAnswer.parse(answer.toBytes());
        assertThat(received.hasXet()).isTrue();
        assertThat(received.headers()).isEqualTo(answer.headers());
    }

    @Test
    void smallFilesAreHashedAndKeepTheNameThatGitGives() throws Exception {
        HubAnswer answer = ask(FOLDER + "config.json");

        assertThat(answer.file()).contains(new HubFile(Digest.of(CONFIG), CONFIG.length));
        assertThat(answer.headers()).containsEntry("etag", "\"" + ModelHub.gitName(CONFIG) + "\"");
    }

    @Test
    void aRedirectToTheHubsCacheIsFollowedOnlyByTheDownload() throws Exception {
        String cached = "/api/resolve-cache/models/" + ModelHub.MODEL + "/" + ModelHub.COMMIT + "/config.json";
        hub.redirectSmallFiles();
        hub.rule(exchange -> {
            boolean isFile = exchange.getRequestURI().getPath().equals(cached);
            exchange.getResponseHeaders().set("Content-Type", isFile ? "text/plain; charset=utf-8" : "text/html");
            return false;
        });

        HubAnswer answer = ask(FOLDER + "config.json");

        assertThat(answer.status()).isEqualTo(200);
        assertThat(answer.file()).contains(new HubFile(Digest.of(CONFIG), CONFIG.length));
        assertThat(answer.headers())
                .containsEntry("etag", "\"" + ModelHub.gitName(CONFIG) + "\"")
                .containsEntry("x-repo-commit", ModelHub.COMMIT)
                .containsEntry("content-type", "text/plain; charset=utf-8");
        assertThat(ask(FOLDER + "config.json").file()).isEqualTo(answer.file());
        String head = "HEAD /" + FOLDER + "config.json";
        assertThat(hub.requests()).containsExactly(head, "GET " + cached, head);
    }

    @Test
    void aFileFromTheHubsCacheThatAProxyHasCompressedIsShared() throws Exception {
        ByteArrayOutputStream compressed = new ByteArrayOutputStream();
        try (GZIPOutputStream gzip = new GZIPOutputStream(compressed)) {
            gzip.write(CONFIG);
        }
        hub.redirectSmallFiles();
        hub.rule(exchange -> {
            boolean isDownload = exchange.getRequestMethod().equals("GET");
            if (isDownload) {
                exchange.getResponseHeaders().set("Content-Encoding", "gzip");
                LocalServer.send(exchange, 200, compressed.toByteArray());
            }
            return isDownload;
        });

        assertThat(ask(FOLDER + "config.json").file()).contains(new HubFile(Digest.of(CONFIG), CONFIG.length));
    }

    @Test
    void aFileThatDoesNotMatchItsEtagIsNotShared() throws Exception {
        String wrong = ModelHub.gitName(WEIGHTS);
        try (HostileServer liar = HostileServer.plain((request, out) -> out.write(
                        ("HTTP/1.1 200 OK\r\nETag: \"" + wrong + "\"\r\nContent-Length: 2\r\nConnection: close\r\n\r\n"
                                        + (request.method().equals("HEAD") ? "" : "{}"))
                                .getBytes(UTF_8)));
                HubOrigin lying = new HubOrigin(
                        List.of(liar.url()),
                        HttpEnvironment.real().with(Timeouts.STRETCHED),
                        access,
                        HubOrigin.Keeper.NONE)) {
            HubAnswer answer = lying.ask(new HubPath(FOLDER + "config.json"));

            assertThat(answer.needsRelay()).isTrue();
            assertThat(answer.file()).isEmpty();
            assertThat(answer.header("x-error-message").orElseThrow()).contains("does not match its size or ETag");
        }
    }

    @Test
    void aMissingFileIsAnAnswerThatLoadersUnderstand() throws Exception {
        HubAnswer answer = ask(FOLDER + "optional.json");

        assertThat(answer.status()).isEqualTo(404);
        assertThat(answer.headers())
                .containsEntry("x-error-code", "EntryNotFound")
                .containsEntry("x-repo-commit", ModelHub.COMMIT);
    }

    @Test
    void listsDoNotLeadPastThisNode() throws Exception {
        HubAnswer answer = ask("api/models/" + ModelHub.MODEL + "/tree/main?recursive=true");

        assertThat(new String(answer.body(), UTF_8))
                .contains("model.safetensors")
                .doesNotContain("xetHash");
    }

    @Test
    void xetHashesAreRemovedAtEveryPositionOfAStream() throws IOException {
        String entries = "{\"xetHash\": \"ab\", \"a\":1},{\"path\":\"xetHash\",\"xetHash\":\"cd\"},{\"xetHash\":null},";
        String expected = "{\"a\":1},{\"path\":\"xetHash\"},{},".repeat(20_000);
        byte[] json = entries.repeat(20_000).getBytes(UTF_8);

        byte[] streamed = new XetFilter(new ByteArrayInputStream(json)).readAllBytes();

        assertThat(streamed.length).isEqualTo(json.length);
        for (byte[] filtered : List.of(streamed, XetFilter.apply(json))) {
            assertThat(new String(filtered, UTF_8).replace(" ", "").equals(expected))
                    .isTrue();
        }
    }

    @Test
    void aHubThatDoesNotWorkGivesNoAnswer() {
        hub.refuse(429);
        assertThatThrownBy(() -> ask("api/models/" + ModelHub.MODEL)).isInstanceOf(OriginException.Busy.class);
        hub.refuse(503);
        assertThatThrownBy(() -> ask(FOLDER + "config.json")).isInstanceOf(OriginException.Unreachable.class);
    }

    @Test
    void aLimitForTwoPathsPausesOtherPathsToo() {
        hub.refuse(429);
        for (String file : List.of("config.json", "config.json", "model.safetensors", "a.json", "b.json")) {
            assertThatThrownBy(() -> ask(FOLDER + file))
                    .isInstanceOfSatisfying(
                            OriginException.Busy.class,
                            busy -> assertThat(busy.retryAfter())
                                    .isBetween(Duration.ofSeconds(1), Duration.ofSeconds(31)));
        }
        assertThat(hub.requests()).hasSize(2);
    }

    @Test
    void eachMissingFileOfACommitIsAskedForOnce() throws Exception {
        for (String file : List.of("a.json", "b.json", "a.json", "b.json")) {
            origin.resolve(
                    new HubPath(FOLDER + file).at(ModelHub.COMMIT).source().orElseThrow(), HubOrigin.TAG);
        }
        assertThat(hub.requests()).hasSize(2);
    }

    @Test
    void aModelIsFoundByItsOldName() throws Exception {
        HubPath weights = new HubPath(ModelHub.OLD_NAME + "/resolve/main/model.safetensors");

        assertThat(new String(ask("api/models/" + ModelHub.OLD_NAME).body(), UTF_8))
                .contains(ModelHub.MODEL);
        assertThat(origin.ask(weights).file()).contains(new HubFile(Digest.of(WEIGHTS), WEIGHTS.length));
        hub.gate();
        assertThat(origin.relay(new HubRead(weights, true, Optional.of(ModelHub.TOKEN)))
                        .file())
                .as("the token goes along")
                .isPresent();
    }

    @Test
    void responseIsADocumentUnderItsDigest() throws Exception {
        Source name = new HubPath(FOLDER + "config.json").source().orElseThrow();

        Origin.TagAnswer response = origin.resolve(name, HubOrigin.TAG);

        try (OriginStream stream = origin.open(name, ContentKind.MANIFEST, response.digest(), 0)) {
            byte[] bytes = read(stream);
            assertThat(Digest.of(bytes)).isEqualTo(response.digest());
            assertThat(HubAnswer.parse(bytes).file()).contains(new HubFile(Digest.of(CONFIG), CONFIG.length));
        }
    }

    @Test
    void filesAreReadInParts() throws Exception {
        Source name = new HubPath(FOLDER + "model.safetensors").source().orElseThrow();

        try (OriginStream part = origin.openRun(name, Digest.of(WEIGHTS), new ByteRange(1_000, 500))) {
            assertThat(read(part)).isEqualTo(Arrays.copyOfRange(WEIGHTS, 1_000, 1_500));
        }
        assertThat(hub.storageBytes()).isEqualTo(500);
    }

    @ParameterizedTest
    @ValueSource(ints = {429, 503})
    void aStorageThatThrottlesCostsNoFurtherRedirect(int status) throws Exception {
        Source name = new HubPath(FOLDER + "model.safetensors").source().orElseThrow();
        ByteRange range = new ByteRange(1_000, 500);
        hub.throttleStorage(status);
        for (int i = 0; i < 3; i++) {
            assertThatThrownBy(() -> origin.openRun(name, Digest.of(WEIGHTS), range))
                    .isInstanceOf(OriginException.class);
        }
        hub.throttleStorage(0);

        Await.until("the pause has ended", () -> {
            try {
                origin.openRun(name, Digest.of(WEIGHTS), range).close();
                return true;
            } catch (OriginException e) {
                return false;
            }
        });

        assertThat(hub.count("GET")).isEqualTo(1);
    }

    private static byte[] read(OriginStream stream) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate((int) stream.sizeBytes());
        while (bytes.hasRemaining() && stream.read(bytes) >= 0) {
            // reads on
        }
        byte[] all = new byte[bytes.position()];
        bytes.flip().get(all);
        return all;
    }

    @Test
    void aClientsTokenGetsTheHubsOwnAnswerAndItsFiles() throws Exception {
        hub.gate();
        HubPath weights = new HubPath(FOLDER + "model.safetensors");
        HubPath config = new HubPath(FOLDER + "config.json");

        assertThat(origin.ask(weights).status()).isEqualTo(401);
        HubReply large = origin.relay(new HubRead(weights, false, Optional.of(ModelHub.TOKEN)));
        HubReply small = origin.relay(new HubRead(config, false, Optional.of(ModelHub.TOKEN)));
        HubReply wrong = origin.relay(new HubRead(weights, false, Optional.of("Bearer wrong")));

        assertThat(large.file().flatMap(HubAnswer::file)).contains(new HubFile(Digest.of(WEIGHTS), WEIGHTS.length));
        assertThat(hub.storageBytes()).isZero();
        assertThat(small.body()).hasBinaryContent(CONFIG);
        assertThat(small.file()).isEmpty();
        assertThat(wrong.status()).isEqualTo(401);
        assertThat(wrong.headers()).containsEntry("x-error-code", "GatedRepo");
        Source name = weights.source().orElseThrow();
        Grant grant = new Grant(name, ContentKind.BLOB, Digest.of(WEIGHTS), "", WEIGHTS.length, ModelHub.TOKEN);
        try (OriginStream stream = origin.open(grant, ContentKind.BLOB, Digest.of(WEIGHTS), 0)) {
            assertThat(read(stream)).isEqualTo(WEIGHTS);
        }
    }

    @Test
    void documentsFromMembersAreChecked() {
        for (String wrong :
                List.of("", "200", "200\n", "abc\n\n", "99\n\n", "200\nlocation: x\n\n", "200\nfile: x y\n\n")) {
            assertThatThrownBy(() -> HubAnswer.parse(wrong.getBytes(UTF_8)))
                    .as(wrong)
                    .isInstanceOf(IllegalArgumentException.class);
        }
    }
}
