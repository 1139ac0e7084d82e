package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Slow;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.PullStream;
import ringpull.api.client.RegistryLogins;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.tar.TestTar;
import ringpull.demo.NodeConfig;
import ringpull.transport.Await;
import ringpull.v1.AttestGrpc;
import ringpull.v1.AttestQuestion;
import ringpull.v1.AttestReport;
import ringpull.v1.AttestSubject;
import ringpull.v1.Attestation;
import ringpull.v1.Contents;
import ringpull.v1.FetchRequest;
import ringpull.v1.ResolveRequest;
import ringpull.volume.squashfs.SquashfsImage;

/** What ordinary users get because a registry serves it anonymously, and what they do not. */
@Slow
class PublicImagesTest extends GatewayFixture {
    private static final String HOST = "tenants.test";
    private static final String PUBLIC = HOST + "/public/app:v1";
    private static final String SECRET = HOST + "/secret/app:v1";
    private static final String LOGIN = "username = 'node'\npassword = 'right'\n";

    private TenantRegistry registry;
    private TestImage image;
    private Digest layer;

    @BeforeEach
    void push() throws IOException {
        registry = new TenantRegistry();
        String large = new String(KnownBlob.random(1, 2 * LocalRing.MIB).bytes(), StandardCharsets.ISO_8859_1);
        image = TestImage.push(registry, "v1", new TestTar().file("a", large), new TestTar().file("b", "small"));
        layer = image.layers().getFirst();
    }

    @AfterEach
    void closeRegistry() {
        registry.close();
    }

    private NodeConfig node(String name, String... lines) {
        return ring.config(name).more(SquashfsFixture.USERS + table(HOST, registry.url(), lines));
    }

    private NodeConfig withoutRoute() {
        return inner("inner").more(SquashfsFixture.USERS + table(HOST, nowhere));
    }

    private Ran run(LocalNode node, String... arguments) {
        return Ran.pull(Config.Users.socket(node.socket()), Map.of("HOME", temp.toString()), arguments);
    }

    private String gets(LocalNode node, String name) {
        Ran ran = run(node, "--squashfs=" + temp.resolve("image.sqsh"), name);
        assertThat(ran.exitCode()).as(ran.toString()).isZero();
        return ran.toString();
    }

    private String isRefused(LocalNode node, String name) {
        Ran ran = run(node, "--squashfs=" + temp.resolve("refused.sqsh"), name);
        assertThat(ran.exitCode()).as(ran.toString()).isNotZero();
        assertThat(temp.resolve("refused.sqsh")).doesNotExist();
        return ran.err();
    }

    private String byDigest(String name) {
        return name + "@" + Digest.of(image.manifest().getBytes(StandardCharsets.UTF_8));
    }

    private void logIn() throws IOException {
        Files.writeString(
                Files.createDirectories(temp.resolve(".docker")).resolve("config.json"),
                "{\"auths\": {\"" + HOST + "\": {\"username\": \"ada\", \"password\": \"right\"}}}");
    }

    private static AttestGrpc.AttestBlockingStub stub(LocalNode from, LocalNode to) {
        return AttestGrpc.newBlockingStub(from.ring().channel(to.ring().self()));
    }

    private static AttestSubject subject(Digest blob) {
        return AttestSubject.newBuilder().setName(HOST + "/public/app@" + blob).build();
    }

    @Test
    void noNodeAsksAboutALayerThatAnotherHasDownloadedAnonymously() throws Exception {
        List<LocalNode> nodes = start(node("a"), node("b"), node("c"));
        LocalNode first = nodes.getFirst();
        first.ringpull("pull", PUBLIC);
        for (Digest blob : image.layers()) {
            LocalNode home =
                    ring.node(first.ring().orderOfEquals(blob, 1).getFirst().name());
            AttestQuestion last = AttestQuestion.newBuilder()
                    .setSubject(subject(blob))
                    .setAgeMillisMax(Duration.ofDays(10_000).toMillis())
                    .build();
            Await.until("the report", () -> stub(first, home).ask(last).hasLast());
        }

        nodes.forEach(node -> gets(node, PUBLIC));

        assertThat(image.layers())
                .flatMap(registry::requests)
                .noneMatch(request -> request.method().equals("HEAD"));
    }

    @Test
    void aGatewayOpensOnlyWhatIsPublicAndGetsNoLogin() throws Exception {
        LocalNode inner = start(withoutRoute(), node("gate", LOGIN + "[gateway]\nlend_credentials = true"))
                .getFirst();
        inner.ringpull("pull", SECRET);

        assertThat(isRefused(inner, SECRET)).contains("401");
        assertThat(isRefused(inner, byDigest(SECRET))).contains("401");
        logIn();
        int logins = registry.logins.get();
        assertThat(isRefused(inner, SECRET)).contains("never passes through another node");
        assertThat(registry.logins).hasValue(logins);

        gets(inner, PUBLIC);
        gets(inner, byDigest(PUBLIC));
    }

    @Test
    void aNodeBehindAGatewayNeedsNoTable() throws Exception {
        Path certs = temp.resolve("certs.d");
        Files.writeString(
                Files.createDirectories(certs.resolve(HOST)).resolve("hosts.toml"), "server = '" + nowhere + "'");
        NodeConfig inner = inner("inner").more("mirror.certs_dirs = ['" + certs + "']\n" + SquashfsFixture.USERS);

        gets(start(inner, node("gate")).getFirst(), PUBLIC);
    }

    @Test
    void aRegistryWithoutATableAttestsNothing() throws Exception {
        Path certs = temp.resolve("certs.d");
        Files.writeString(
                Files.createDirectories(certs.resolve(HOST)).resolve("hosts.toml"),
                "server = '" + registry.url() + "'");
        LocalNode node =
                ring.join(ring.config("a").more("mirror.certs_dirs = ['" + certs + "']\n" + SquashfsFixture.USERS));
        node.ringpull("pull", PUBLIC);
        registry.limited.add("/blobs/" + layer);
        logIn();

        gets(node, PUBLIC);

        assertThat(registry.logins)
                .as("the registry must send the stored layer again")
                .hasValue(1);
        registry.outage = 503;
        isRefused(node, PUBLIC);
    }

    @Test
    void neitherAManifestNorAnotherRepositoryMakesALayerPublic() throws Exception {
        List<LocalNode> nodes = start(node("a", LOGIN), node("b"));
        nodes.getFirst().ringpull("pull", SECRET);
        gets(nodes.getLast(), HOST + "/public/other:v1");
        registry.privateBlobs.add(layer.toString());

        for (LocalNode node : nodes) {
            assertThat(isRefused(node, PUBLIC)).contains("404");
        }
        registry.outage = 503;
        isRefused(nodes.getFirst(), PUBLIC);
        isRefused(nodes.getFirst(), SECRET);
        isRefused(nodes.getLast(), byDigest(SECRET));
    }

    @Test
    void aCacheInFrontOfTheRegistryAttestsNothing() throws Exception {
        TestImage.push(registry, "v1", new TestTar().file("f", ""));
        try (BlobRegistry cache = new BlobRegistry()) {
            TestImage.push(cache, "v1", new TestTar().file("f", ""));
            LocalNode node = ring.join(ring.config("a")
                    .more(SquashfsFixture.USERS
                            + table(HOST, registry.url()).replace("= ['", "= ['" + cache.url() + "', '")));
            node.ringpull("pull", SECRET);
            registry.outage = 503;

            isRefused(node, SECRET);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {429, 503})
    void theLastAnswerCountsInAnOutageAndAfterARestart(int status) throws Exception {
        LocalNode node = ring.join(node("a"));
        node.ringpull("pull", PUBLIC);
        node.stop();
        node = ring.join(node.config());
        registry.outage = status;
        gets(node, PUBLIC);
        gets(node, byDigest(PUBLIC));
        assertThat(run(node, PUBLIC).toString()).contains("the tag may have moved");

        endOutage();
        registry.isClosed = true;
        assertThat(isRefused(node, PUBLIC)).contains("401");
        node.stop();
        node = ring.join(node.config());
        registry.outage = status;
        isRefused(node, PUBLIC);
        isRefused(node, byDigest(PUBLIC));

        endOutage();
        registry.isClosed = false;
        gets(node, PUBLIC);
    }

    /** The nodes' pauses end too. */
    private void endOutage() {
        registry.outage = 0;
        ring.clock().advance(Wait.ORIGIN_PROBE_INTERVAL);
    }

    @Test
    void aRefusalOnOneNodeCountsOnTheOthers() throws Exception {
        List<LocalNode> nodes = start(node("a", LOGIN), node("b", LOGIN));
        nodes.forEach(node -> gets(node, PUBLIC));
        registry.isClosed = true;
        isRefused(nodes.getFirst(), PUBLIC + "-other");
        registry.outage = 503;

        Await.until("the refusal", () -> run(nodes.getLast(), PUBLIC).exitCode() != 0);
    }

    @ParameterizedTest
    @CsvSource({"/manifests/, true", "/blobs/, true", "/blobs/, false"})
    void theLoginIsUsedWhenAnonymousDownloadsAreLimited(String path, boolean isSquashfs) throws Exception {
        if (path.contains("manifests")) {
            ring.useTimeouts(Timeouts.STRETCHED.with(
                    Wait.ORIGIN_FAULT, Duration.ofHours(1))); // a limit on manifests is not waited for
        }
        LocalNode node = ring.join(node("a"));
        registry.limited.add(path);
        logIn();

        Ran ran = isSquashfs ? run(node, "--squashfs=" + temp.resolve("f"), PUBLIC) : run(node, PUBLIC);

        assertThat(ran.exitCode()).as(ran.toString()).isZero();
        assertThat(registry.logins).hasValue(1);
        assertThat(node.storedFile(layer))
                .as("what a login has downloaded is private")
                .doesNotExist();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aLoginPageAttestsNothing(boolean answersHead) throws Exception {
        LocalNode node = ring.join(node("a", LOGIN));
        node.ringpull("pull", SECRET);
        registry.pages.put(layer.toString(), answersHead);

        assertThat(isRefused(node, PUBLIC)).contains("a web page");
        logIn();
        gets(node, PUBLIC);
    }

    /** With the small share the layer bypasses the store. */
    @ParameterizedTest
    @ValueSource(strings = {"100 %", "1 MiB"})
    void oneLayerThatNeedsTheLoginMakesTheFilePrivate(String share) throws Exception {
        LocalNode node = ring.join(
                ring.config("a").more(SquashfsFixture.USERS.replace("100 %", share) + table(HOST, registry.url())));
        registry.limited.add("/blobs/" + layer);
        logIn();

        gets(node, PUBLIC);

        assertThat(Files.getPosixFilePermissions(temp.resolve("image.sqsh")))
                .isEqualTo(PosixFilePermissions.fromString("rw-------"));
    }

    @Test
    void theRateLimitOfAHomeDoesNotApplyToOtherNodes() throws Exception {
        try (TenantRegistry limited = new TenantRegistry()) {
            limited.outage = 429;
            LocalNode node = start(node("a"), ring.config("home").more(table(HOST, limited.url())))
                    .getFirst();
            String repository = Stream.iterate(0, i -> i + 1)
                    .map(i -> HOST + "/public/app" + i)
                    .filter(name -> node.ring()
                            .orderOfEquals(Digest.of(name.getBytes(StandardCharsets.UTF_8)), 1)
                            .getFirst()
                            .name()
                            .equals("home"))
                    .findFirst()
                    .orElseThrow();

            gets(node, repository + ":v1");

            assertThat(limited.requests("v1"))
                    .as("each node checks a name itself")
                    .isEmpty();
        }
    }

    private NodeConfig withoutTable(String name, URI server, String more) throws IOException {
        Path certs = temp.resolve("certs-" + name);
        Files.writeString(
                Files.createDirectories(certs.resolve(HOST)).resolve("hosts.toml"), "server = '" + server + "'");
        return ring.config(name).more("mirror.certs_dirs = ['" + certs + "']\n" + more);
    }

    @Test
    void aNodeAsksByItselfIfItsGatewayCannotAttest() throws Exception {
        try (BlobRegistry missesProbes = new BlobRegistry() {
            @Override
            protected void answer(HttpExchange exchange) throws IOException {
                if (exchange.getRequestURI().getPath().contains("/public/")) {
                    super.answer(exchange);
                }
            }
        }) {
            TestImage.push(missesProbes, "v1", new TestTar().file("f", ""));
            registry.outage = 503;
            NodeConfig slow = withoutTable("a", missesProbes.url(), SquashfsFixture.USERS);

            gets(start(slow, node("gate")).getFirst(), PUBLIC);

            assertThat(registry.requests("v1")).as("the gateway's lookup").isNotEmpty();
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {401, 503})
    void onlyARefusedLoginIsNotRepeated(int status) throws Exception {
        LocalNode node = ring.join(node("a"));
        registry.limited.add("/blobs/" + layer);
        registry.loginStatus = status;
        logIn();
        ResolveRequest request = ResolveRequest.newBuilder()
                .setName(PUBLIC)
                .setTenantDockerConfig(Files.readString(temp.resolve(".docker/config.json")))
                .build();
        SquashfsImage.Progress quiet = new SquashfsImage.Progress() {};
        try (ControlClient user = ControlClient.open(Config.Users.socket(node.socket()))) {
            SquashfsImage resolved = SquashfsImage.resolve(user, request, _ -> {});
            assertThatThrownBy(() -> resolved.write(temp.resolve("f"), quiet)).hasMessageContaining("" + status);
            registry.loginStatus = 0;
            endOutage();

            if (status == 401) {
                assertThatThrownBy(() -> resolved.write(temp.resolve("f"), quiet))
                        .hasMessageContaining("401");
            } else {
                // The first attempt's other layer may still be logging in, and its failure then begins a new pause.
                Await.until("a write after the pause", () -> {
                    endOutage();
                    try {
                        return resolved.write(temp.resolve("f"), quiet).layers() == 2;
                    } catch (CommandFailed e) {
                        assertThat(e).hasMessageContaining("503");
                        return false;
                    }
                });
            }
        }
    }

    @Test
    void aHomeAcceptsOnlyExactAttestationsOfMembersWithCertificates() throws Exception {
        List<LocalNode> nodes = start(node("a"), node("b"));
        AttestReport report = AttestReport.newBuilder()
                .setSubject(subject(layer))
                .setAnswer(Attestation.newBuilder()
                        .setVerdict(Attestation.Verdict.SERVED)
                        .setDigest(image.layers().getLast().toString()))
                .build();
        assertThatThrownBy(() -> stub(nodes.getFirst(), nodes.getLast()).report(report))
                .hasMessageContaining("another digest");

        ring.close();
        ring = LocalRing.plain(temp);
        List<LocalNode> plain = start(node("c"), node("d"));
        assertThatThrownBy(() -> stub(plain.getFirst(), plain.getLast()).report(report))
                .hasMessageContaining("UNIMPLEMENTED");
    }

    @Test
    void aBatchUsesTheLoginAndOnlyThenBecomesReadable() throws Exception {
        LocalNode node = ring.join(node("a"));
        registry.limited.add("/blobs/");
        logIn();
        try (ControlClient client = ControlClient.open(Config.Users.socket(node.socket()))) {
            client.logInWith(new RegistryLogins(Map.of("HOME", temp.toString()), _ -> {}));
            Contents contents = client.resolve(
                    ResolveRequest.newBuilder().setName(PUBLIC).setCopy(true).build(), _ -> {});
            FetchRequest both = FetchRequest.newBuilder()
                    .setBlob(FetchRequest.Blob.newBuilder()
                            .setRepository(contents.getRepository())
                            .setDigest(layer.toString()))
                    .addMoreDigests(image.layers().getLast().toString())
                    .build();
            assertThatThrownBy(() -> client.read(layer, 0, 1)).hasMessageContaining("belongs to no name");

            try (PullStream call = client.fetch(both, _ -> {})) {
                call.checkArrived();
            }

            try (PullStream call = client.read(layer)) {
                assertThat(Digest.of(call.data().readAllBytes())).isEqualTo(layer);
            }
        }
        assertThat(node.storedFile(layer)).as("its public name").doesNotExist();
    }

    @Test
    void aPinKeepsAPublicTagForUsersAndOpensNoOtherImage() throws Exception {
        LocalNode node = start(node("a", LOGIN)).getFirst();
        gets(node, PUBLIC);
        node.ringpull("pin", PUBLIC, SECRET);
        registry.stop();
        ring.skip(Duration.ofDays(7));

        gets(node, PUBLIC);
        isRefused(node, SECRET);
        node.ringpull("unpin", PUBLIC);
        isRefused(node, PUBLIC);
    }
}
