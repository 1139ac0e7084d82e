package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.grpc.Status.Code;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.BesideOthers;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.PullStream;
import ringpull.api.client.RegistryLogins;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.tar.TestTar;
import ringpull.e2e.NeedsRoot;
import ringpull.transport.Await;
import ringpull.v1.Contents;
import ringpull.v1.FetchRequest;
import ringpull.v1.KeepRequest;
import ringpull.v1.ResolveRequest;

/**
 * A manifest names a layer that the node stores for another tenant, and that its own repository lacks. Each consumer of manifests must
 * refuse it, and must accept the tenant's own image. {@code UnpackPrivateTest} does the same for containerd's pulls.
 */
@NeedsRoot
@BesideOthers
class ForgedManifestTest extends CsiFixture {
    private static final String OWN = LocalRing.REGISTRY + "/team/app:v1";
    private static final String FORGED = LocalRing.REGISTRY + "/forged/app:v1";
    private static final String LOGIN = "{'auths': {'%s': {'username': 'u', 'password': 'right'}}}"
            .formatted(LocalRing.REGISTRY)
            .replace('\'', '"');

    private TenantRegistry registry;
    private Digest layer;
    private LocalNode node;
    private Map<String, String> environment;

    @BeforeEach
    void storeTheLayer() throws Exception {
        registry = new TenantRegistry();
        layer = TestImage.push(registry, "v1", new TestTar().file("weights", "secret"))
                .layers()
                .getFirst();
        registry.absent.add("/v2/forged/app/blobs/" + layer);
        Path login = Files.writeString(temp.resolve("auth.json"), LOGIN);
        environment = Map.of("REGISTRY_AUTH_FILE", login.toString());
        node = ring.join(ring.config("n1", registry.url())
                .more(SquashfsFixture.USERS
                        + "[prefetch]\nimages = ['%s', '%s']\ndocker_config = '%s'\n".formatted(OWN, FORGED, login)));
        Await.until(
                "prefetching refuses it",
                () -> node.run("status", "--json")
                        .json()
                        .path("prefetch")
                        .findValuesAsText("state")
                        .equals(List.of("here", "failed")));
        assertThat(node.run("ls", "--json", FORGED).out()).doesNotContain("prefetch");
    }

    @AfterEach
    void closeRegistry() {
        registry.close();
    }

    private Path socket(boolean isUser) {
        return isUser ? Config.Users.socket(node.socket()) : node.socket();
    }

    private Ran run(boolean isUser, String line, String image) {
        List<String> words = List.of(
                line.replace("IMAGE", image).replace("OUT", temp + "/out").split(" ", -1));
        String[] arguments = words.stream().skip(1).toArray(String[]::new);
        return switch (words.getFirst()) {
            case "pin" -> Ran.pin(socket(isUser), environment, arguments);
            case "mount" -> Ran.mount(socket(isUser), environment, arguments);
            default -> Ran.pull(socket(isUser), environment, arguments);
        };
    }

    @ParameterizedTest
    @CsvSource({
        "false, pull IMAGE",
        "true, pull IMAGE",
        "false, pull --to OUT IMAGE",
        "true, pull --to OUT IMAGE",
        "true, pull --atomic --to OUT IMAGE",
        "false, pull --squashfs OUT IMAGE",
        "true, pull --squashfs OUT IMAGE",
        "false, pull --everywhere IMAGE",
        "false, pin --everywhere IMAGE",
        "false, mount IMAGE OUT"
    })
    void commands(boolean isUser, String line) {
        Ran forged = run(isUser, line, FORGED);

        assertThat(forged.exitCode()).isNotZero();
        assertThat(forged.err()).contains("Check the name");
        assertThat(temp.resolve(line.contains("squashfs") ? "out" : "out/weights"))
                .doesNotExist();
        Ran own = run(isUser, line, OWN);
        assertThat(own.exitCode()).as(own.toString()).isZero();
    }

    /** This node has no unpacker, so only an image that passes the check gets the advice to start one. */
    @ParameterizedTest
    @ValueSource(strings = {"pull", "pin", "pull --everywhere", "pin --everywhere"})
    void unpacking(String command) {
        assertThat(run(false, command + " --unpack IMAGE", FORGED).err())
                .contains("Check the name")
                .doesNotContain("unpacker");
        assertThat(run(false, command + " --unpack IMAGE", OWN).err()).contains("no unpacker");
    }

    @Test
    void volumes() throws IOException {
        drive(node);

        publish(Code.OK, kubelet.volume("own", OWN).putSecrets(".dockerconfigjson", LOGIN));
        publish(Code.NOT_FOUND, kubelet.volume("forged", FORGED).putSecrets(".dockerconfigjson", LOGIN));
    }

    @Test
    void theMirror() throws Exception {
        String path = "/app/blobs/" + layer + "?ns=" + LocalRing.REGISTRY;

        assertThat(node.send("GET", "/v2/team" + path, "Authorization", "Bearer user")
                        .statusCode())
                .isEqualTo(200);
        assertThat(node.send("GET", "/v2/forged" + path, "Authorization", "Bearer user")
                        .statusCode())
                .isEqualTo(404);
    }

    @ParameterizedTest
    @CsvSource({"false, false", "false, true", "true, false", "true, true"})
    void aClientThatIgnoresTheRefusal(boolean isUser, boolean isCopy) throws IOException {
        try (ControlClient daemon = ControlClient.open(socket(isUser))) {
            daemon.logInWith(new RegistryLogins(environment, _ -> {}));
            Contents forged = daemon.resolve(
                    ResolveRequest.newBuilder().setName(FORGED).setCopy(isCopy).build(), _ -> {});
            FetchRequest one = layerOf(forged);
            for (FetchRequest request : List.of(
                    FetchRequest.newBuilder().setId(forged.getId()).build(),
                    one,
                    one.toBuilder().setMayBypassStore(true).build(),
                    one.toBuilder().addMoreDigests(layer.toString()).build())) {
                assertThatThrownBy(() -> fetch(daemon, request)).isInstanceOf(CommandFailed.class);
            }

            assertThatThrownBy(() -> daemon.read(layer).checkArrived()).hasMessageContaining("belongs to no name");
            assertThatThrownBy(() -> daemon.read(layer, 0, 1)).hasMessageContaining("belongs to no name");
            assertThat(daemon.lend(layer, false)).isEmpty();

            fetch(
                    daemon,
                    layerOf(daemon.resolve(
                            ResolveRequest.newBuilder()
                                    .setName(OWN)
                                    .setCopy(isCopy)
                                    .build(),
                            _ -> {})));
            assertThat(daemon.read(layer, 0, 1)).hasSize(1);
            assertThat(daemon.lend(layer, false)).isPresent();
        }
    }

    private FetchRequest layerOf(Contents image) {
        return FetchRequest.newBuilder()
                .setBlob(FetchRequest.Blob.newBuilder()
                        .setRepository(image.getRepository())
                        .setDigest(layer.toString()))
                .build();
    }

    private static void fetch(ControlClient daemon, FetchRequest request) throws CommandFailed {
        try (PullStream call = daemon.fetch(request, _ -> {})) {
            call.checkArrived();
        }
    }

    @Test
    void aCommandCannotClaimGrantsForUnpacking() throws IOException {
        JsonNode pulled = Ran.pull(node.socket(), environment, "--json", OWN).json();
        KeepRequest claim = KeepRequest.newBuilder()
                .setName(FORGED)
                .setVersion(pulled.path("root").asText())
                .addAllGranted(pulled.findValuesAsText("digest"))
                .build();

        try (ControlClient daemon = ControlClient.open(node.socket())) {
            assertThat(daemon.keepUnpacked(claim).getDeclined()).contains("was not pulled");
        }
    }
}
