package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.e2e.Cluster.CEILING;
import static ringpull.e2e.Cluster.IMAGE;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.demo.Containerd;
import ringpull.demo.LocalServer;
import ringpull.demo.NodeProcess;
import ringpull.demo.Programs;
import ringpull.demo.SampleImage;
import ringpull.demo.SampleImage.Compression;
import ringpull.demo.SampleImage.Layer;

/** A real containerd whose token expires when the download of a layer begins, at a registry that refuses it as Harbor does. */
@NeedsRoot
@NeedsPrograms({"containerd", "ctr", "docker-registry"})
@BesideOthers
class ExpiringTokenTest extends ClusterFixture {
    private final AtomicInteger valid = new AtomicInteger();
    private final HttpClient client = HttpClient.newHttpClient();

    @Test
    void containerdRenewsItsTokenAtTheMirror() throws IOException, InterruptedException {
        SampleImage image = cluster.push(List.of(new Layer(2 * Cluster.MIB, Compression.GZIP)));
        String layer = image.platforms().getFirst().layers().getFirst().digest().toString();
        LocalServer gate = LocalServer.start("/", exchange -> answer(exchange, layer));
        cluster.atEnd(gate::close);
        cluster.atEnd(client::shutdownNow);
        NodeProcess node = cluster.start(cluster.config("n1", gate.url()));
        // That release keeps its token, and must fall back to the registry. All others have nothing to fall back to.
        boolean keepsToken = Programs.run(temp.resolve("version"), CEILING, List.of("containerd", "--version"))
                .output()
                .contains("1.6.20");
        Containerd containerd = cluster.containerd(
                "c1", node.mirror(), keepsToken ? cluster.registry().url() : Cluster.NOBODY, true);

        try (CriClient pod = new CriClient(containerd.socket())) {
            pod.pull(IMAGE, "user", "password", CEILING);
        }

        Cluster.assertHas(containerd, image);
        assertThat(valid).as("the token has expired").hasValue(1);
        assertThat(node.metric("ringpull_mirror_answers_total", Map.of("reason", "challenge")))
                .isBetween(2.0, 6.0);
    }

    private void answer(HttpExchange exchange, String layer) throws IOException, InterruptedException {
        String path = exchange.getRequestURI().getPath();
        String presented = exchange.getRequestHeaders().getFirst("Authorization");
        if (path.equals("/token")) {
            boolean user = presented != null || exchange.getRequestMethod().equals("POST");
            String token = user ? "t" + valid : "anonymous";
            LocalServer.send(exchange, 200, "{\"token\":\"" + token + "\",\"access_token\":\"" + token + "\"}");
            return;
        }
        if (path.endsWith(layer) && exchange.getRequestMethod().equals("GET") && "Bearer t0".equals(presented)) {
            valid.set(1);
        }
        if (("Bearer t" + valid).equals(presented)) {
            forward(exchange, path);
        } else {
            exchange.getResponseHeaders()
                    .set(
                            "WWW-Authenticate",
                            presented == null
                                    ? "Bearer realm=\"http://127.0.0.1:"
                                            + exchange.getLocalAddress().getPort() + "/token\",service=\"gate\""
                                    : "Basic realm=\"gate\"");
            exchange.sendResponseHeaders(401, -1);
        }
    }

    private void forward(HttpExchange exchange, String path) throws IOException, InterruptedException {
        HttpResponse<byte[]> response = client.send(
                HttpRequest.newBuilder(cluster.registry().url().resolve(path))
                        .header(
                                "Accept",
                                "application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json")
                        .build(),
                HttpResponse.BodyHandlers.ofByteArray());
        exchange.getResponseHeaders().putAll(response.headers().map());
        LocalServer.send(exchange, 200, response.body());
    }
}
