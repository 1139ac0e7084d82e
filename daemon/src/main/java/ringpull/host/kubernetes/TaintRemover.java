package ringpull.host.kubernetes;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.BinaryOperator;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.files.FileProblem;
import ringpull.core.limits.FoldedLog;

/** Removes the startup taint from each node whose Ringpull Pod is ready, or after a timeout. Several may run at once. */
public final class TaintRemover {
    private static final Logger log = LoggerFactory.getLogger(TaintRemover.class);
    private static final FoldedLog failures = FoldedLog.of(TaintRemover.class);
    private static final Duration TICK = Duration.ofSeconds(1);
    private static final Duration RETRY = Duration.ofSeconds(5);
    private static final int RETRY_DOUBLINGS_MAX = 5;

    /** That is about every half hour. Kubernetes deletes an Event after an hour. */
    private static final int REFUSALS_PER_EVENT = 12;

    /** A patch that has lost a race gets one of these. An admission policy also answers 422, but does so again. */
    private static final Set<Integer> RACES = Set.of(404, 409, 422);

    /** Kubernetes has deleted the Pods of an earlier node with the same name by then. */
    private static final Duration STALE_POD_MAX = Duration.ofMinutes(2);

    private final ApiServer api;
    private final Settings settings;
    private final Semaphore changes = new Semaphore(0);

    /** When each tainted node was first seen, by UID, in {@link System#nanoTime}. */
    private final Map<String, Long> firstSeen = new HashMap<>();

    private final Map<Node, Attempts> attempts = new HashMap<>();

    /**
     * @param key of the taint
     * @param selector the labels of Ringpull's Pods
     * @param timeout empty: the taint stays until the Pod is ready
     */
    public record Settings(String key, String namespace, String selector, Optional<Duration> timeout) {}

    /** @param position of the taint among the node's taints; negative if it has none */
    private record Node(String name, String uid, String created, int position) {}

    private record Pod(String node, String created, boolean isReady) {}

    /** The attempts at a taint, while it keeps its position. */
    private static final class Attempts {
        int failures;
        int refusals;
        long dueNanos = System.nanoTime();
    }

    public TaintRemover(ApiServer api, Settings settings) {
        this.api = api;
        this.settings = settings;
    }

    /** Runs until the thread is interrupted. */
    public void run() throws InterruptedException {
        String podPath = "/api/v1/namespaces/" + Watch.encode(settings.namespace) + "/pods?labelSelector="
                + Watch.encode(settings.selector);
        try (Watch<Node> nodes = new Watch<>(api, "/api/v1/nodes?", this::node, seen -> changed("nodes", seen));
                Watch<Pod> pods = new Watch<>(api, podPath, TaintRemover::pod, seen -> changed("Pods", seen))) {
            nodes.start();
            pods.start();
            log.info(
                    "removing the taint {} from nodes whose Pod is ready{}",
                    settings.key,
                    settings.timeout
                            .map(time -> ", or after " + time.toSeconds() + " s")
                            .orElse(""));
            while (true) {
                var _ = changes.tryAcquire(TICK.toMillis(), TimeUnit.MILLISECONDS);
                changes.drainPermits();
                check(nodes, pods);
            }
        }
    }

    private void changed(String kind, Watch<?> watch) {
        watch.failure().ifPresent(why -> failures.warn("cannot watch {}, retrying: {}", kind, why));
        changes.release();
    }

    private Node node(JsonNode node) {
        JsonNode metadata = node.path("metadata");
        return new Node(
                metadata.path("name").asText(),
                metadata.path("uid").asText(),
                metadata.path("creationTimestamp").asText(),
                node.at("/spec/taints")
                        .valueStream()
                        .map(taint -> taint.path("key").asText())
                        .toList()
                        .indexOf(settings.key));
    }

    private static Pod pod(JsonNode pod) {
        boolean isReady = pod.at("/status/conditions")
                .valueStream()
                .anyMatch(condition -> condition.path("type").asText().equals("Ready")
                        && condition.path("status").asText().equals("True"));
        return new Pod(
                pod.at("/spec/nodeName").asText(),
                pod.at("/metadata/creationTimestamp").asText(),
                isReady && !pod.path("metadata").hasNonNull("deletionTimestamp"));
    }

    private void check(Watch<Node> nodes, Watch<Pod> pods) throws InterruptedException {
        Map<String, Node> tainted = new HashMap<>();
        nodes.objects().values().stream()
                .filter(node -> node.position >= 0)
                .forEach(node -> tainted.put(node.uid, node));
        firstSeen.keySet().retainAll(tainted.keySet());
        attempts.keySet().removeIf(node -> !node.equals(tainted.get(node.uid)));
        if (tainted.isEmpty()) {
            return;
        }
        // The times are in UTC and have one format, so they sort as text.
        Map<String, String> ready = pods.objects().values().stream()
                .filter(pod -> pod.isReady && pods.failure().isEmpty())
                .collect(Collectors.toMap(Pod::node, Pod::created, BinaryOperator.maxBy(String::compareTo)));
        long nowNanos = System.nanoTime();
        for (Node node : tainted.values()) {
            Duration waited = Duration.ofNanos(nowNanos - firstSeen.computeIfAbsent(node.uid, _ -> nowNanos));
            String podCreated = ready.get(node.name);
            boolean isReady = podCreated != null
                    && (podCreated.compareTo(node.created) >= 0 || waited.compareTo(STALE_POD_MAX) >= 0);
            boolean isLate =
                    settings.timeout.filter(time -> waited.compareTo(time) >= 0).isPresent();
            Attempts tried = attempts.computeIfAbsent(node, _ -> new Attempts());
            // Another replica may have removed the taint during this loop.
            if ((isReady || isLate)
                    && System.nanoTime() - tried.dueNanos >= 0
                    && node.equals(nodes.objects().get(node.name))) {
                long retryNanos = RETRY.toNanos() << Math.min(tried.failures, RETRY_DOUBLINGS_MAX);
                try {
                    remove(node, isReady, waited);
                } catch (IOException e) {
                    failed(node, tried, e, nodes.failure().isEmpty());
                }
                tried.dueNanos = System.nanoTime() + retryNanos;
            }
        }
    }

    /** @param isCurrent whether the watch would have shown a change of the node */
    private void failed(Node node, Attempts tried, IOException failure, boolean isCurrent) throws InterruptedException {
        tried.failures++;
        String why = FileProblem.describe(failure);
        if (!(failure instanceof ApiServer.Refusal refusal) || refusal.hasRetryAfter) {
            failures.warn("cannot remove the taint from {}, retrying: {}", node.name, why);
        } else if (RACES.contains(refusal.code) && (tried.failures == 1 || !isCurrent)) {
            failures.info("did not remove the taint from {}, and will retry if it is still there: {}", node.name, why);
        } else {
            String message = "the taint " + settings.key + " stays on " + node.name + " (" + why
                    + "): let this service account patch nodes, also in admission policies. On AKS, use a node"
                    + " initialization taint";
            failures.warn("{}", message);
            if (tried.refusals++ % REFUSALS_PER_EVENT == 0) {
                createEvent(node, message);
            }
        }
    }

    /** The Events of a Node are in the namespace default. */
    private void createEvent(Node node, String message) throws InterruptedException {
        String now = Instant.now().truncatedTo(ChronoUnit.SECONDS).toString();
        try {
            api.create(
                    "/api/v1/namespaces/default/events",
                    Map.of(
                            "metadata",
                            Map.of("generateName", "ringpull-untaint-"),
                            "involvedObject",
                            Map.of("apiVersion", "v1", "kind", "Node", "name", node.name, "uid", node.uid),
                            "type",
                            "Warning",
                            "reason",
                            "TaintRemovalRefused",
                            "message",
                            message,
                            "source",
                            Map.of("component", "ringpull-untaint"),
                            "firstTimestamp",
                            now,
                            "lastTimestamp",
                            now));
        } catch (IOException e) {
            failures.warn("cannot create an Event for {}: {}", node.name, FileProblem.describe(e));
        }
    }

    /** The tests make the patch fail if the taint has moved or the node was replaced. The watch then shows the change. */
    private void remove(Node node, boolean isReady, Duration waited) throws IOException, InterruptedException {
        String taint = "/spec/taints/" + node.position;
        api.patch(
                "/api/v1/nodes/" + Watch.encode(node.name),
                List.of(
                        Map.of("op", "test", "path", "/metadata/uid", "value", node.uid),
                        Map.of("op", "test", "path", taint + "/key", "value", settings.key),
                        Map.of("op", "remove", "path", taint)));
        if (isReady) {
            log.info("removed the taint from {} after {} s: its Pod is ready", node.name, waited.toSeconds());
        } else {
            log.warn(
                    "removed the taint from {} after {} s, but it has no ready Pod of Ringpull: its pulls bypass the"
                            + " ring",
                    node.name,
                    waited.toSeconds());
        }
    }
}
