package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import com.google.common.hash.Hashing;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Base64;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.core.tls.TestCertificates;
import ringpull.origin.OriginContract;
import ringpull.origin.bucket.CloudHttp;
import ringpull.origin.bucket.XmlElement;
import ringpull.origin.http.HostileServer;
import ringpull.origin.http.HttpBody;
import ringpull.origin.http.TunnelProxy;
import ringpull.origin.url.FileLink;
import ringpull.transport.Await;

/** MinIO, fake-gcs-server and Azurite, each with the private folder {@code models/llama/}. A proxy leads the clouds' names to them. */
final class Clouds implements AutoCloseable {
    static final String AZURE = "team.blob.core.windows.net";
    static final String GOOGLE = "storage.googleapis.com";
    static final Map<String, byte[]> FILES = Map.of(
            "config.json",
            "{}".getBytes(UTF_8),
            "empty",
            new byte[0],
            "shards/a b+c=1.bin",
            OriginContract.random(9_000_000));

    /** MinIO derives it from the audience. */
    static final String ROLE = "arn:minio:iam:::role/oxnUw3DAuQF1uggjXGxI2AmW8IA";

    private static final AtomicInteger NEXT_PORT =
            new AtomicInteger(ThreadLocalRandom.current().nextInt(11_000, 12_000));
    private static final String KEY = "the-test-key";

    final CloudTokens tokens = new CloudTokens();

    /** The address of the issuer, of EKS's agent and of Google's metadata server. */
    final String local;

    final String minio = "127.0.0.1:" + freePort();

    /** Runs before Google's storage checks a request. */
    volatile Consumer<HostileServer.Request> atGoogle = _ -> {};

    private final Deque<AutoCloseable> running = new ArrayDeque<>();
    private final int googlePort = freePort();
    private final Path temp;
    private final TestCertificates certificates;
    private final String proxy;
    private final CloudHttp http;

    Clouds(Path temp) throws Exception {
        this.temp = temp;
        certificates = TestCertificates.in(temp);
        TestCertificates.Issued issued = certificates.issue(
                "clouds",
                AZURE,
                GOOGLE,
                "sts.googleapis.com",
                "oauth2.googleapis.com",
                "iamcredentials.googleapis.com",
                "login.microsoftonline.com");
        for (Map.Entry<String, byte[]> file : FILES.entrySet()) {
            Path path = temp.resolve("data/models/llama/" + file.getKey());
            Files.createDirectories(path.resolveSibling(""));
            Files.write(path, file.getValue());
        }
        Files.writeString(temp.resolve("data/models/llama-hf"), "a neighbour");
        int azurePort = freePort();
        local = "127.0.0.1:" + keep(HostileServer.plain(this::answer)).port();
        int tlsPort =
                keep(HostileServer.tls("127.0.0.1", 0, issued, this::answer)).port();
        proxy = keep(TunnelProxy.routing(host -> new InetSocketAddress(
                        InetAddress.getLoopbackAddress(), host.startsWith(AZURE) ? azurePort : tlsPort)))
                .url()
                .site();
        http = keep(new CloudHttp(CloudHttp.environment(environment())));
        try {
            start(
                    "MINIO_ROOT_USER=root",
                    "MINIO_ROOT_PASSWORD=" + KEY,
                    "MINIO_UPDATE=off",
                    "MINIO_BROWSER=off",
                    "MINIO_IDENTITY_OPENID_CONFIG_URL=http://" + local + "/.well-known/openid-configuration",
                    "MINIO_IDENTITY_OPENID_CLIENT_ID=sts.amazonaws.com",
                    "MINIO_IDENTITY_OPENID_ROLE_POLICY=readwrite",
                    "minio",
                    "server",
                    "--address",
                    minio,
                    temp + "/minio");
            start(
                    "fake-gcs-server",
                    "-scheme=http",
                    "-host=127.0.0.1",
                    "-port=" + googlePort,
                    "-public-host=127.0.0.1:" + googlePort,
                    "-backend=memory",
                    "-log-level=error",
                    "-data=" + temp + "/data");
            start(
                    "AZURITE_ACCOUNTS=team:" + Base64.getEncoder().encodeToString(KEY.getBytes(UTF_8)),
                    "azurite-blob",
                    "--disableTelemetry",
                    "--inMemoryPersistence",
                    "--silent",
                    "--oauth",
                    "basic",
                    "--blobPort",
                    "" + azurePort,
                    "--cert",
                    issued.certificate().toString(),
                    "--key",
                    issued.key().toString());
            fill();
        } catch (Exception | AssertionError e) {
            close();
            throw new AssertionError(Files.readString(temp.resolve("log")), e);
        }
    }

    /** It is below the ports that the kernel assigns, so no other test takes it before its server has started. */
    private static int freePort() throws IOException {
        while (true) {
            try (ServerSocket socket =
                    new ServerSocket(NEXT_PORT.getAndIncrement(), 1, InetAddress.getLoopbackAddress())) {
                return socket.getLocalPort();
            } catch (BindException e) {
                // The next one may be free.
            }
        }
    }

    private <T extends AutoCloseable> T keep(T resource) {
        running.push(resource);
        return resource;
    }

    private Process start(String... command) throws IOException {
        Process process = new ProcessBuilder(Stream.concat(
                                Stream.of(
                                        "env",
                                        "-i",
                                        "PATH=" + System.getenv("PATH"),
                                        "HOME=" + temp,
                                        "AWS_EC2_METADATA_DISABLED=true",
                                        "GCE_METADATA_HOST=" + local),
                                Stream.of(command))
                        .toList())
                .directory(temp.toFile())
                .redirectErrorStream(true)
                .redirectOutput(
                        ProcessBuilder.Redirect.appendTo(temp.resolve("log").toFile()))
                .start();
        running.push(() -> process.destroyForcibly().waitFor());
        return process;
    }

    private void fill() throws IOException, InterruptedException {
        await("MinIO", () -> assumeRole().status() == 200);
        assertThat(start(
                                "rclone",
                                "copy",
                                temp + "/data/models",
                                ":s3:models",
                                "--s3-provider=Minio",
                                "--s3-endpoint=http://" + minio,
                                "--s3-access-key-id=root",
                                "--s3-secret-access-key=" + KEY)
                        .waitFor())
                .isZero();
        await(
                "fake-gcs-server",
                () -> http.sendOnce(
                                        "HEAD",
                                        "http://127.0.0.1:" + googlePort + "/models/llama-hf",
                                        Map.of(),
                                        Optional.empty())
                                .status()
                        == 200);
        await("Azurite", () -> putInAzure("models?restype=container", new byte[0]) == 201);
        for (Map.Entry<String, byte[]> file : FILES.entrySet()) {
            assertThat(putInAzure("models/llama/" + CloudHttp.escape(file.getKey()), file.getValue()))
                    .isEqualTo(201);
        }
        assertThat(putInAzure("models/llama", new byte[0])).isEqualTo(201);
        assertThat(putInAzure("models/llama-hf", new byte[1])).isEqualTo(201);
    }

    private static void await(String server, Await.Condition<IOException> isReady) throws InterruptedException {
        Await.until(server, Duration.ofMinutes(3), () -> {
            try {
                return isReady.holds();
            } catch (IOException e) {
                return false;
            }
        });
    }

    /** Returns the status. A container named {@code open} is public. */
    int putInAzure(String path, byte[] bytes) throws IOException {
        FileLink link = new FileLink("https://" + AZURE + "/" + path, tokens.forAzure(), true);
        Map<String, String> headers = new HashMap<>(link.headers());
        headers.put("x-ms-blob-type", "BlockBlob");
        if (path.startsWith("open?")) {
            headers.put("x-ms-blob-public-access", "container");
        }
        if (path.endsWith("/llama")) {
            headers.put("x-ms-meta-hdi_isfolder", "true");
        }
        return http.sendOnce(
                        "PUT",
                        link.url(),
                        headers,
                        Optional.of(new HttpBody(
                                "application/octet-stream", bytes.length, () -> new ByteArrayInputStream(bytes))))
                .status();
    }

    /** Signs a SAS for the container. */
    String signature(String permissions) {
        String expiry = "2100-01-01T00:00:00Z";
        String signed = permissions + "\n\n" + expiry + "\n/blob/team/models\n\n\n\n2019-12-12\nc\n\n\n\n\n\n";
        byte[] mac = Hashing.hmacSha256(KEY.getBytes(UTF_8))
                .hashString(signed, UTF_8)
                .asBytes();
        return "sv=2019-12-12&sr=c&sp=" + permissions + "&se=" + expiry + "&sig="
                + CloudHttp.escape(Base64.getEncoder().encodeToString(mac));
    }

    private CloudHttp.Reply assumeRole() throws IOException {
        return http.sendOnce(
                "POST",
                "http://" + minio,
                Map.of(),
                Optional.of(HttpBody.form("Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=" + ROLE
                        + "&WebIdentityToken=" + tokens.ofPod("reader", "sts.amazonaws.com"))));
    }

    private void answer(HostileServer.Request request, OutputStream out) throws IOException {
        if (GOOGLE.equals(request.headers().get("host"))) {
            google(request, out);
        } else if (request.target().equals("/v1/credentials")
                && tokens.ofPod("reader", "pods.eks.amazonaws.com")
                        .equals(request.headers().get("authorization"))) {
            XmlElement keys = XmlElement.parse(assumeRole().body(), "AssumeRoleWithWebIdentityResponse")
                    .child("AssumeRoleWithWebIdentityResult")
                    .child("Credentials");
            HostileServer.send(
                    out,
                    200,
                    CloudTokens.json("{'AccessKeyId': '%s', 'SecretAccessKey': '%s', 'Token': '%s', 'Expiration': '%s'}"
                            .formatted(
                                    keys.text("AccessKeyId"),
                                    keys.text("SecretAccessKey"),
                                    keys.text("SessionToken"),
                                    keys.text("Expiration"))));
        } else {
            tokens.answer(request, out);
        }
    }

    /** fake-gcs-server ignores tokens. */
    private void google(HostileServer.Request request, OutputStream out) throws IOException {
        atGoogle.accept(request);
        if (!tokens.isValid(request)) {
            HostileServer.send(out, 401);
            return;
        }
        try (Socket server = new Socket(InetAddress.getLoopbackAddress(), googlePort)) {
            String range = Optional.ofNullable(request.headers().get("range"))
                    .map(value -> "Range: " + value + "\r\n")
                    .orElse("");
            server.getOutputStream()
                    .write((request.method() + " " + request.target() + " HTTP/1.1\r\nHost: 127.0.0.1:" + googlePort
                                    + "\r\nConnection: close\r\n" + range + "\r\n")
                            .getBytes(UTF_8));
            server.getInputStream().transferTo(out);
        }
    }

    /** For a command or a driver, with these further {@code NAME=VALUE}. */
    Map<String, String> environment(String... more) {
        Map<String, String> all = new HashMap<>(Map.of(
                "HTTPS_PROXY",
                proxy,
                "SSL_CERT_FILE",
                certificates.ca().toString(),
                "NO_GCE_CHECK",
                "true",
                "GCE_METADATA_HOST",
                local,
                "HOME",
                temp.toString()));
        Stream.of(more).map(text -> text.split("=", 2)).forEach(pair -> all.put(pair[0], pair[1]));
        return all;
    }

    /** For a daemon's configuration. */
    String tables() {
        return Stream.of(AZURE, GOOGLE)
                        .map(host -> "[[registry]]\nname = '%s'\nproxy = '%s'\nca = '%s'\n"
                                .formatted(host, proxy, certificates.ca()))
                        .collect(Collectors.joining())
                + "[[registry]]\nname = '" + minio + "'\n";
    }

    @Override
    public void close() {
        running.forEach(resource -> assertThatCode(resource::close).doesNotThrowAnyException());
    }
}
