package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Slow;
import ringpull.cli.Ran;
import ringpull.core.limits.Wait;
import ringpull.core.tls.TestCertificates;
import ringpull.inprocess.ChangingRegistry.Fault;
import ringpull.inprocess.ChangingRegistry.Image;
import ringpull.transport.Await;

/** Each pull asks the registry once, and a record stands in only in an outage. These are the cases that {@link NameHistory} lacks. */
@Slow
class NameChecksTest extends ChangingRegistryFixture {
    private static final Image OLD = Image.of(1, true);
    private static final Image NEW = Image.of(2, true);
    private static final String IMAGE = ChangingRegistry.NAME + "/" + APP + ":v1";

    private final CountDownLatch asked = new CountDownLatch(1);
    private final CountDownLatch mayAnswer = new CountDownLatch(1);

    private static HttpResponse<byte[]> get(LocalNode node, String reference) throws IOException, InterruptedException {
        return node.send("GET", "/v2/" + APP + "/manifests/" + reference + "?ns=" + ChangingRegistry.NAME);
    }

    private static String digest(HttpResponse<byte[]> response) {
        return response.headers().firstValue("docker-content-digest").orElse(new String(response.body(), UTF_8));
    }

    /** Returns the line by which a daemon trusts the registry. */
    private String newCertificate(String authority) throws IOException {
        TestCertificates certificates = new TestCertificates(temp, authority);
        registry.present(certificates.issue("registry", "IP:127.0.0.1"));
        return "ca = '" + certificates.ca() + "'";
    }

    /** The requests are repeated, because a node may remember the first failure. */
    private void assertDeclines(LocalNode node, String cause) throws IOException, InterruptedException {
        for (String reference : List.of("v1", "v1", OLD.root())) {
            HttpResponse<byte[]> response = get(node, reference);
            assertThat(response.statusCode()).isBetween(400, 499);
            assertThat(new String(response.body(), UTF_8)).contains(cause);
        }
        Ran ran = command(node, false, APP + ":v1");
        assertThat(ran.exitCode()).as("%s", ran).isOne();
        assertThat(ran.err()).contains(cause);
    }

    @Test
    void anUntrustedCaIsNoOutage() throws Exception {
        registry.push(APP, "v1", OLD);
        LocalNode node = grow(2, newCertificate("first")).getFirst();
        assertThat(pull(node, APP, "v1")).contains(OLD.root());

        registry.push(APP, "v1", NEW);
        newCertificate("second");

        assertDeclines(node, "untrusted CA");
    }

    @ParameterizedTest
    @ValueSource(ints = {403, 407})
    void aProxyThatRefusesTheDaemonIsNoOutage(int status) throws Exception {
        registry.push(APP, "v1", OLD);
        String ca = newCertificate("first");
        LocalNode node = grow(1, ca).getFirst();
        assertThat(pull(node, APP, "v1")).contains(OLD.root());
        node.stop();
        registry.push(APP, "v1", NEW);

        try (ServerSocket proxy = refusingProxy(status)) {
            String table = registry.table(ca, "proxy = 'http://127.0.0.1:" + proxy.getLocalPort() + "'");

            assertDeclines(ring.join(node.config().more(table)), Integer.toString(status));
        }
    }

    private ServerSocket refusingProxy(int status) throws IOException {
        ServerSocket server = new ServerSocket(0, 0, InetAddress.getLoopbackAddress());
        var _ = ring.inBackground(() -> {
            while (!server.isClosed()) {
                try (Socket client = server.accept()) {
                    var _ = client.getInputStream().read();
                    client.getOutputStream()
                            .write(("HTTP/1.1 " + status + " Refused\r\nContent-Length: 0\r\n\r\n").getBytes(UTF_8));
                    client.shutdownOutput();
                    var _ = client.getInputStream().readAllBytes();
                } catch (IOException e) {
                    // The client has reset the connection, or the test has ended.
                }
            }
            return true;
        });
        return server;
    }

    @Test
    void aStaleCacheDecidesOnlyForItsOwnNode() throws Exception {
        try (ChangingRegistry cache = new ChangingRegistry()) {
            List<LocalNode> nodes =
                    ring.grow(3, config -> config.more((config.name().equals("n1") ? cache : registry).table()));
            // With several tags, the node with the cache is probably the home of one.
            List<String> tags = List.of("a", "b", "c", "d", "e", "f");
            for (String tag : tags) {
                cache.push(APP, tag, OLD);
                registry.push(APP, tag, NEW);
                assertThat(pull(nodes.get(0), APP, tag)).contains(OLD.root());
                assertThat(pull(nodes.get(1), APP, tag)).contains(NEW.root());
                assertThat(pull(nodes.get(0), APP, tag)).contains(OLD.root());
            }
            ring.awaitHolder(nodes.get(1), NEW.blobs().getLast());

            registry.fail(Fault.ERROR_503);

            for (String tag : tags) {
                assertThat(digest(get(nodes.get(1), tag))).isEqualTo(NEW.root());
                assertThat(digest(get(nodes.get(2), tag))).isEqualTo(NEW.root());
            }
        }
    }

    /** Returns a request for a moved tag, which has waited for the registry for longer than {@code header_wait}. */
    private Future<HttpResponse<byte[]>> waitingRequest() throws Exception {
        ring.useTimeouts(shortRetries(ring).with(Wait.KNOWN_SILENCE, Duration.ofMillis(200)));
        registry.push(APP, "v1", OLD);
        LocalNode node = ring.join(ring.config("n1").more(registry.table() + "[handoff]\nheader_wait = '1 s'\n"));
        assertThat(command(node, false, APP + ":v1").exitCode()).isZero();
        registry.push(APP, "v1", NEW);
        registry.rule((_, _) -> {
            asked.countDown();
            mayAnswer.await();
            return false;
        });
        Future<HttpResponse<byte[]>> waiting = ring.inBackground(() -> get(node, "v1"));
        Await.until("the registry to be asked", () -> asked.getCount() == 0);

        assertThat(get(node, "without-record").statusCode()).isEqualTo(424);
        assertThat(waiting).isNotDone();
        return waiting;
    }

    @Test
    void aSlowAnswerIsAwaitedBeyondHeaderWait() throws Exception {
        Future<HttpResponse<byte[]>> waiting = waitingRequest();

        mayAnswer.countDown();

        assertThat(digest(LocalRing.outcomeOf(waiting))).isEqualTo(NEW.root());
    }

    @Test
    void afterSilenceADigestGetsItsRecordAtOnceAndATagWaitsForASlowAnswer() throws Exception {
        Future<HttpResponse<byte[]>> waiting = waitingRequest();
        LocalNode node = ring.node("n1");

        ring.clock().advance(Wait.REGISTRY_SILENCE);

        assertThat(digest(LocalRing.outcomeOf(waiting))).isEqualTo(OLD.root());
        Future<HttpResponse<byte[]>> later = ring.inBackground(() -> get(node, "v1"));
        assertThat(digest(get(node, OLD.root()))).isEqualTo(OLD.root());
        assertThat(get(node, "without-record").statusCode())
                .as("after a second")
                .isEqualTo(424);
        mayAnswer.countDown();
        assertThat(digest(LocalRing.outcomeOf(later))).isEqualTo(NEW.root());
    }

    @ParameterizedTest
    @EnumSource(names = {"ERROR_503", "NO_CONNECTION"})
    void inAnOutageADigestCountsThroughItsTagOrIndexOnAnyNodeAtAnyAge(Fault fault) throws Exception {
        registry.push(APP, "v1", OLD);
        registry.push("approved/app", "v1", NEW);
        List<LocalNode> nodes = grow(3);
        assertThat(pull(nodes.get(0), APP, "v1")).contains(OLD.root());
        assertThat(pull(nodes.get(0), "approved/app", "v1")).contains(NEW.root());
        for (KnownBlob blob : OLD.blobs()) {
            ring.awaitHolder(nodes.get(0), blob);
        }
        String listed = OLD.manifests().getLast().digest().toString();

        registry.fail(fault);
        ring.skip(Duration.ofDays(400));

        assertThat(pull(nodes.get(1), APP, listed)).contains(listed);
        assertThat(pull(nodes.get(2), APP, OLD.root())).contains(OLD.root());
        assertThat(pull(nodes.get(0), APP, listed)).contains(listed);
        assertThat(pull(nodes.get(1), APP, "v1")).as("a tag has an age limit").isEmpty();
        for (LocalNode node : nodes) {
            assertThat(pull(node, "approved/app", listed)).isEmpty();
            assertThat(pull(node, "approved/app", OLD.root())).isEmpty();
        }
    }

    @Test
    void aDenialOfTheNodesLoginOutlastsAnOutageForTheWholeRepository() throws Exception {
        registry.push(APP, "v1", OLD);
        registry.push(APP, "v2", NEW);
        LocalNode node = grow(1, ChangingRegistry.robot("n1")).getFirst();
        assertThat(pull(node, APP, "v2")).isPresent();
        registry.privateRepositories.add(APP);
        assertThat(pull(node, APP, "v1")).isEmpty();

        registry.fail(Fault.NO_CONNECTION);

        assertThat(through(node, ModelledClient.Kind.PODMAN, false).pull(APP, "v2"))
                .isEmpty();
        assertThat(command(node, false, APP + ":v2").exitCode()).isOne();
    }

    @Test
    void aCommandWhoseLoginIsLimitedTooGetsTheLatestRecord() throws Exception {
        registry.push(APP, "v1", OLD);
        LocalNode node = grow(1, ChangingRegistry.robot("n1")).getFirst();
        // While only the node is limited, the command asks anonymously, and that answer is recorded separately.
        registry.rule((exchange, token) -> {
            boolean isNode = token.login().equals(ChangingRegistry.ROBOT);
            if (isNode) {
                registry.refuse(exchange, 429, "TOOMANYREQUESTS", "slow down");
            }
            return isNode;
        });
        assertThat(command(node, true, APP + ":v1").out()).contains(OLD.root());
        registry.rule((_, _) -> false);
        registry.push(APP, "v1", NEW);
        assertThat(command(node, false, APP + ":v1").out()).contains(NEW.root());

        registry.fail(Fault.LIMIT_FOR_ALL);

        assertThat(command(node, true, APP + ":v1").out()).contains(NEW.root());
    }

    private List<String> requestsAfter(int count) {
        return registry.answers().stream()
                .skip(count)
                .filter(ChangingRegistry.Answer::isManifest)
                .map(answer -> answer.method() + " " + answer.reference())
                .toList();
    }

    @Test
    void aRolloutSendsOneCheck() throws Exception {
        registry.push(APP, "v1", OLD);
        List<LocalNode> nodes = grow(3);

        nodes.getFirst().ringpull("pull", "--on", "n[1-3]", IMAGE);

        for (LocalNode node : nodes) {
            assertThat(node.storedFile(OLD.blobs().getLast().digest())).exists();
        }
        assertThat(requestsAfter(0))
                .filteredOn(request -> !request.startsWith("GET sha256:"))
                .containsExactly("HEAD v1", "GET v1"); // the HEAD shows that this registry does not count downloads
    }
}
