package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Splitter;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpsConfigurator;
import java.io.IOException;
import java.net.URI;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.tls.TestCertificates;
import ringpull.demo.LocalServer;
import ringpull.demo.SampleImage;
import ringpull.transport.ReservedPort;

/**
 * A registry with tokens, whose repositories, access rules and faults a test changes. All requests come from one address, so a login names
 * its host, as in {@code user-n1}, and an anonymous client sends {@link #HOST_HEADER}. Any password is right. Thread-safe.
 */
public final class ChangingRegistry implements AutoCloseable {
    public static final String NAME = "changing.test";

    /** The login of a client, which may read private repositories. */
    public static final String USER = "user";

    /** The login of a daemon. It reads only public repositories, but has its own rate limit. */
    public static final String ROBOT = "robot";

    static final String ANONYMOUS = "anonymous";
    static final String HOST_HEADER = "X-Test-Host";

    private static final String INDEX_TYPE = "application/vnd.oci.image.index.v1+json";
    private static final Pattern PATH = Pattern.compile("/v2/(.+)/(manifests|blobs|referrers)/([^/]+)");

    final Set<String> privateRepositories = ConcurrentHashMap.newKeySet();

    /** The manifests that get 412, as {@code REPOSITORY@DIGEST}. */
    final Set<String> blocked = ConcurrentHashMap.newKeySet();

    /** The hosts that get 403. */
    final Set<String> shutOut = ConcurrentHashMap.newKeySet();

    /** The host of the daemons' anonymous requests, which do not name one. */
    volatile String anonymousDaemon = "";

    /** By {@code REPOSITORY@DIGEST}. */
    private final Map<String, KnownBlob> manifests = new ConcurrentHashMap<>();

    private final Map<String, KnownBlob> blobs = new ConcurrentHashMap<>();

    /** By {@code REPOSITORY:TAG}. */
    private final Map<String, String> tags = new ConcurrentHashMap<>();

    private final List<Answer> answers = new CopyOnWriteArrayList<>();
    private final AtomicInteger tokens = new AtomicInteger();
    private final ReservedPort port = new ReservedPort("127.0.0.1");
    private volatile Optional<HttpsConfigurator> tls = Optional.empty();
    private volatile LocalServer server;
    private volatile Fault fault = Fault.NONE;
    private volatile Rule rule = (_, _) -> false;

    /** The limits apply only to manifests, as at Docker Hub. */
    public enum Fault {
        NONE,
        ERROR_500,
        ERROR_503,
        NO_CONNECTION,
        LIMIT_FOR_ANONYMOUS,
        LIMIT_FOR_ALL
    }

    /** Runs before the registry's own answer. */
    public interface Rule {
        /** Returns whether it has answered. */
        boolean answer(HttpExchange exchange, Token token) throws IOException, InterruptedException;
    }

    /**
     * @param login empty if the request has no token
     * @param isOfNode whether a daemon has got the token with its own login, or without one
     */
    public record Token(String login, String host, boolean isOfNode) {}

    /** The response to a daemon's request for content. The digest is empty unless the status is 200. */
    public record Answer(
            String method,
            boolean isManifest,
            String repository,
            String reference,
            Token token,
            int status,
            String digest) {
        /** A check may be a GET, so it looks like the download of a manifest. */
        boolean isCheck() {
            return isManifest;
        }
    }

    /** @param manifests the root first */
    public record Image(List<KnownBlob> manifests, List<KnownBlob> blobs) {
        /** The same number gives the same image. */
        public static Image of(int number, boolean hasIndex) {
            KnownBlob layer = KnownBlob.random(number, number % 3 == 0 ? 300_000 : 3_000);
            String platform = "\"os\":\"linux\",\"architecture\":\"" + SampleImage.hostArchitecture() + "\"";
            KnownBlob config = KnownBlob.blob("{%s,\"rootfs\":{\"type\":\"layers\",\"diff_ids\":[\"%s\"]}}"
                    .formatted(platform, layer.digest())
                    .getBytes(UTF_8));
            KnownBlob manifest =
                    KnownBlob.manifest("{\"schemaVersion\":2,\"mediaType\":\"%s\",\"config\":{%s},\"layers\":[{%s}]}"
                            .formatted(
                                    BlobRegistry.MANIFEST_TYPE,
                                    describe("config.v1+json", config),
                                    describe("layer.v1.tar", layer)));
            KnownBlob index = KnownBlob.manifest(
                    "{\"schemaVersion\":2,\"mediaType\":\"%s\",\"manifests\":[{%s,\"platform\":{%s}}]}"
                            .formatted(INDEX_TYPE, describe("manifest.v1+json", manifest), platform));
            return new Image(hasIndex ? List.of(index, manifest) : List.of(manifest), List.of(config, layer));
        }

        private static String describe(String type, KnownBlob blob) {
            return "\"mediaType\":\"application/vnd.oci.image.%s\",\"digest\":\"%s\",\"size\":%d"
                    .formatted(type, blob.digest(), blob.sizeBytes());
        }

        public String root() {
            return manifests.getFirst().digest().toString();
        }
    }

    public ChangingRegistry() {
        server = listen();
    }

    private LocalServer listen() {
        return LocalServer.start(port.address(), tls, "/", this::answer);
    }

    /** Closes all connections, and uses TLS with this certificate from now on. */
    void present(TestCertificates.Issued certificate) throws IOException {
        server.close();
        tls = Optional.of(new HttpsConfigurator(BlobRegistry.context(certificate)));
        server = listen();
    }

    public URI url() {
        return URI.create((tls.isPresent() ? "https" : "http") + "://127.0.0.1:" + port.number());
    }

    /** The registry's table for a daemon's configuration, with further lines. */
    public String table(String... lines) {
        return GatewayFixture.table(NAME, url(), lines);
    }

    /** The lines that give a daemon the login {@link #ROBOT}. */
    public static String robot(String host) {
        return "username = '" + ROBOT + "-" + host + "'\npassword = 'password'";
    }

    public Image push(String repository, String tag, Image image) {
        image.blobs().forEach(blob -> blobs.put(repository + "@" + blob.digest(), blob));
        image.manifests().forEach(manifest -> manifests.put(repository + "@" + manifest.digest(), manifest));
        tags.put(repository + ":" + tag, image.root());
        return image;
    }

    /** Deletes a tag, or a manifest with its tags. */
    void delete(String repository, String reference) {
        tags.remove(repository + ":" + reference);
        manifests.remove(repository + "@" + reference);
        tags.entrySet()
                .removeIf(tag -> tag.getKey().startsWith(repository + ":")
                        && tag.getValue().equals(reference));
    }

    /** The digest of a tag, or else the reference itself. */
    String digestOf(String repository, String reference) {
        return tags.getOrDefault(repository + ":" + reference, reference);
    }

    Fault fault() {
        return fault;
    }

    public void fail(Fault next) {
        Fault before = fault;
        fault = next;
        if (next == Fault.NO_CONNECTION) {
            server.close();
        } else if (before == Fault.NO_CONNECTION) {
            server = listen();
        }
    }

    public void rule(Rule first) {
        rule = first;
    }

    /** In the order of the responses. */
    public List<Answer> answers() {
        return new ArrayList<>(answers);
    }

    static boolean isFromDaemon(HttpExchange exchange) {
        return header(exchange, "User-Agent").toLowerCase(Locale.ROOT).contains("ringpull");
    }

    private static String header(HttpExchange exchange, String name) {
        return Objects.toString(exchange.getRequestHeaders().getFirst(name), "");
    }

    private void answer(HttpExchange exchange) throws IOException, InterruptedException {
        String presented = header(exchange, "Authorization");
        List<String> parts = Splitter.on('.').splitToList(presented.replaceFirst("^Bearer ", ""));
        Token token = parts.size() == 4
                ? new Token(
                        parts.get(0),
                        parts.get(1).isEmpty() ? anonymousDaemon : parts.get(1),
                        Boolean.parseBoolean(parts.get(2)))
                : new Token("", "", false);
        if (rule.answer(exchange, token)) {
            return;
        }
        String path = exchange.getRequestURI().getPath();
        Matcher content = PATH.matcher(path);
        Fault now = fault;
        if (now == Fault.ERROR_500 || now == Fault.ERROR_503) {
            refuse(exchange, now == Fault.ERROR_500 ? 500 : 503, "UNAVAILABLE", "try again later");
        } else if (path.equals("/token")) {
            issueToken(exchange, presented);
        } else if (token.login().isEmpty()) {
            refuse(exchange, 401, "UNAUTHORIZED", "a token is required");
        } else if (!content.matches() || content.group(2).equals("referrers")) {
            LocalServer.send(exchange, path.equals("/v2/") ? 200 : 404, "404 page not found\n");
        } else {
            serve(exchange, token, content.group(1), content.group(2).equals("manifests"), content.group(3));
        }
    }

    private void issueToken(HttpExchange exchange, String presented) throws IOException {
        if (!exchange.getRequestMethod().equals("GET")) {
            LocalServer.send(exchange, 404, "");
            return;
        }
        List<String> who = presented.startsWith("Basic ")
                ? Splitter.onPattern("[-:]")
                        .splitToList(new String(Base64.getDecoder().decode(presented.substring(6)), UTF_8))
                : List.of(ANONYMOUS, header(exchange, HOST_HEADER));
        boolean isOfNode = isFromDaemon(exchange) && !who.getFirst().equals(USER);
        LocalServer.send(
                exchange,
                200,
                "{\"token\":\"%s.%s.%s.%d\"}".formatted(who.get(0), who.get(1), isOfNode, tokens.incrementAndGet()));
    }

    /** The status of a request with a token, unless the whole registry is down. */
    int status(Token token, String repository, boolean isManifest, String reference) {
        String place = repository + "@" + digestOf(repository, reference);
        boolean isLimited = fault == Fault.LIMIT_FOR_ALL
                || (fault == Fault.LIMIT_FOR_ANONYMOUS && token.login().equals(ANONYMOUS));
        if (shutOut.contains(token.host())) {
            return 403;
        } else if (isManifest && isLimited) {
            return 429;
        } else if (privateRepositories.contains(repository) && !token.login().equals(USER)) {
            return 401;
        } else if (!(isManifest ? manifests : blobs).containsKey(place)) {
            return 404;
        }
        return blocked.contains(place) ? 412 : 200;
    }

    private void serve(HttpExchange exchange, Token token, String repository, boolean isManifest, String reference)
            throws IOException {
        int status = status(token, repository, isManifest, reference);
        String digest = digestOf(repository, reference);
        KnownBlob blob = (isManifest ? manifests : blobs).get(repository + "@" + digest);
        if (isFromDaemon(exchange)) {
            answers.add(new Answer(
                    exchange.getRequestMethod(),
                    isManifest,
                    repository,
                    reference,
                    token,
                    status,
                    status == 200 ? digest : ""));
        }
        if (status != 200 || blob == null) {
            String code = switch (status) {
                case 401 -> "UNAUTHORIZED";
                case 403, 412 -> "DENIED";
                case 429 -> "TOOMANYREQUESTS";
                default -> isManifest ? "MANIFEST_UNKNOWN" : "BLOB_UNKNOWN";
            };
            refuse(exchange, status == 200 ? 404 : status, code, code.toLowerCase(Locale.ROOT));
            return;
        }
        String type = !isManifest
                ? "application/octet-stream"
                : new String(blob.bytes(), UTF_8).contains(INDEX_TYPE) ? INDEX_TYPE : BlobRegistry.MANIFEST_TYPE;
        exchange.getResponseHeaders().set("Content-Type", type);
        exchange.getResponseHeaders().set("Docker-Content-Digest", digest);
        var part = LocalServer.beginDownload(exchange, LocalServer.range(exchange), blob.sizeBytes());
        if (part.length() > 0) {
            exchange.getResponseBody().write(blob.bytes(), (int) part.offset(), (int) part.length());
        }
    }

    /** Sends an error of the distribution specification. */
    public void refuse(HttpExchange exchange, int status, String code, String message) throws IOException {
        if (status == 401) {
            exchange.getResponseHeaders()
                    .set("WWW-Authenticate", "Bearer realm=\"" + url() + "/token\",service=\"" + NAME + "\"");
        }
        exchange.getResponseHeaders().set("Content-Type", "application/json");
        LocalServer.send(
                exchange, status, "{\"errors\":[{\"code\":\"%s\",\"message\":\"%s\"}]}".formatted(code, message));
    }

    @Override
    public void close() {
        server.close();
        port.close();
    }
}
