package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.api.client.PullStream;
import ringpull.api.client.RegistryLogins;
import ringpull.api.client.TestLogin;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.tar.TestTar;
import ringpull.e2e.NeedsPrograms;
import ringpull.transport.Await;
import ringpull.v1.Contents;
import ringpull.v1.FetchRequest;
import ringpull.v1.ResolveRequest;

/** Commands and prefetching use a login after a refusal, and the image stays private. */
@NeedsPrograms("install")
@BesideOthers
class LoginTest extends GatewayFixture {
    private static final String HOST = "tenants.test";
    private static final String PUBLIC = HOST + "/public/app:open";
    private static final String SECRET = HOST + "/secret/app:v1";
    private static final String STORE = "{'credsStore': 'test'}";

    private TenantRegistry registry;
    private Digest layer;

    @BeforeEach
    void push() throws IOException {
        registry = new TenantRegistry();
        layer = TestImage.push(registry, "v1", new TestTar().file("a", "secret"))
                .layers()
                .getFirst();
        var _ = TestImage.push(registry, "open", new TestTar().file("a", "public"));
    }

    @AfterEach
    void closeRegistry() {
        registry.close();
    }

    private LocalNode node(String more) throws Exception {
        return ring.join(ring.config("a").more(SquashfsFixture.USERS + table(HOST, registry.url()) + more));
    }

    private static void succeeds(Ran ran) {
        assertThat(ran.exitCode()).as(ran.toString()).isZero();
    }

    private void assertPrivate(LocalNode node) throws Exception {
        assertThat(node.ringpull("ls", "--json", SECRET).out()).contains("\"private\":true", "\"complete\":true");
        assertThat(node.storedFile(layer)).doesNotExist();
        assertThat(node.send("GET", "/v2/secret/app/blobs/" + layer + "?ns=" + HOST)
                        .statusCode())
                .isEqualTo(401);
        Ran stranger = Ran.pull(node.socket(), Map.of(), SECRET);
        assertThat(stranger.exitCode()).isOne();
        assertThat(stranger.err()).contains("docker login").doesNotContain("[[registry]]");
    }

    @Test
    void commandsUseAHelpersLogin() throws Exception {
        LocalNode node = node("");
        Path socket = node.socket();
        Map<String, String> user =
                TestLogin.environment(temp, STORE, "echo '{\"Username\": \"ada\", \"Secret\": \"right\"}'");

        assertThat(Ran.holders(socket, user, SECRET).out()).contains(layer.hex().substring(0, 12));
        succeeds(Ran.pin(socket, user, SECRET));
        succeeds(Ran.pull(socket, user, SECRET));
        succeeds(Ran.pull(socket, user, "--everywhere", PUBLIC, SECRET));
        succeeds(Ran.pull(socket, user, "--squashfs=" + temp.resolve("image.sqsh"), SECRET));
        succeeds(Ran.pull(socket, user, "--to=" + temp.resolve("files"), SECRET));
        succeeds(Ran.pull(Config.Users.socket(socket), user, SECRET));
        assertThat(temp.resolve("files/a")).hasContent("secret");
        try (ControlClient into = ControlClient.open(socket)) {
            into.logInWith(new RegistryLogins(user, _ -> {}));
            Contents contents =
                    into.resolve(ResolveRequest.newBuilder().setName(SECRET).build(), _ -> {});
            try (PullStream call =
                    into.fetch(FetchRequest.newBuilder().setId(contents.getId()).build(), _ -> {})) {
                call.checkArrived();
            }
            assertThat(contents.getUsedLogin()).isTrue();
            try (InputStream bytes = into.read(layer).closingData()) {
                assertThat(Digest.of(bytes.readAllBytes())).isEqualTo(layer);
            }
        }
        assertPrivate(node);

        registry.loginStatus = 401;
        assertThat(Ran.pull(socket, user, PUBLIC + "-typo").exitCode())
                .isEqualTo(Ran.pull(socket, Map.of(), PUBLIC + "-typo").exitCode());
    }

    @Test
    void aBrokenHelperMattersOnlyAfterARefusal() throws Exception {
        Path socket = node("").socket();
        Map<String, String> user = TestLogin.environment(temp, STORE, "touch ~/ran; echo locked; exit 1");

        succeeds(Ran.pull(socket, user, PUBLIC));
        succeeds(Ran.pull(socket, user, "--everywhere", PUBLIC));
        succeeds(Ran.pull(Config.Users.socket(socket), user, PUBLIC));
        assertThat(temp.resolve("ran")).doesNotExist();

        assertThat(Ran.pull(socket, user, "--everywhere", SECRET).err())
                .contains("docker-credential-test", "locked", "docker login");
    }

    private Path loginFile(String padding) throws IOException {
        return Files.writeString(
                temp.resolve("auth.json"),
                "{'auths': {'%s': {'username': 'ada', 'password': 'right', 'email': '%s'}}}"
                        .formatted(HOST, padding)
                        .replace('\'', '"'));
    }

    @Test
    void aRolloutTakesManyNamesWithALargeLogin() throws Exception {
        Map<String, String> user =
                Map.of("REGISTRY_AUTH_FILE", loginFile("a".repeat(20 << 10)).toString());
        Path list = Files.write(
                temp.resolve("list"),
                IntStream.range(0, 4)
                        .mapToObj(i -> SECRET.replace("app", "app" + i))
                        .toList());

        succeeds(Ran.pull(node("").socket(), user, "--everywhere", "--file=" + list));
    }

    @Test
    void everyCallerGetsTheAdviceForAnUnknownScheme() throws Exception {
        Path control = node("").socket();
        for (Path socket : List.of(control, Config.Users.socket(control))) {
            Ran ran = Ran.pull(socket, Map.of(), "ftp://bucket/a");
            assertThat(ran.exitCode()).isEqualTo(ExitCode.WRONG_USAGE);
            assertThat(ran.err()).contains("ftp:// are not supported", "hf://org/model");
        }
    }

    @Test
    void prefetchingReadsItsLoginAgain() throws Exception {
        Path file = temp.resolve("pull-secret");
        LocalNode node =
                node("[prefetch]\nimages = ['%s', '%s']\ndocker_config = '%s'\n".formatted(PUBLIC, SECRET, file));
        String login = "{\"auths\": {\"" + HOST + "\": {\"username\": \"ada\", \"password\": \"wrong\"}}}";

        Await.until(
                "the missing file", () -> node.run("status", "--json").out().contains("[prefetch] docker_config: "));
        assertThat(node.ringpull("ls", "--json", PUBLIC).out()).contains("\"complete\":true");
        Files.writeString(file, login);
        Await.until("the refusal", () -> node.run("status", "--json").out().contains("the login in [prefetch]"));
        Files.writeString(file, login.replace("wrong", "right"));
        Await.until("the image", () -> node.run("ls", "--json", SECRET).out().contains("\"complete\":true"));

        assertPrivate(node);
    }

    @Test
    void anExpiredLoginForPrefetchingIsAProblemUntilItIsRenewed() throws Exception {
        String login = "{\"auths\": {\"" + HOST + "\": {\"username\": \"ada\", \"password\": \"right\"}}}";
        Path file = Files.writeString(temp.resolve("pull-secret"), login);
        Path more = Files.writeString(temp.resolve("more.toml"), "[prefetch]\nimages = []");
        LocalNode node =
                node("[prefetch]\nimages = ['%s']\ndocker_config = '%s'\nfile = '%s'\n".formatted(SECRET, file, more));
        Await.until("the image", () -> node.run("ls", "--json", SECRET).out().contains("\"complete\":true"));
        String problem = SECRET + " stays at its stored version";

        Files.writeString(file, login.replace("right", "expired"));
        Files.writeString(more, "[prefetch]\nimages = ['" + PUBLIC + "']"); // starts the next pass
        Await.until("the problem", () -> node.run("status", "--json").out().contains(problem));

        Files.writeString(file, login);
        Await.until("its end", () -> !node.run("status", "--json").out().contains(problem));
    }
}
