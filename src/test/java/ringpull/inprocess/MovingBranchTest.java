package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.Digest;
import ringpull.core.tls.TestCertificates;
import ringpull.demo.LocalServer;
import ringpull.e2e.NeedsPrograms;
import ringpull.e2e.Python;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;
import ringpull.transport.Relay;
import ringpull.transport.ReservedPort;

/** A download stays with the commit of its HEAD, although the branch moves. */
class MovingBranchTest extends HubRingFixture {
    private static final String LARGE = "weights/model.safetensors";
    private static final String[] LOADER = {"User-Agent", "hf_hub/2.9.0", "Authorization", ModelHub.TOKEN};

    private final AtomicInteger pushes = new AtomicInteger();

    /** A TLS proxy. Under /stated, /prefix and /silent it changes the path, and states its URL, that path or nothing. */
    private static String nginx(TestCertificates.Issued issued, int port, URI node) {
        return """
            daemon off;
            master_process off;
            pid nginx.pid;
            events {}
            http {
                access_log off;
                client_body_temp_path .;
                proxy_buffering off;
                ssl_certificate %s;
                ssl_certificate_key %s;
                server {
                    listen 127.0.0.1:%d ssl;
                    location / {
                        proxy_set_header X-Forwarded-Proto $scheme;
                        proxy_set_header X-Forwarded-Host $http_host;
                        proxy_pass %4$s;
                    }
                    location /stated/ {
                        proxy_set_header X-Ringpull-Url https://127.0.0.1:%3$d/stated;
                        proxy_pass %4$s/;
                    }
                    location /prefix/ {
                        proxy_set_header X-Forwarded-Prefix /prefix;
                        proxy_pass %4$s/;
                    }
                    location /silent/ { proxy_pass %4$s/; }
                }
            }
            """.formatted(issued.certificate(), issued.key(), port, node);
    }

    /** Prints for each endpoint whether the file is that of its HEAD, although a push precedes the GET. */
    private String loads(String endpoints) {
        return """
            import hashlib, huggingface_hub.file_download as module, os, tempfile, urllib.request
            get, results = module.http_get, []
            def get_after_push(*arguments, **named):
                urllib.request.urlopen('%s/push').read()
                get(*arguments, **named)
            module.http_get = get_after_push
            for endpoint in '%s'.split():
                path = hf_hub_download('%s', '%s', endpoint=endpoint, cache_dir=tempfile.mkdtemp(dir=os.environ['HOME']))
                results.append(hashlib.sha256(open(path, 'rb').read()).hexdigest() == os.path.basename(os.path.realpath(path)))
            print(*results)
            """.formatted(hub.url(), endpoints, ModelHub.MODEL, LARGE);
    }

    /** Changes a file, and waits until the node resolves the branch to the new commit. */
    private void push(LocalNode node, String file) throws IOException, InterruptedException {
        byte[] changed = hub.files().getOrDefault(file, CONFIG).clone();
        changed[0]++;
        String commit = "%040d".formatted(pushes.incrementAndGet());
        hub.push(commit, file, changed);
        Await.until(
                "the branch has moved",
                () -> header(node.send("HEAD", FILES + "main/" + file, TOKEN), "x-repo-commit")
                        .equals(commit));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void everyNodeServesTheLocationOfTheHead(boolean isGated) throws Exception {
        if (isGated) {
            hub.gate();
        }
        List<LocalNode> nodes = grow(2);
        for (String file : List.of(LARGE, "config.json")) {
            Digest before = Digest.of(hub.files().getOrDefault(file, CONFIG));
            HttpResponse<byte[]> head = nodes.getFirst().send("HEAD", FILES + "main/" + file, LOADER);
            URI location = head.uri().resolve(header(head, "location"));
            String path = location.getRawPath() + "?" + location.getRawQuery();

            push(nodes.getLast(), file);

            for (LocalNode node : nodes) {
                assertThat(Digest.of(node.send("GET", path, LOADER).body())).isEqualTo(before);
                assertThat(node.send("GET", path).statusCode())
                        .as("the URL grants no right")
                        .isEqualTo(isGated ? 401 : 200);
            }
        }
    }

    @Test
    void theTokenIsNotCheckedAgainForTheCommit() throws Exception {
        hub.gate();
        LocalNode node = grow(1).getFirst();
        node.send("GET", FILES + "main/" + LARGE, LOADER);
        node.awaitIdle();
        hub.stop();

        assertThat(Digest.of(node.send("GET", AT_COMMIT + LARGE, LOADER).body()))
                .isEqualTo(Digest.of(WEIGHTS));
    }

    @ParameterizedTest
    @ValueSource(strings = {"huggingface-cli-0.36", "huggingface-cli-1.10", Python.PROGRAM})
    @NeedsPrograms({Python.PROGRAM, "huggingface-cli-0.36", "huggingface-cli-1.10", "nginx"})
    void realLoadersKeepTheirCommitOnEveryRoute(String installation, @TempDir Path home) throws Exception {
        TestCertificates certificates = new TestCertificates(home, "ca");
        TestCertificates.Issued issued = certificates.issue("proxy", "IP:127.0.0.1");
        try (ReservedPort hubPort = new ReservedPort("127.0.0.1");
                ReservedPort proxyPort = new ReservedPort("127.0.0.1")) {
            LocalNode node = ring.join(ring.config("n1")
                    .more("[hub]\nendpoints = ['%s']\nnetworks = ['127.0.0.0/8']\nport = %d"
                            .formatted(hub.url(), hubPort.number())));
            hub.route("/push", exchange -> {
                try (exchange) {
                    push(node, LARGE);
                    LocalServer.send(exchange, 200, CONFIG);
                } catch (InterruptedException e) {
                    throw new IOException(e);
                }
            });
            Path config =
                    Files.writeString(home.resolve("nginx.conf"), nginx(issued, proxyPort.number(), node.mirror()));
            Process nginx = new ProcessBuilder(
                            "nginx", "-p", home.toString(), "-e", "error.log", "-c", config.toString())
                    .start();
            try (Relay service = Relay.open(hubPort.address())) {
                Await.until("nginx listens", () -> Files.exists(home.resolve("nginx.pid")));
                String proxy = "https://127.0.0.1:" + proxyPort.number();
                String endpoints =
                        "%1$s %1$s/hf http://127.0.0.1:%2$d http://127.0.0.1:%2$d/hf %3$s %4$s %4$s/stated %4$s/prefix"
                                .formatted(node.mirror(), hubPort.number(), service.url(), proxy);
                // Only the newest client resolves a Location against a path that the node does not know.
                boolean isNewest = installation.equals(Python.PROGRAM);

                String results = Python.result(Python.run(
                        installation,
                        home,
                        node.mirror(),
                        loads(isNewest ? endpoints + " " + proxy + "/silent" : endpoints),
                        "HF_HUB_DISABLE_XET=1",
                        "HF_TOKEN=hf_good",
                        "SSL_CERT_FILE=" + certificates.ca(),
                        "REQUESTS_CA_BUNDLE=" + certificates.ca()));

                assertThat(results).isEqualTo("True ".repeat(isNewest ? 9 : 8).strip());
            } finally {
                nginx.destroyForcibly().waitFor();
            }
        }
    }
}
