package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static ringpull.inprocess.LocalRing.MIB;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import ringpull.cluster.home.HomeClient;
import ringpull.cluster.swarm.wire.SwarmEncoder;
import ringpull.core.blob.ImageName;
import ringpull.transport.Await;
import ringpull.v1.SwarmGrpc;
import ringpull.v1.SwarmTag;

/**
 * Bounds the requests for which a client waits in a pull from a registry with tokens. Each test has a repository of its own in one ring.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Execution(ExecutionMode.SAME_THREAD)
class EverydayPullTest {
    private static final String CONTAINERD = "containerd/v2.3.7";

    private final AtomicInteger repositories = new AtomicInteger();
    private LocalRing ring;
    private TokenRegistry registry;
    private List<LocalNode> nodes;

    /** Anyone may read a repository unless it is closed. */
    private static final class TokenRegistry extends BlobRegistry {
        final Queue<String> log = new ConcurrentLinkedQueue<>();
        final Set<String> closed = ConcurrentHashMap.newKeySet();

        /** Anonymous token requests wait for this. */
        volatile CountDownLatch tokens = new CountDownLatch(0);

        TokenRegistry() throws IOException {}

        @Override
        protected void answer(HttpExchange exchange) throws IOException {
            String path = exchange.getRequestURI().getPath();
            String presented = String.valueOf(exchange.getRequestHeaders().getFirst("Authorization"));
            String repository = path.replaceFirst("/v2/(.*)/(blobs|manifests)/.*", "$1");
            if (path.equals("/token")) {
                awaitTokens();
                log.add("token");
                byte[] body = "{\"token\": \"anonymous\"}".getBytes(UTF_8);
                exchange.sendResponseHeaders(200, body.length);
                exchange.getResponseBody().write(body);
            } else if (presented.equals("Bearer user")
                    || (presented.equals("Bearer anonymous") && !closed.contains(repository))) {
                log.add(exchange.getRequestMethod() + " " + path.substring(path.lastIndexOf('/') + 1));
                super.answer(exchange);
            } else {
                log.add("401");
                exchange.getResponseHeaders().set("WWW-Authenticate", "Bearer realm=\"" + url() + "/token\"");
                exchange.sendResponseHeaders(401, -1);
            }
        }

        private void awaitTokens() throws InterruptedIOException {
            try {
                tokens.await();
            } catch (InterruptedException e) {
                throw new InterruptedIOException();
            }
        }

        long count(String entry) {
            return log.stream().filter(entry::equals).count();
        }
    }

    /** @param parts the config, and then the layers */
    private record Image(String repository, String tag, KnownBlob manifest, List<KnownBlob> parts) {}

    @BeforeAll
    void startRing(@TempDir Path temp) throws Exception {
        ring = LocalRing.withSecret(temp);
        registry = new TokenRegistry();
        for (int i = 1; i <= 4; i++) {
            var _ = ring.start(ring.seeded(ring.config("n" + i, registry.url())));
        }
        ring.awaitSettled();
        nodes = ring.nodes();
    }

    @AfterAll
    void stopRing() {
        ring.close();
        registry.close();
    }

    /** @param sizes of the config, and then of the layers */
    private Image image(int... sizes) throws InterruptedException {
        ring.awaitIdle();
        registry.log.clear();
        List<KnownBlob> parts = IntStream.of(sizes).mapToObj(ring::blob).toList();
        String tag = "v" + repositories.incrementAndGet();
        KnownBlob manifest = ring.image(tag, parts);
        parts.forEach(registry::add);
        registry.tag(tag, manifest.bytes());
        return new Image("team/" + tag, tag, manifest, parts);
    }

    private LocalNode homeOf(Image image) throws IOException {
        return ring.home(HomeClient.rendezvousKey(
                ImageName.parse(LocalRing.REGISTRY + "/" + image.repository + ":" + image.tag)));
    }

    private List<LocalNode> besidesHome(Image image) throws IOException {
        List<LocalNode> others = new ArrayList<>(nodes);
        others.remove(homeOf(image));
        return others;
    }

    private static HttpResponse<byte[]> resolve(LocalNode node, Image image, String... headers)
            throws IOException, InterruptedException {
        return node.send(
                "HEAD", "/v2/" + image.repository + "/manifests/" + image.tag + "?ns=" + LocalRing.REGISTRY, headers);
    }

    private static void get(LocalNode node, Image image, KnownBlob blob, String agent) throws Exception {
        HttpResponse<byte[]> response =
                node.send("GET", blob.path(image.repository) + "?ns=" + LocalRing.REGISTRY, "User-Agent", agent);
        assertThat(response.body()).isEqualTo(blob.bytes());
    }

    private static void pullUpToConfig(LocalNode node, Image image, String agent) throws Exception {
        assertThat(resolve(node, image, "User-Agent", agent).statusCode()).isEqualTo(200);
        get(node, image, image.manifest, agent);
        get(node, image, image.parts.getFirst(), agent);
    }

    @Test
    void eachPullAndTheTagsHomeLogInOnce() throws Exception {
        Image image = image(300, 100, 200, 400, 800, 1_600, 3_200, 6_400, 12_800);

        ring.atOnce(nodes, node -> {
            pullUpToConfig(node, image, "other");
            for (KnownBlob layer : image.parts) {
                get(node, image, layer, "other");
            }
            return true;
        });

        assertThat(registry.count("token")).isLessThanOrEqualTo(nodes.size() + 1);
        assertThat(Stream.concat(Stream.of(image.manifest), image.parts.stream()))
                .allSatisfy(blob ->
                        assertThat(registry.count("GET " + blob.digest())).isOne());
    }

    @Test
    void aPullerHasItsTokenBeforeItsFirstLayer() throws Exception {
        Image image = image(300, 5 * MIB);
        LocalNode puller = besidesHome(image).getFirst();

        pullUpToConfig(puller, image, "other");
        Await.until("the home and the puller to log in", () -> registry.count("token") == 2);
        assertThat(registry.count("GET " + image.manifest.digest())).isOne();
        get(puller, image, image.parts.getLast(), "other");

        assertThat(registry.count("token")).isEqualTo(2);
    }

    @Test
    void aHomeAnswersANewNodeBeforeGossipHasAnnouncedIt() throws Exception {
        Image image = image(300, 1_000);
        LocalNode newNode = ring.start(ring.config("new", registry.url())); // it has the secret, and no seed
        try {
            SwarmTag question = SwarmTag.newBuilder()
                    .setCluster(LocalRing.CLUSTER)
                    .setSender(SwarmEncoder.bytes(newNode.ring().self().id()))
                    .setTag(LocalRing.REGISTRY + "/" + image.repository + ":" + image.tag)
                    .build();
            var home = SwarmGrpc.newBlockingStub(
                    newNode.ring().channel(nodes.getFirst().ring().self()));

            assertThat(home.resolve(question).getDigest()).isEqualTo(SwarmEncoder.bytes(image.manifest.digest()));
            SwarmTag asAnother = question.toBuilder()
                    .setSender(SwarmEncoder.bytes(nodes.getLast().ring().self().id()))
                    .build();
            assertThatThrownBy(() -> home.resolve(asAnother)).hasMessageStartingWith("FAILED_PRECONDITION");
        } finally {
            newNode.kill();
        }
    }

    @Test
    void aLonePullerAsksForFewRanges() throws Exception {
        Image image = image(300, 20 * MIB);

        get(nodes.getFirst(), image, image.parts.getLast(), "other");

        assertThat(registry.count("GET " + image.parts.getLast().digest())).isLessThanOrEqualTo(3);
    }

    @Test
    void containerdsRequestForTheConfigStartsTheSmallLayers() throws Exception {
        Image image = image(300, 4 * MIB, 4 * MIB + 1, 4 * MIB, 4 * MIB, 3 * MIB, 2 * MIB, 1_000);
        LocalNode scanned = nodes.getFirst();
        LocalNode puller = nodes.getLast();

        pullUpToConfig(scanned, image, "scanner");
        pullUpToConfig(puller, image, CONTAINERD);
        ring.awaitIdle();

        assertThat(image.parts)
                .map(blob -> Files.exists(puller.storedFile(blob.digest())))
                .containsExactly(true, true, false, true, true, true, false, true);
        assertThat(image.parts.stream().skip(1)).noneMatch(blob -> Files.exists(scanned.storedFile(blob.digest())));
    }

    @Test
    void aClientIsChallengedWithoutWaitingForAnotherAnonymousAttempt() throws Exception {
        Image image = image(300, 1_000);
        registry.closed.add(image.repository);
        List<LocalNode> others = besidesHome(image);
        assertThat(resolve(others.getFirst(), image).statusCode()).isEqualTo(401);

        // No anonymous lookup can end now. The second node has never seen the repository.
        CountDownLatch tokens = new CountDownLatch(1);
        registry.tokens = tokens;
        try {
            for (LocalNode node : List.of(others.get(1), homeOf(image))) {
                HttpResponse<byte[]> challenged = resolve(node, image);
                assertThat(challenged.statusCode()).isEqualTo(401);
                assertThat(challenged.headers().firstValue("WWW-Authenticate"))
                        .hasValue("Bearer realm=\"" + registry.url() + "/token\"");
                assertThat(resolve(node, image, "Authorization", "Bearer wrong").statusCode())
                        .isEqualTo(403);
                assertThat(resolve(node, image, "Authorization", "Bearer user").statusCode())
                        .isEqualTo(200);
            }
        } finally {
            tokens.countDown();
        }
    }

    @Test
    void theLayersOfASharedPrivateImageAreGrantedWhileContainerdGetsItsSecondToken() throws Exception {
        Image image = image(300, 1_000);
        registry.closed.add(image.repository);
        String[] loggedIn = {"Authorization", "Bearer user", "User-Agent", CONTAINERD};
        String manifest = image.manifest.path(image.repository) + "?ns=" + LocalRing.REGISTRY;
        assertThat(resolve(nodes.getFirst(), image, loggedIn).statusCode()).isEqualTo(200);
        assertThat(registry.count("GET " + image.manifest.digest()))
                .as("registries count each GET")
                .isZero();
        assertThat(nodes.getFirst().send("GET", manifest, loggedIn).body()).isEqualTo(image.manifest.bytes());

        Await.until("a second node to ask for the layer", () -> {
            resolve(nodes.getLast(), image, loggedIn);
            return registry.count("HEAD " + image.parts.getLast().digest()) == 2;
        });

        assertThat(registry.count("GET " + image.manifest.digest())).isOne();
        assertThat(nodes.getLast().send("GET", manifest).statusCode()).isEqualTo(401);
    }

    @Test
    void aChallengeBeforeTheDownloadDoesNotRepeatTheCheckOfTheSameToken() throws Exception {
        Image image = image(300, 1_000);
        registry.closed.add(image.repository);
        LocalNode node = nodes.getFirst();
        String[] loggedIn = {"Authorization", "Bearer user", "User-Agent", CONTAINERD};
        String manifest = image.manifest.path(image.repository) + "?ns=" + LocalRing.REGISTRY;

        assertThat(resolve(node, image, "User-Agent", CONTAINERD).statusCode()).isEqualTo(401);
        assertThat(resolve(node, image, loggedIn).statusCode()).isEqualTo(200);
        assertThat(node.send("GET", manifest, "User-Agent", CONTAINERD).statusCode())
                .isEqualTo(401);
        assertThat(node.send("GET", manifest, loggedIn).body()).isEqualTo(image.manifest.bytes());

        assertThat(registry.count("HEAD " + image.tag)).isOne();
        assertThat(registry.count("HEAD " + image.manifest.digest())).isZero();
        assertThat(node.send("GET", manifest, "User-Agent", CONTAINERD).statusCode())
                .isEqualTo(401);
        assertThat(node.send("GET", manifest, "Authorization", "Bearer wrong", "User-Agent", CONTAINERD)
                        .statusCode())
                .isEqualTo(403);
    }

    @Test
    void aRepositoryThatTurnsPublicIsServedWithoutALogin() throws Exception {
        Image image = image(300, 1_000);
        registry.closed.add(image.repository);
        LocalNode node = besidesHome(image).getFirst();
        assertThat(resolve(node, image).statusCode()).isEqualTo(401);

        registry.closed.remove(image.repository);

        for (LocalNode each : nodes) {
            Await.until(each.name() + " to notice", () -> {
                ring.skip(Duration.ofMinutes(1));
                return resolve(each, image).statusCode() == 200;
            });
        }
    }
}
