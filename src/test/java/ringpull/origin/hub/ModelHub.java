package ringpull.origin.hub;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.common.collect.MapMaker;
import com.sun.net.httpserver.Filter;
import com.sun.net.httpserver.HttpContext;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsExchange;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.demo.LocalServer;
import ringpull.transport.ReservedPort;

/**
 * A model hub on loopback with one model, which is a dataset too, as huggingface.co answers: large files lead to a storage on another port, and every
 * answer also offers the client a way that goes past mirrors.
 */
public final class ModelHub implements AutoCloseable {
    public static final String MODEL = "team/Model-7B";
    public static final String COMMIT = "0123456789abcdef0123456789abcdef01234567";

    /** What the model was called once: leads to its name, as on huggingface.co. */
    public static final String OLD_NAME = "team/Model-6B";

    /** What a client may present where {@link #gate} was called. */
    public static final String TOKEN = "Bearer hf_good";

    /** Files from here on lie in the storage. */
    static final int LARGE_BYTES = 100_000;

    /** By the array's identity. Hashing a large file for each request would make the hub seem unresponsive. */
    private static final Map<byte[], String> HASHES = new MapMaker().weakKeys().makeMap();

    private final List<ReservedPort> ports = new ArrayList<>();
    private final List<HttpContext> contexts = new ArrayList<>();
    private final String model;
    private final LocalServer hub;
    private final LocalServer storage;
    private final Optional<SSLContext> tls;

    /** The server with TLS for each one without. */
    private final Map<LocalServer, LocalServer> twins;

    private final Map<String, byte[]> files = new ConcurrentSkipListMap<>();

    /** The files of the commits before the current one. */
    private final Map<String, Map<String, byte[]>> history = new ConcurrentHashMap<>();

    private final AtomicInteger refusals = new AtomicInteger();
    private volatile int pauseSeconds;
    private final List<String> requests = new CopyOnWriteArrayList<>();
    private final AtomicLong storageBytes = new AtomicLong();
    private volatile int storageRefusal;
    private volatile String commit = COMMIT;
    private volatile boolean gated;
    private volatile int refusal;
    private volatile boolean cut;
    private volatile boolean isSilent;
    private volatile int wrongByte = -1;
    private final AtomicInteger wrongAnswers = new AtomicInteger();
    private volatile boolean listsArePublic;
    private volatile boolean lenient;
    private volatile boolean redirectsSmallFiles;
    private volatile Rule rule = _ -> false;
    private final AtomicInteger signature = new AtomicInteger();

    /** Runs before the hub's own answer. */
    public interface Rule {
        /** Returns whether it has answered. */
        boolean answer(HttpExchange exchange) throws IOException;
    }

    public ModelHub() throws IOException {
        this("127.0.0.1");
    }

    ModelHub(String address) throws IOException {
        this(address, Optional.empty());
    }

    /** @param tls if present, the hub and its storage are also served over TLS, at {@link #tlsUrl} */
    public ModelHub(String address, Optional<SSLContext> tls) throws IOException {
        this.tls = tls;
        twins = new ConcurrentHashMap<>();
        model = MODEL;
        hub = serve(address, this::answer);
        storage = serve(address, this::store);
    }

    /** A further model at the address of another hub, with a storage of its own. Closing either stops that address. */
    public ModelHub(ModelHub other, String model) throws IOException {
        this.model = model;
        tls = other.tls;
        twins = other.twins;
        hub = other.hub;
        storage = serve(hub.address().getHostString(), this::store);
        Stream.of("/", "/datasets/", "/api/models/", "/api/datasets/")
                .forEach(prefix -> route(prefix + model, this::answer));
    }

    private LocalServer serve(String address, LocalServer.Handler handler) {
        LocalServer server = listen(address, Optional.empty(), handler);
        if (tls.isPresent()) {
            twins.put(server, listen(address, tls, handler));
        }
        return server;
    }

    private LocalServer listen(String address, Optional<SSLContext> secure, LocalServer.Handler handler) {
        ports.add(new ReservedPort(address));
        LocalServer server =
                LocalServer.start(ports.getLast().address(), secure.map(HttpsConfigurator::new), "/", handler);
        contexts.add(server.context());
        return server;
    }

    private Stream<LocalServer> withTwin(LocalServer server) {
        return Stream.concat(Stream.of(server), Stream.ofNullable(twins.get(server)));
    }

    public URI tlsUrl() {
        return Objects.requireNonNull(twins.get(hub)).url();
    }

    public URI url() {
        return hub.url();
    }

    public ModelHub with(String path, byte[] file) {
        files.put(path, file);
        return this;
    }

    /** Lets a test answer the paths that begin with a prefix. */
    public void route(String prefix, LocalServer.Handler handler) {
        withTwin(hub).forEach(server -> contexts.add(server.route(prefix, handler)));
    }

    /** Puts a filter in front of the model, its storage and its current routes. */
    public void filter(Filter filter) {
        contexts.forEach(context -> context.getFilters().add(filter));
    }

    /** The signed URL of a large file. */
    public String storageUrl(String name) {
        return storageUrl(storage, commit, name);
    }

    private String storageUrl(LocalServer server, String revision, String name) {
        return server.url() + "/" + revision + "/" + name + "?signature=secret" + signature;
    }

    public Map<String, byte[]> files() {
        return files;
    }

    /** From now on only those read it who have the token. */
    public void gate() {
        gated = true;
    }

    /** Like {@link #gate}, but everybody gets the metadata, and lists with masked hashes. */
    public void gateFiles() {
        gated = true;
        listsArePublic = true;
    }

    /** Serves files under other spellings of their paths too, as a hub or a proxy in front of it may. */
    public void normalizePaths() {
        lenient = true;
    }

    /** Redirects small files to {@code /api/resolve-cache/}, as huggingface.co does in a public repository. */
    public void redirectSmallFiles() {
        redirectsSmallFiles = true;
        lenient = true;
    }

    private static String normalized(String path) {
        return Path.of(path)
                .normalize()
                .toString()
                .replaceFirst("(?i)" + MODEL, MODEL)
                .replace(MODEL + "/raw/", MODEL + "/resolve/")
                .replace("/api/resolve-cache/models/" + MODEL, "/" + MODEL + "/resolve");
    }

    public void rule(Rule first) {
        rule = first;
    }

    /** From now on the storage refuses the URLs that were signed so far. */
    public void expireUrls() {
        signature.incrementAndGet();
    }

    /** From now on it says only this, and wants to be left alone for a while. */
    public void refuse(int status) {
        refuse(status, Integer.MAX_VALUE, 30);
    }

    /** The same for so many requests. */
    public void refuse(int status, int times, int seconds) {
        refusal = status;
        pauseSeconds = seconds;
        refusals.set(times);
    }

    /** There is a new commit, which has this file in place of another. */
    public void commit(String name, String path, byte[] file) {
        files.put(path, file);
        commit = name;
    }

    /** Like {@link #commit}, but the earlier commit and its URLs in the storage keep their files. */
    public void push(String name, String path, byte[] file) {
        history.put(commit, Map.copyOf(files));
        commit(name, path, file);
    }

    /** The storage answers with this status from now on, or normally again after 0. */
    public void throttleStorage(int status) {
        storageRefusal = status;
    }

    /** The storage breaks off its next answer in the middle. */
    public void cutNext() {
        cut = true;
    }

    /** The storage sends the byte at this offset wrong, in so many answers. */
    public void corrupt(int offset, int times) {
        wrongAnswers.set(times);
        wrongByte = offset;
    }

    /** From now on the storage accepts requests, and never answers. */
    public void silenceStorage() {
        isSilent = true;
    }

    /** Method and path of what the hub itself was asked. */
    public List<String> requests() {
        return requests;
    }

    public long count(String beginning) {
        return requests.stream()
                .filter(request -> request.startsWith(beginning))
                .count();
    }

    public long storageBytes() {
        return storageBytes.get();
    }

    private void answer(HttpExchange exchange) throws IOException {
        String requested = exchange.getRequestURI().getPath();
        requests.add(exchange.getRequestMethod() + " " + requested);
        String path = lenient ? normalized(requested) : requested;
        byte[] body = exchange.getRequestBody().readAllBytes();
        Matcher api = Pattern.compile("/api/(?:models|datasets|kernels)/" + model + "(.*)")
                .matcher(path);
        if (rule.answer(exchange)) {
            return;
        }
        boolean mayRead = !gated || TOKEN.equals(exchange.getRequestHeaders().getFirst("Authorization"));
        if (path.contains("/team/") && refusals.getAndDecrement() > 0) {
            if (refusal == 429) {
                exchange.getResponseHeaders().set("RateLimit", "\"api\";r=0;t=" + pauseSeconds);
            } else {
                exchange.getResponseHeaders().set("Retry-After", String.valueOf(pauseSeconds));
            }
            exchange.sendResponseHeaders(refusal, -1);
        } else if (path.contains(OLD_NAME)) {
            exchange.getResponseHeaders()
                    .set("Location", exchange.getRequestURI().toString().replace(OLD_NAME, MODEL));
            exchange.sendResponseHeaders(307, -1);
        } else if (!mayRead && !(listsArePublic && api.matches())) {
            error(exchange, 401, "GatedRepo", "Access to this model is restricted");
        } else if (path.equals("/api/whoami-v2")) {
            LocalServer.send(exchange, 200, "{\"name\":\"team\"}");
        } else if (api.matches()) {
            api(exchange, api.group(1), new String(body, StandardCharsets.UTF_8), !mayRead);
        } else {
            Matcher file = Pattern.compile("(?:/datasets|/kernels)?/" + model + "/resolve/([^/]+)/(.+)")
                    .matcher(path);
            if (file.matches() && List.of("main", commit).contains(file.group(1))) {
                file(exchange, commit, file.group(2));
            } else if (file.matches() && history.containsKey(file.group(1))) {
                file(exchange, file.group(1), file.group(2));
            } else {
                error(exchange, 401, "RepoNotFound", "Repository not found");
            }
        }
    }

    private static void error(HttpExchange exchange, int status, String code, String message) throws IOException {
        exchange.getResponseHeaders().set("X-Error-Code", code);
        exchange.getResponseHeaders().set("X-Error-Message", message);
        LocalServer.send(exchange, status, "{\"error\":\"" + message + "\"}");
    }

    private void api(HttpExchange exchange, String question, String body, boolean masked) throws IOException {
        exchange.getResponseHeaders().set("Content-Type", "application/json; charset=utf-8");
        String named =
                history.keySet().stream().filter(question::contains).findAny().orElse(commit);
        Optional<Object> answer = new ModelHubApi(url(), model, named, history.getOrDefault(named, files), masked)
                .answer(exchange, question, body);
        if (answer.isPresent()) {
            LocalServer.send(exchange, 200, new ObjectMapper().writeValueAsBytes(answer.get()));
        } else {
            error(exchange, 404, "EntryNotFound", "Entry not found");
        }
    }

    private void file(HttpExchange exchange, String revision, String name) throws IOException {
        exchange.getResponseHeaders().set("X-Repo-Commit", revision);
        byte[] file = history.getOrDefault(revision, files).get(name);
        if (file == null) {
            error(exchange, 404, "EntryNotFound", "Entry not found");
            return;
        }
        boolean isCached = exchange.getRequestURI().getPath().startsWith("/api/resolve-cache/");
        if (file.length < LARGE_BYTES && redirectsSmallFiles && !isCached) {
            exchange.getResponseHeaders().set("X-Linked-Etag", "\"" + gitName(file) + "\"");
            exchange.getResponseHeaders()
                    .set("Location", "/api/resolve-cache/models/" + model + "/" + revision + "/" + name);
            exchange.sendResponseHeaders(307, -1);
            return;
        }
        if (file.length < LARGE_BYTES) {
            exchange.getResponseHeaders().set("ETag", "\"" + gitName(file) + "\"");
            // Rust's hf-hub learns the size in this way.
            if (file.length > 0
                    && "bytes=0-0".equals(exchange.getRequestHeaders().getFirst("Range"))) {
                exchange.getResponseHeaders().set("Content-Range", "bytes 0-0/" + file.length);
                LocalServer.send(exchange, 206, new byte[] {file[0]});
            } else {
                LocalServer.send(exchange, 200, file);
            }
            return;
        }
        String digest = sha256(file);
        exchange.getResponseHeaders().set("X-Linked-Etag", "\"" + digest + "\"");
        exchange.getResponseHeaders().set("X-Linked-Size", String.valueOf(file.length));
        exchange.getResponseHeaders().set("X-Xet-Hash", xetHash(file));
        exchange.getResponseHeaders().set("Link", "<" + url() + "/xet>; rel=\"xet-auth\"");
        LocalServer server = exchange instanceof HttpsExchange ? twins.getOrDefault(storage, storage) : storage;
        exchange.getResponseHeaders().set("Location", storageUrl(server, revision, name));
        exchange.sendResponseHeaders(302, -1);
    }

    private void store(HttpExchange exchange) throws IOException, InterruptedException {
        if (isSilent) {
            new CountDownLatch(1).await(); // until the hub is closed
        }
        if (storageRefusal != 0) {
            exchange.sendResponseHeaders(storageRefusal, -1);
            return;
        }
        if (!exchange.getRequestURI().getQuery().equals("signature=secret" + signature)) {
            exchange.sendResponseHeaders(403, -1);
            return;
        }
        String[] revisionAndName =
                exchange.getRequestURI().getPath().substring(1).split("/", 2);
        byte[] file = Objects.requireNonNull(
                history.getOrDefault(revisionAndName[0], files).get(revisionAndName[1]));
        exchange.getResponseHeaders().set("Accept-Ranges", "bytes");
        if (exchange.getRequestMethod().equals("HEAD")) {
            LocalServer.send(exchange, 200, file);
            return;
        }
        ByteRange part = LocalServer.beginDownload(exchange, LocalServer.range(exchange), file.length);
        int from = (int) part.offset();
        int end = (int) part.end();
        if (cut) {
            cut = false;
            end = (from + end) / 2;
        }
        int wrong = wrongByte;
        if (wrong >= from && wrong < end && wrongAnswers.getAndDecrement() > 0) {
            file = file.clone();
            file[wrong]++;
        }
        // Counted before the last byte, so that a client that has the file sees the count.
        int last = Math.max(from, end - 1);
        exchange.getResponseBody().write(file, from, last - from);
        storageBytes.addAndGet(end - from);
        exchange.getResponseBody().write(file, last, end - last);
    }

    static String sha256(byte[] file) {
        return HASHES.computeIfAbsent(file, bytes -> Digest.of(bytes).hex());
    }

    /** Like the real one, it has 64 digits and is not the SHA-256. */
    public static String xetHash(byte[] file) {
        return new StringBuilder(sha256(file)).reverse().toString();
    }

    /** As git names a file. */
    public static String gitName(byte[] file) {
        try {
            MessageDigest hash = MessageDigest.getInstance("SHA-1");
            hash.update(("blob " + file.length + "\0").getBytes(StandardCharsets.US_ASCII));
            return HexFormat.of().formatHex(hash.digest(file));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Closes all connections, and refuses new ones. */
    public void stop() {
        Stream.of(hub, storage).flatMap(this::withTwin).forEach(LocalServer::close);
    }

    @Override
    public void close() {
        stop();
        ports.forEach(ReservedPort::close);
    }
}
