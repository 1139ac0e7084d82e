package ringpull.host.kubernetes;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpsConfigurator;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import ringpull.core.files.WholeFile;
import ringpull.core.tls.TestCertificates;
import ringpull.demo.LocalServer;
import ringpull.inprocess.BlobRegistry;

/** Lists, watches and patches Nodes and Pods over TLS on loopback. {@code packaging/test-cluster} uses a real API server. */
public final class TestApiServer implements AutoCloseable {
    private static final ObjectMapper JSON = new ObjectMapper();

    private final Path account;
    private final LocalServer server;

    /** By kind and name, as in {@code nodes/a}. This and the following fields are guarded by the monitor. */
    private final Map<String, ObjectNode> objects = new TreeMap<>();

    /** A change's resource version is its position, counted from 1. */
    private final List<Change> changes = new ArrayList<>();

    private final List<String> requests = new ArrayList<>();
    private final List<JsonNode> events = new ArrayList<>();
    private final Map<String, Integer> refusals = new HashMap<>();
    private String token = "";
    private int oldestVersion;
    private Runnable beforePatch = () -> {};

    private record Change(String key, String type, JsonNode object) {}

    public TestApiServer(Path directory) throws IOException {
        account = Files.createDirectories(directory);
        TestCertificates certificates = TestCertificates.in(directory);
        Files.copy(certificates.ca(), account.resolve("ca.crt"));
        rotateToken("first");
        HttpsConfigurator tls = new HttpsConfigurator(BlobRegistry.context(certificates.issue("api", "127.0.0.1")));
        server = LocalServer.start(LocalServer.LOOPBACK, Optional.of(tls), "/", this::answer);
    }

    /** The variables of a Pod on that node. */
    public Map<String, String> environment(String node) {
        return Map.of(
                "KUBERNETES_SERVICE_HOST",
                "127.0.0.1",
                "KUBERNETES_SERVICE_PORT",
                String.valueOf(server.address().getPort()),
                "RINGPULL_KUBERNETES_ACCOUNT",
                account.toString(),
                CordonWatch.VARIABLE,
                node);
    }

    /** Gives the clients a new token, and ends the watches that used the old one. */
    public synchronized void rotateToken(String next) throws IOException {
        WholeFile.write(account.resolve("token"), next, _ -> {});
        accept(next);
    }

    /** Refuses all other tokens from now on. */
    public synchronized void accept(String only) {
        token = only;
        notifyAll();
    }

    /** Creates a node, or replaces its taints. */
    public void taint(String node, String... keys) {
        change("nodes/" + node, object -> {
            ArrayNode taints = object.withObject("/spec").putArray("taints");
            List.of(keys).forEach(key -> taints.addObject().put("key", key).put("effect", "NoSchedule"));
        });
    }

    void label(String node, String key, String value) {
        change("nodes/" + node, object -> object.withObject("/metadata/labels").put(key, value));
    }

    public void cordon(String node, boolean isCordoned) {
        change("nodes/" + node, object -> object.withObject("/spec").put("unschedulable", isCordoned));
    }

    /** @param path such as nodes/NAME */
    void created(String path, String time) {
        change(path, object -> object.withObject("/metadata").put("creationTimestamp", time));
    }

    void pod(String node, boolean isReady) {
        change("pods/on-" + node, object -> {
            object.withObject("/spec").put("nodeName", node);
            ArrayNode conditions = object.withObject("/status").putArray("conditions");
            conditions.addObject().put("type", "PodScheduled").put("status", "True");
            conditions.addObject().put("type", "Ready").put("status", isReady ? "True" : "False");
        });
    }

    void runtime(String node, String version) {
        change(
                "nodes/" + node,
                object -> object.withObject("/status/nodeInfo").put("containerRuntimeVersion", version));
    }

    /** Ends the init container "check" of the node's Pod with this message. */
    void checked(String node, String message) {
        change(
                "pods/on-" + node,
                object -> object.withObject("/status")
                        .putArray("initContainerStatuses")
                        .addObject()
                        .put("name", "check")
                        .withObject("/state/terminated")
                        .put("message", message));
    }

    void daemonSet(String name, int observedGeneration, int ready, int desired) {
        change("daemonsets/" + name, object -> {
            object.withObject("/metadata").put("generation", 1);
            object.withObject("/status")
                    .put("observedGeneration", observedGeneration)
                    .put("numberReady", ready)
                    .put("desiredNumberScheduled", desired);
        });
    }

    public synchronized void delete(String node) {
        record("nodes/" + node, "DELETED", Objects.requireNonNull(objects.remove("nodes/" + node)));
    }

    /** Makes changes that no watch reports, so that the clients must list again. */
    synchronized void compact(Runnable unseen) {
        unseen.run();
        oldestVersion = changes.size();
    }

    /** Runs once, between the arrival of the next patch and its application. */
    synchronized void beforePatch(Runnable action) {
        beforePatch = action;
    }

    /** Refuses the next request whose method or address has this text. A 429 has a Retry-After of one second. */
    synchronized void refuseOnce(String text, int status) {
        refusals.put(text, status);
    }

    synchronized List<JsonNode> events() {
        return List.copyOf(events);
    }

    synchronized List<String> taints(String node) {
        return Objects.requireNonNull(objects.get("nodes/" + node))
                .at("/spec/taints")
                .findValuesAsText("key");
    }

    /** @param verb list, watch or patch */
    public synchronized long requests(String verb) {
        return requests.stream().filter(verb::equals).count();
    }

    private synchronized void change(String key, Consumer<ObjectNode> change) {
        String type = objects.containsKey(key) ? "MODIFIED" : "ADDED";
        ObjectNode object = objects.computeIfAbsent(key, _ -> JSON.createObjectNode());
        object.withObject("/metadata")
                .put("name", key.substring(key.indexOf('/') + 1))
                .put("uid", key);
        change.accept(object);
        record(key, type, object);
    }

    private synchronized void record(String key, String type, ObjectNode object) {
        object.withObject("/metadata").put("resourceVersion", String.valueOf(changes.size() + 1));
        changes.add(new Change(key, type, object.deepCopy()));
        notifyAll();
    }

    private synchronized void answer(HttpExchange exchange) throws IOException, InterruptedException {
        Map<String, String> query = new HashMap<>();
        for (String pair : Objects.requireNonNullElse(exchange.getRequestURI().getQuery(), "")
                .split("&", -1)) {
            String[] parts = pair.split("=", 2);
            query.put(parts[0], parts[parts.length - 1]);
        }
        String path = exchange.getRequestURI().getPath().replaceFirst("/(api|apis/apps)/v1/(namespaces/[^/]+/)?", "");
        String selected = path + "/" + query.getOrDefault("fieldSelector", ".*").replace("metadata.name=", "");
        String line = exchange.getRequestMethod() + " " + exchange.getRequestURI();
        int refusal = refusals.keySet().stream()
                .filter(line::contains)
                .findAny()
                .map(refusals::remove)
                .orElse(0);
        if (refusal != 0) {
            if (refusal == 429) {
                exchange.getResponseHeaders().set("Retry-After", "1");
            }
            send(exchange, refusal, JSON.createObjectNode().put("message", "refused by the test"));
        } else if (!("Bearer " + token).equals(exchange.getRequestHeaders().getFirst("Authorization"))) {
            send(exchange, 401, JSON.createObjectNode().put("message", "Unauthorized"));
        } else if (exchange.getRequestMethod().equals("PATCH")) {
            patch(exchange, path);
        } else if (path.equals("events")) {
            events.add(JSON.readTree(exchange.getRequestBody()));
            send(exchange, 201, events.getLast());
        } else if (query.containsKey("watch")) {
            watch(exchange, selected, Integer.parseInt(query.getOrDefault("resourceVersion", "")));
        } else {
            list(exchange, selected, query);
        }
    }

    /** Every page has the version of the first. */
    private void list(HttpExchange exchange, String selected, Map<String, String> query) throws IOException {
        requests.add("list");
        String[] from = query.getOrDefault("continue", changes.size() + ":").split(":", 2);
        List<String> keys = objects.keySet().stream()
                .filter(key -> key.matches(selected) && key.compareTo(from[1]) > 0)
                .toList();
        int limit = Integer.parseInt(query.getOrDefault("limit", ""));
        ObjectNode page = JSON.createObjectNode();
        page.withObject("/metadata")
                .put("resourceVersion", from[0])
                .put("continue", keys.size() > limit ? from[0] + ":" + keys.get(limit - 1) : "");
        keys.stream().limit(limit).map(objects::get).forEach(page.putArray("items")::add);
        send(exchange, 200, page);
    }

    private synchronized void watch(HttpExchange exchange, String selected, int from)
            throws IOException, InterruptedException {
        requests.add("watch");
        exchange.sendResponseHeaders(200, 0);
        String used = token;
        int version = from;
        while (used.equals(token)) {
            if (version < oldestVersion) {
                event(exchange, "ERROR", JSON.createObjectNode().put("code", 410));
                return;
            }
            if (version == changes.size()) {
                exchange.getResponseBody().flush();
                wait();
            } else {
                Change change = changes.get(version++);
                if (change.key.matches(selected)) {
                    event(exchange, change.type, change.object);
                }
            }
        }
    }

    private static void event(HttpExchange exchange, String type, JsonNode object) throws IOException {
        ObjectNode event = JSON.createObjectNode().put("type", type).set("object", object);
        exchange.getResponseBody().write((event + "\n").getBytes(UTF_8));
    }

    private void patch(HttpExchange exchange, String key) throws IOException {
        requests.add("patch");
        beforePatch.run();
        beforePatch = () -> {};
        ObjectNode object = Objects.requireNonNull(objects.get(key));
        for (JsonNode operation : JSON.readTree(exchange.getRequestBody())) {
            String path = operation.path("path").asText();
            if (operation.path("op").asText().equals("remove")) {
                object.withArray("/spec/taints").remove(Integer.parseInt(path.replace("/spec/taints/", "")));
            } else if (!object.at(path).equals(operation.path("value"))) {
                send(exchange, 422, JSON.createObjectNode().put("message", "a test has failed"));
                return;
            }
        }
        record(key, "MODIFIED", object);
        send(exchange, 200, object);
    }

    private static void send(HttpExchange exchange, int status, JsonNode body) throws IOException {
        LocalServer.send(exchange, status, JSON.writeValueAsBytes(body));
    }

    @Override
    public void close() {
        server.close();
    }
}
