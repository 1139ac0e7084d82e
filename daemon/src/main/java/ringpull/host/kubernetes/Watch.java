package ringpull.host.kubernetes;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Function;
import ringpull.core.files.FileProblem;
import ringpull.core.limits.Periodic;

/**
 * Keeps a copy of a collection of the API: it lists the objects once, and then follows their changes. Like client-go's reflector, it lists
 * them again after any error but overload or a broken connection, because the server may not know the version that it last sent.
 * Thread-safe.
 *
 * @param <T> the part of an object that is kept
 */
final class Watch<T> implements AutoCloseable {
    private static final int GONE = 410;
    private static final int TOO_MANY_REQUESTS = 429;
    private static final int PAGE_ATTEMPTS_MAX = 10;
    private static final int PAGE_OBJECTS = 100;
    private static final int OBJECTS_MAX = 100_000;
    private static final Duration PAUSE_MIN = Duration.ofMillis(500);
    private static final Duration PAUSE_MAX = Duration.ofSeconds(30);

    /** The pauses start again from the shortest after this time without one. */
    private static final Duration PAUSE_RESET = Duration.ofMinutes(2);

    private static final Duration LENGTH = Duration.ofMinutes(5);

    /** A watch that ends sooner, and without an event, has failed. */
    private static final Duration LENGTH_MIN = Duration.ofSeconds(1);

    private final ApiServer api;
    private final String path;
    private final Function<JsonNode, T> reader;
    private final Consumer<Watch<T>> listener;
    private final Periodic thread = Periodic.virtual("kubernetes-watch");
    private volatile Map<String, T> objects = new ConcurrentHashMap<>();
    private volatile Optional<String> failure = Optional.empty();

    /** The resource version to continue from. Empty if the objects must be listed. */
    private volatile String version = "";

    private volatile Duration pause = PAUSE_MIN;
    private volatile long pausedNanos = System.nanoTime();

    /**
     * @param path of the collection, with a query that may be empty
     * @param listener is called after each change and each failure
     */
    Watch(ApiServer api, String path, Function<JsonNode, T> reader, Consumer<Watch<T>> listener) {
        this.api = api;
        this.path = path;
        this.reader = reader;
        this.listener = listener;
    }

    void start() {
        thread.startNow(PAUSE_MIN, this::follow);
    }

    /** The objects by name, as they were last seen. */
    Map<String, T> objects() {
        return objects;
    }

    /** Why the objects may be out of date. */
    Optional<String> failure() {
        return failure;
    }

    static String encode(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8);
    }

    private void follow() throws InterruptedException {
        try {
            if (version.isEmpty()) {
                list();
            }
            String before = version;
            long startNanos = System.nanoTime();
            api.watch(
                    path + "&allowWatchBookmarks=true&resourceVersion=" + encode(version),
                    ApiServer.jittered(LENGTH),
                    () -> report(Optional.empty()),
                    this::apply);
            if (version.equals(before) && System.nanoTime() - startNanos < LENGTH_MIN.toNanos()) {
                version = "";
                backOff();
            }
        } catch (IOException e) {
            int code = e instanceof ApiServer.Refusal refusal ? refusal.code : 0;
            if (e instanceof ApiServer.Unusable || (e instanceof ApiServer.Refusal && code != TOO_MANY_REQUESTS)) {
                version = "";
            }
            if (code != GONE && !thread.isStopped()) {
                report(Optional.of(FileProblem.describe(e)));
            }
            backOff();
        } catch (RuntimeException e) {
            version = ""; // otherwise the server would send the same event again
            backOff();
            throw e;
        }
    }

    private void backOff() throws InterruptedException {
        if (System.nanoTime() - pausedNanos > PAUSE_RESET.toNanos()) {
            pause = PAUSE_MIN;
        }
        thread.pause(ApiServer.jittered(pause));
        pausedNanos = System.nanoTime();
        pause = Duration.ofMillis(Math.min(2 * pause.toMillis(), PAUSE_MAX.toMillis()));
    }

    /** Repeats a page that the server has postponed, because starting the list again would add to its load. */
    private JsonNode nextPage(String query) throws IOException, InterruptedException {
        for (int attempt = 1; ; attempt++) {
            try {
                return api.get(query);
            } catch (ApiServer.Refusal e) {
                if (!e.hasRetryAfter || attempt == PAGE_ATTEMPTS_MAX) {
                    throw e;
                }
            }
        }
    }

    /** Does not ask for the version 0: that answer has no pages, and may be so old that it undoes a cordon. */
    private void list() throws IOException, InterruptedException {
        Map<String, T> all = new ConcurrentHashMap<>();
        JsonNode page;
        String next = "";
        do {
            String query = path + "&limit=" + PAGE_OBJECTS;
            page = next.isEmpty() ? api.get(query) : nextPage(query + "&continue=" + encode(next));
            for (JsonNode object : page.path("items")) {
                put(all, object);
            }
            next = page.at("/metadata/continue").asText();
        } while (!next.isEmpty());
        version = version(page);
        objects = all;
    }

    private void apply(JsonNode event) throws IOException {
        JsonNode object = event.path("object");
        switch (event.path("type").asText()) {
            case "ADDED", "MODIFIED" -> put(objects, object);
            case "DELETED" -> objects.remove(object.at("/metadata/name").asText());
            default -> {} // a bookmark has only a version
        }
        version = version(object);
        listener.accept(this);
    }

    private static String version(JsonNode object) throws IOException {
        String version = object.at("/metadata/resourceVersion").asText();
        if (version.isEmpty()) {
            throw new ApiServer.Unusable("has no resource version");
        }
        return version;
    }

    private void put(Map<String, T> all, JsonNode object) throws IOException {
        if (all.size() >= OBJECTS_MAX) {
            throw new ApiServer.Unusable("lists more than " + OBJECTS_MAX + " objects");
        }
        all.put(object.at("/metadata/name").asText(), reader.apply(object));
    }

    private void report(Optional<String> now) {
        failure = now;
        listener.accept(this);
    }

    @Override
    public void close() {
        thread.close();
    }
}
