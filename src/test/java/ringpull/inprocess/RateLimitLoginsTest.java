package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Slow;
import ringpull.api.client.TestLogin;
import ringpull.cli.Ran;
import ringpull.core.config.Config;
import ringpull.core.limits.Wait;
import ringpull.demo.LocalServer;
import ringpull.e2e.NeedsPrograms;
import ringpull.inprocess.ChangingRegistry.Fault;
import ringpull.inprocess.ChangingRegistry.Image;
import ringpull.inprocess.ModelledClient.Kind;
import ringpull.transport.Await;

/** While a registry limits requests, its last answer counts only if no login of the client escapes the limit. */
@Slow
class RateLimitLoginsTest extends ChangingRegistryFixture {
    private static final Image IMAGE = Image.of(1, false);
    private static final String FULL_NAME = ChangingRegistry.NAME + "/" + APP;
    private static final String TAG = FULL_NAME + ":v1";
    private static final String HELPER = "echo '{\"Username\": \"user-n1\", \"Secret\": \"any\"}'";

    private LocalNode nodeForUsers() throws IOException, InterruptedException {
        return ring.join(ring.config("n1").more(SquashfsFixture.USERS + registry.table()));
    }

    private LocalNode nodeWithTheImage() throws IOException, InterruptedException {
        registry.push(APP, "v1", IMAGE);
        LocalNode node = nodeForUsers();
        for (Path socket : sockets(node)) {
            assertThat(Ran.pull(socket, Map.of(), TAG).exitCode()).isZero();
        }
        return node;
    }

    /** The administrator's socket, and that of ordinary users. */
    private static List<Path> sockets(LocalNode node) {
        return List.of(node.socket(), Config.Users.socket(node.socket()));
    }

    /** The environment of a user whose only login has this key. */
    private Map<String, String> loginFor(String key) throws IOException {
        Path file = Files.writeString(
                temp.resolve("auth.json"),
                "{\"auths\":{\"%s\":{\"auth\":\"%s\"}}}".formatted(key, ModelledClient.login("n1")));
        return Map.of("REGISTRY_AUTH_FILE", file.toString());
    }

    @Test
    void aLoginThatEscapesTheNodesLimitLearnsOfADeletion() throws Exception {
        registry.push(APP, "v1", IMAGE);
        LocalNode node = grow(1).getFirst();
        assertThat(through(node, Kind.PODMAN, true).pull(APP, "v1")).isPresent();
        registry.delete(APP, IMAGE.root());
        registry.fail(Fault.LIMIT_FOR_ANONYMOUS);

        assertThat(through(node, Kind.PODMAN, true).pull(APP, IMAGE.root())).isEmpty();
        assertThat(through(node, Kind.CONTAINERD, true)
                        .send(node.mirror(), "GET", APP, "manifests/v1")
                        .status())
                .isEqualTo(404);
    }

    @Test
    void aCommandWhoseLoginEscapesTheNodesLimitGetsTheRefusal() throws Exception {
        registry.push(APP, "v1", IMAGE);
        LocalNode node = grow(1).getFirst();
        assertThat(pull(node, APP, "v1")).isPresent();
        registry.blocked.add(APP + "@" + IMAGE.root());
        registry.fail(Fault.LIMIT_FOR_ANONYMOUS);

        for (String name : List.of(APP + ":v1", APP + "@" + IMAGE.root())) {
            Ran ran = command(node, true, name);
            assertThat(ran.exitCode()).as(ran.toString()).isNotZero();
            assertThat(ran.err()).contains("412");
        }
    }

    @Test
    @NeedsPrograms("install")
    void aHelpersLoginEscapesTheNodesLimitToo() throws Exception {
        registry.push(APP, "v1", IMAGE);
        LocalNode node = nodeForUsers();
        Map<String, String> user = TestLogin.environment(temp, "{'credsStore': 'test'}", HELPER);
        List<Path> sockets = sockets(node);
        List<String> names = List.of(FULL_NAME + ":v1", FULL_NAME + "@" + IMAGE.root());
        for (Path socket : sockets) {
            names.forEach(
                    name -> assertThat(Ran.pull(socket, user, name).exitCode()).isZero());
        }
        registry.blocked.add(APP + "@" + IMAGE.root());
        registry.fail(Fault.LIMIT_FOR_ANONYMOUS);

        for (String name : names) {
            for (Path socket : sockets) {
                assertThat(Ran.pull(socket, user, name).err())
                        .as("%s at %s", name, socket)
                        .contains("answered 412");
            }
            assertThat(Ran.pull(node.socket(), user, "--everywhere", name).toString())
                    .contains("answered 412");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "'changing.test': {'email': 'a@b.test'}", "'changing.test/other': {'auth': 'YTpi'}"})
    @NeedsPrograms("install")
    void aHelpersLoginGetsTheMovedTagAndNothingOfTheOldImage(String auths) throws Exception {
        LocalNode node = nodeWithTheImage();
        Map<String, String> user =
                TestLogin.environment(temp, "{'credsStore': 'test', 'auths': {" + auths + "}}", HELPER);
        Image newer = registry.push(APP, "v1", Image.of(2, false));
        registry.fail(Fault.LIMIT_FOR_ANONYMOUS);

        for (Path socket : sockets(node)) {
            Ran ran = Ran.pull(socket, user, "--json", TAG);
            assertThat(ran.exitCode()).as(ran.toString()).isZero();
            assertThat(ran.out()).contains(newer.root()).doesNotContain(IMAGE.root());
        }
    }

    @Test
    @NeedsPrograms("install")
    void holdersAndTraceAskTheHelperToo() throws Exception {
        LocalNode node = nodeWithTheImage();
        Map<String, String> user = TestLogin.environment(temp, "{'credsStore': 'test'}", HELPER);
        registry.push(APP, "v1", Image.of(2, false));
        registry.fail(Fault.LIMIT_FOR_ANONYMOUS);
        String old = IMAGE.root().substring("sha256:".length()).substring(0, 12);
        assertThat(Ran.holders(node.socket(), Map.of(), TAG).out()).contains(old);
        assertThat(Ran.trace(node.socket(), Map.of(), TAG).out()).contains(old);

        for (Ran ran : List.of(Ran.holders(node.socket(), user, TAG), Ran.trace(node.socket(), user, TAG))) {
            assertThat(ran.toString()).doesNotContain(old, "429");
        }
    }

    @Test
    void nerdctlIsSentToTheRegistryWhereItHasALogin() throws Exception {
        LocalNode node = nodeWithTheImage();
        registry.fail(Fault.LIMIT_FOR_ANONYMOUS);
        String path = "/v2/" + APP + "/manifests/v1?ns=" + ChangingRegistry.NAME;

        assertThat(node.send("HEAD", path, "User-Agent", "containerd/v2.3.0").statusCode())
                .isEqualTo(401);
        assertThat(node.send("HEAD", path, "User-Agent", "containerd/2.0.4+unknown")
                        .statusCode())
                .isNotIn(200, 401);
    }

    @Test
    void oneLimitedRequestIsRepeatedBeforeTheRecordCounts() throws Exception {
        LocalNode node = nodeWithTheImage();
        Image newer = registry.push(APP, "v1", Image.of(2, false));
        AtomicBoolean mayFail = new AtomicBoolean(true);
        registry.rule((exchange, _) -> {
            boolean fails = exchange.getRequestURI().getPath().endsWith("/manifests/v1") && mayFail.getAndSet(false);
            if (fails) {
                exchange.getResponseHeaders().set("Retry-After", "3");
                registry.refuse(exchange, 429, "TOOMANYREQUESTS", "slow down");
            }
            return fails;
        });

        assertThat(command(node, false, APP + ":v1").out()).contains(newer.root());
    }

    @ParameterizedTest
    @CsvSource({"LIMIT_FOR_ALL, true, true", "LIMIT_FOR_ALL, false, true", "NO_CONNECTION, true, false"})
    @NeedsPrograms("install")
    void aUserWithAHelperGetsTheLastAnswerIfNoLoginEscapesTheFault(Fault fault, boolean hasLogin, boolean runsHelper)
            throws Exception {
        LocalNode node = nodeWithTheImage();
        Path mark = temp.resolve("helper-has-run");
        Map<String, String> user = TestLogin.environment(
                temp, "{'credsStore': 'test'}", "touch " + mark + "\n" + (hasLogin ? HELPER : "exit 1"));
        registry.fail(fault);

        for (Path socket : sockets(node)) {
            Ran ran = Ran.pull(socket, user, "--json", TAG);
            assertThat(ran.exitCode()).as(ran.toString()).isZero();
            assertThat(ran.out()).contains(IMAGE.root());
            assertThat(Files.deleteIfExists(mark)).isEqualTo(runsHelper);
        }
    }

    @Test
    void aProxysRefusalOfTheLoginIsNoOutage() throws Exception {
        LocalNode node = nodeWithTheImage();
        registry.fail(Fault.LIMIT_FOR_ANONYMOUS);
        registry.rule((exchange, token) -> {
            boolean isUser = token.login().equals(ChangingRegistry.USER);
            if (isUser) {
                exchange.getResponseHeaders().set("Content-Type", "text/html");
                LocalServer.send(exchange, 403, "<html>blocked by the proxy</html>");
            }
            return isUser;
        });

        for (Path socket : sockets(node)) {
            Ran ran = Ran.pull(socket, loginFor(ChangingRegistry.NAME), TAG);
            assertThat(ran.exitCode()).as(ran.toString()).isNotZero();
            assertThat(ran.err()).contains("403");
        }
    }

    @Test
    void aLoginForAnotherRepositoryDoesNotHideTheLimitOfADownload() throws Exception {
        registry.push(APP, "v1", IMAGE);
        LocalNode node = nodeForUsers();
        registry.rule((exchange, token) -> {
            boolean isDownload =
                    !token.login().isEmpty() && exchange.getRequestMethod().equals("GET");
            if (isDownload) {
                registry.refuse(exchange, 429, "TOOMANYREQUESTS", "too many downloads");
            }
            return isDownload;
        });

        for (Path socket : sockets(node)) {
            assertThat(Ran.pull(socket, loginFor(ChangingRegistry.NAME + "/other"), TAG)
                            .err())
                    .contains("answered 429");
        }
    }

    @Test
    void aLoginForAnotherRegistryDoesNotStopPrefetchingDuringALimit() throws Exception {
        registry.push(APP, "v1", IMAGE);
        assertThat(pull(grow(1).getFirst(), APP, "v1")).isPresent();
        registry.fail(Fault.LIMIT_FOR_ALL);
        Path login = Files.writeString(
                temp.resolve("login"), "{\"auths\": {\"other.test\": {\"username\": \"a\", \"password\": \"b\"}}}");

        LocalNode node = ring.join(ring.config("new")
                .more(registry.table()
                        + "\n[prefetch]\nimages = ['%s:v1']\ndocker_config = '%s'\n".formatted(FULL_NAME, login)));

        Await.until(
                "the image",
                () -> node.run("ls", "--json", FULL_NAME + ":v1").out().contains("\"complete\":true"));
    }

    @Test
    void thePauseAfterARateLimitDoesNotHideAnOutage() throws Exception {
        registry.push(APP, "v1", IMAGE);
        LocalNode node = grow(1).getFirst();
        assertThat(pull(node, APP, "v1")).isPresent();
        registry.fail(Fault.LIMIT_FOR_ALL);
        for (int probes = 0; probes < 8; probes++) {
            ring.clock().advance(Wait.ORIGIN_FAULT_RUNTIME);
            assertThat(through(node, Kind.PODMAN, false).pull(APP, "v1")).isEmpty();
        }
        registry.fail(Fault.NO_CONNECTION);

        for (Kind kind : List.of(Kind.CONTAINERD, Kind.PODMAN)) {
            ring.clock().advance(Wait.ORIGIN_FAULT_RUNTIME); // the check is then the pause's next probe
            assertThat(through(node, kind, false).pull(APP, "v1")).contains(IMAGE.root());
        }
    }
}
