package ringpull.host.setup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.BesideOthers;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.demo.LocalServer;
import ringpull.demo.Programs;
import ringpull.e2e.NeedsPrograms;
import ringpull.e2e.NeedsRoot;
import ringpull.host.containerd.TrialPull;
import ringpull.transport.Await;

/**
 * The installed containerd pulls through a mirror that it knows from our file only. It has its own root, state and socket;
 * the registry's name resolves nowhere, so that nothing but the mirror can have answered.
 */
@NeedsRoot
@NeedsPrograms({"containerd", "ctr", "openssl"})
@BesideOthers
class RealContainerdTest {
    private static final Optional<Path> CONTAINERD = Programs.find("containerd");
    private static final Duration CEILING = Duration.ofSeconds(60);

    @TempDir
    private Path directory;

    private final Map<String, byte[]> contents = new ConcurrentHashMap<>();
    private final Map<String, String> types = new ConcurrentHashMap<>();
    private final ConcurrentLinkedQueue<String> requests = new ConcurrentLinkedQueue<>();

    @AutoClose
    private LocalServer mirror = LocalServer.start("/v2/", this::answer);

    private final ConcurrentLinkedQueue<String> proxied = new ConcurrentLinkedQueue<>();
    private ServerSocket proxy;
    private Process containerd;
    private Path hosts;

    @BeforeEach
    void start() throws IOException, InterruptedException {
        image();
        hosts = directory.resolve("certs.d");
        Path config = Files.writeString(directory.resolve("config.toml"), """
            version = 2
            root = "%1$s/root"
            state = "%1$s/state"
            [grpc]
              address = "%1$s/containerd.sock"
            [plugins."io.containerd.grpc.v1.cri".registry]
              config_path = "%1$s/certs.d"
            """.formatted(directory));
        proxy = new ServerSocket(0, 0, InetAddress.ofLiteral("127.0.0.1"));
        Thread.ofVirtual().start(this::refuseAsProxy);
        ProcessBuilder command = new ProcessBuilder(
                        CONTAINERD.orElseThrow().toString(), "--config", config.toString(), "--log-level", "error")
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve("containerd.log").toFile());
        command.environment()
                .keySet()
                .removeIf(name -> name.toLowerCase(Locale.ROOT).endsWith("_proxy"));
        command.environment().put("HTTP_PROXY", "http://127.0.0.1:" + proxy.getLocalPort());
        command.environment().put("HTTPS_PROXY", "http://127.0.0.1:" + proxy.getLocalPort());
        Process started = command.start();
        containerd = started;
        Await.until(() -> "containerd to be up: " + log(), () -> {
            assertThat(started.isAlive()).as(() -> "containerd lives: " + log()).isTrue();
            return ctr("version").exit() == 0;
        });
    }

    private void refuseAsProxy() {
        while (!proxy.isClosed()) {
            try (Socket client = proxy.accept()) {
                proxied.add(new String(client.getInputStream().readNBytes(24), StandardCharsets.US_ASCII));
            } catch (IOException e) {
                // The test has ended.
            }
        }
    }

    @AfterEach
    void stop() throws IOException, InterruptedException {
        if (proxy != null) {
            proxy.close();
        }
        if (containerd != null) {
            containerd.destroy();
            containerd.waitFor();
        }
    }

    @Test
    void row26PullsThroughTheMirrorOfOneRegistryAndOfAll() throws IOException, InterruptedException, SetupFailed {
        pull("named.invalid:5000", Optional.of("named.invalid:5000"));
        pull("any.invalid", Optional.empty());
    }

    @Test
    void pullsThroughAMirrorOnIpv6() throws IOException, InterruptedException, SetupFailed {
        mirror.close();
        mirror = LocalServer.start(
                new InetSocketAddress(InetAddress.ofLiteral("::1"), 0), Optional.empty(), "/v2/", this::answer);

        pull("any.invalid", Optional.empty());
    }

    /** Its own way: as kubelet asks it, by the configuration that it started with. */
    @Test
    void asksTheMirrorAndNoProxyInATrial() throws IOException, SetupFailed {
        SetupOutcome outcome = setup(Optional.empty());
        assertThat(outcome.findings()).isEmpty();

        TrialPull.run(outcome.socket().orElseThrow(), Optional.empty());

        assertThat(requests)
                .first()
                .isEqualTo("HEAD /v2/ringpull-setup/no-such-image/manifests/trial?ns=127.0.0.1%3A000000");
        assertThat(proxied).isEmpty();
        // So the daemon refuses the request, and has no registry to ask.
        assertThatIllegalArgumentException().isThrownBy(() -> new Repository("127.0.0.1:000000", "image"));
    }

    @Test
    void aTrialOfANamedRegistryFallsBackToItThroughTheProxy() throws IOException, SetupFailed {
        Optional<String> registry = Optional.of("named.invalid");

        TrialPull.run(setup(registry).socket().orElseThrow(), registry);

        assertThat(requests).first().asString().endsWith("ns=named.invalid");
        assertThat(proxied).first().asString().startsWith("CONNECT named.invalid");
    }

    private SetupOutcome setup(Optional<String> registry) throws SetupFailed {
        return new Setup(hosts, directory.resolve("config.toml"), CONTAINERD, registry, mirror.url(), false, false)
                .apply();
    }

    @Test
    void understandsTheCertificatesThatWeCarryOver() throws IOException, InterruptedException, SetupFailed {
        Path registry = Files.createDirectories(hosts.resolve("tls.invalid"));
        Process openssl = new ProcessBuilder(
                        "openssl",
                        "req",
                        "-x509",
                        "-newkey",
                        "ec",
                        "-pkeyopt",
                        "ec_paramgen_curve:P-256",
                        "-nodes",
                        "-subj",
                        "/CN=tls.invalid",
                        "-keyout",
                        "c.key",
                        "-out",
                        "c.cert")
                .directory(registry.toFile())
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .start();
        assertThat(openssl.waitFor()).isZero();
        Files.copy(registry.resolve("c.cert"), registry.resolve("ca.crt"));

        pull("tls.invalid", Optional.of("tls.invalid"));
    }

    private void pull(String host, Optional<String> registry) throws IOException, InterruptedException, SetupFailed {
        assertThat(setup(registry).written()).hasSize(1);

        requests.clear();
        Ran ran = ctr("content", "fetch", "--hosts-dir", hosts.toString(), host + "/lib/img:v1");

        assertThat(ran.exit()).as(() -> ran.output() + log()).isZero();
        assertThat(requests).first().isEqualTo("HEAD /v2/lib/img/manifests/v1?ns=" + host.replace(":", "%3A"));
        assertThat(requests).allSatisfy(request -> assertThat(request).contains("ns=" + host.replace(":", "%3A")));
    }

    private record Ran(int exit, String output) {}

    private Ran ctr(String... arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(
                CONTAINERD.orElseThrow().resolveSibling("ctr").toString(),
                "--address",
                directory.resolve("containerd.sock").toString()));
        command.addAll(List.of(arguments));
        Path output = directory.resolve("ctr.log");
        Process ctr = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        if (!ctr.waitFor(CEILING.toSeconds(), TimeUnit.SECONDS)) {
            ctr.destroyForcibly().waitFor();
        }
        return new Ran(ctr.exitValue(), Files.readString(output));
    }

    private String log() {
        try {
            return Files.readString(directory.resolve("containerd.log"));
        } catch (IOException e) {
            return e.toString();
        }
    }

    /** One empty layer. */
    private void image() {
        String layer = put("blobs", "application/vnd.oci.image.layer.v1.tar", new byte[1024]);
        byte[] configuration = """
            {"architecture":"%s","os":"linux","rootfs":{"type":"layers","diff_ids":["%s"]}}\
            """.formatted("aarch64".equals(System.getProperty("os.arch")) ? "arm64" : "amd64", layer)
                .getBytes(StandardCharsets.UTF_8);
        String config = put("blobs", "application/vnd.oci.image.config.v1+json", configuration);
        String type = "application/vnd.oci.image.manifest.v1+json";
        byte[] manifest =
                """
                {"schemaVersion":2,"mediaType":"%s",\
                "config":{"mediaType":"application/vnd.oci.image.config.v1+json","digest":"%s","size":%d},\
                "layers":[{"mediaType":"application/vnd.oci.image.layer.v1.tar","digest":"%s","size":1024}]}\
                """.formatted(type, config, configuration.length, layer).getBytes(StandardCharsets.UTF_8);
        String digest = put("manifests", type, manifest);
        contents.put("/v2/lib/img/manifests/v1", manifest);
        types.put("/v2/lib/img/manifests/v1", type + " " + digest);
    }

    private String put(String kind, String type, byte[] content) {
        String digest = Digest.of(content).toString();
        contents.put("/v2/lib/img/" + kind + "/" + digest, content);
        types.put("/v2/lib/img/" + kind + "/" + digest, type + " " + digest);
        return digest;
    }

    private void answer(HttpExchange exchange) throws IOException {
        requests.add(exchange.getRequestMethod() + " " + exchange.getRequestURI());
        String path = exchange.getRequestURI().getPath();
        byte[] content = contents.get(path);
        if (content == null) {
            exchange.sendResponseHeaders(404, -1);
            return;
        }
        String[] about = types.getOrDefault(path, "").split(" ", 2);
        exchange.getResponseHeaders().set("Content-Type", about[0]);
        exchange.getResponseHeaders().set("Docker-Content-Digest", about[1]);
        LocalServer.send(exchange, 200, content);
    }
}
