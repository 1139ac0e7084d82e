package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.URI;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.Slow;
import ringpull.demo.LocalServer;
import ringpull.inprocess.ChangingRegistry.Fault;
import ringpull.inprocess.ChangingRegistry.Image;
import ringpull.inprocess.ModelledClient.Kind;
import ringpull.inprocess.ModelledClient.Response;

/** A client concludes the same from the mirror's errors as from a direct pull. {@code RefusalsOfRealClientsTest} runs real clients. */
@Slow
class RefusalsLikeDirectTest extends ChangingRegistryFixture {
    private static final Image IMAGE = Image.of(1, false);
    private static final String ATTACHMENT = IMAGE.root().replace(':', '-');

    private Response direct(Kind kind, boolean hasLogin, String path) throws Exception {
        return directly("n1", kind, hasLogin).send(registry.url(), "GET", APP, path);
    }

    private Response mirrored(LocalNode node, Kind kind, boolean hasLogin, String path) throws Exception {
        return through(node, kind, hasLogin).send(node.mirror(), "GET", APP, path);
    }

    @Test
    void aSignatureThatWasAbsentStaysAbsentInAnOutage() throws Exception {
        registry.push(APP, "v1", IMAGE);
        List<LocalNode> nodes = grow(2);
        String path = "manifests/" + ATTACHMENT + ".sig";
        Response direct = direct(Kind.PODMAN, false, path);
        assertThat(pull(nodes.getFirst(), APP, "v1")).isPresent();
        assertThat(mirrored(nodes.getFirst(), Kind.PODMAN, false, path).status())
                .isEqualTo(404);

        for (Fault fault : List.of(Fault.ERROR_503, Fault.NO_CONNECTION)) {
            registry.fail(fault);
            for (LocalNode node : nodes) {
                Response response = mirrored(node, Kind.PODMAN, false, path);
                assertThat(response.status()).as("%s: %s", fault, response).isEqualTo(direct.status());
                assertThat(response.code()).isEqualTo(direct.code());
                assertThat(mirrored(node, Kind.PODMAN, false, "manifests/" + ATTACHMENT + ".att")
                                .status())
                        .as("a tag that the registry was never asked about")
                        .isEqualTo(424);
            }
        }
    }

    @Test
    void everyClientFallsBackForALayerThatFailsOnlyForTheDaemon() throws Exception {
        LocalNode node = grow(1).getFirst();
        int number = 0;
        try (LocalServer storage = LocalServer.start(
                "/",
                exchange -> LocalServer.send(
                        exchange,
                        Integer.parseInt(exchange.getRequestURI().getPath().substring(1)),
                        ""))) {
            for (int status : List.of(403, 404, 407, 429, 503)) {
                for (Kind kind : Kind.values()) {
                    String repository = "team/app" + ++number;
                    Image image = registry.push(repository, "v1", Image.of(number, false));
                    String layer = image.blobs().getLast().digest().toString();
                    registry.rule((exchange, _) -> {
                        if (!ChangingRegistry.isFromDaemon(exchange)
                                || !exchange.getRequestURI().getPath().endsWith(layer)) {
                            return false;
                        }
                        exchange.getResponseHeaders().set("Location", storage.url() + "/" + status);
                        LocalServer.send(exchange, 307, "");
                        return true;
                    });
                    ModelledClient client = through(node, kind, false);

                    assertThat(client.pull(repository, "v1"))
                            .as("%s after %d: %s", kind, status, client.refusals)
                            .isEqualTo(directly("n1", kind, false).pull(repository, "v1"))
                            .contains(image.root());
                    assertThat(client.refusals).isNotEmpty();
                }
            }
        }
    }

    @Test
    void aDenialHasTheReasonForThisClientAndNotThatForTheNode() throws Exception {
        registry.push(APP, "v1", IMAGE);
        LocalNode node = grow(1, ChangingRegistry.robot("n1")).getFirst();
        registry.rule((exchange, token) -> {
            if (!token.login().isEmpty()) {
                registry.refuse(exchange, 403, "DENIED", "the firewall has no rule for " + token.login());
            }
            return !token.login().isEmpty();
        });

        for (String path : List.of("manifests/v1", "manifests/" + IMAGE.root())) {
            for (boolean hasLogin : List.of(true, false)) {
                String reason = "no rule for " + (hasLogin ? ChangingRegistry.USER : ChangingRegistry.ANONYMOUS);
                assertThat(direct(Kind.CONTAINERD, hasLogin, path).body()).contains(reason);

                Response response = mirrored(node, Kind.CONTAINERD, hasLogin, path);

                assertThat(response.status()).isEqualTo(403);
                assertThat(response.body()).contains(reason);
            }
        }
        for (Kind kind : Kind.values()) {
            ModelledClient client = through(node, kind, false);
            for (String path : List.of(
                    "manifests/v1",
                    "blobs/" + IMAGE.blobs().getLast().digest(),
                    "referrers/" + IMAGE.root(),
                    "tags/list")) {
                assertThat(client.send(node.mirror(), "GET", APP, path).status())
                        .isNotEqualTo(200);
            }
            assertThat(client.refusals.toString()).doesNotContain("no rule for " + ChangingRegistry.ROBOT);
        }
    }

    @ParameterizedTest
    @CsvSource({"429, true", "503, true", "429, false"})
    void aFailureHasTheRegistrysTextOnlyIfTheNodeHasNoLogin(int status, boolean hasLogin) throws Exception {
        registry.push(APP, "v1", IMAGE);
        LocalNode node = grow(1, hasLogin ? ChangingRegistry.robot("n1") : "").getFirst();
        registry.rule((exchange, token) -> {
            if (token.isOfNode()) {
                registry.refuse(exchange, status, "UNAVAILABLE", "the bill is unpaid");
            }
            return token.isOfNode();
        });

        ModelledClient client = through(node, Kind.CONTAINERD, false);
        for (String path :
                List.of("manifests/v1", "blobs/" + IMAGE.blobs().getLast().digest(), "tags/list")) {
            client.send(node.mirror(), "GET", APP, path);
        }

        String shown = client.refusals + node.run("status").out();
        assertThat(shown).contains("answered " + status);
        assertThat(shown.contains("unpaid")).as(shown).isEqualTo(!hasLogin);
    }

    /** oras looks for the tag that replaces the referrers API after any 404 but {@code NAME_UNKNOWN}. */
    @Test
    void a404ForReferrersSaysWhatTheRegistrySaid() throws Exception {
        registry.push(APP, "v1", IMAGE);
        LocalNode node = grow(1).getFirst();
        String path = "referrers/" + IMAGE.root();
        assertThat(direct(Kind.CONTAINERD, false, path).code()).isEmpty();

        Response plain = mirrored(node, Kind.CONTAINERD, false, path);
        registry.rule((exchange, _) -> {
            registry.refuse(exchange, 404, "NAME_UNKNOWN", "no such repository");
            return true;
        });
        Response unknown = mirrored(node, Kind.CONTAINERD, false, path);

        assertThat(List.of(plain.status(), unknown.status())).containsOnly(404);
        assertThat(plain.code()).isNotEqualTo("NAME_UNKNOWN");
        assertThat(unknown.code()).isEqualTo("NAME_UNKNOWN");
    }

    /** After a 404, containerd would conclude that the image has no signature. */
    @Test
    void aDeclinedAttachmentDoesNotLookAbsent() throws Exception {
        registry.push(APP, ATTACHMENT, IMAGE);
        LocalNode node = ring.join(ring.config("n1").more("mirror.exclude = ['" + ChangingRegistry.NAME + "']\n"));
        URI mirror = node.mirror();
        ModelledClient client = through(node, Kind.CONTAINERD, false);
        assertThat(direct(Kind.CONTAINERD, false, "manifests/" + ATTACHMENT).status())
                .isEqualTo(200);

        assertThat(client.send(mirror, "GET", APP, "manifests/v1").status()).isEqualTo(404);
        assertThat(client.send(mirror, "HEAD", APP, "manifests/" + ATTACHMENT).status())
                .isEqualTo(424);
        assertThat(client.send(mirror, "GET", APP, "referrers/" + IMAGE.root()).status())
                .isEqualTo(424);
    }
}
