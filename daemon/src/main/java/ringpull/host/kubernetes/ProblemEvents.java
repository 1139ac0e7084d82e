package ringpull.host.kubernetes;

import com.google.common.base.CaseFormat;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.function.ToIntFunction;
import ringpull.core.files.FileProblem;
import ringpull.core.limits.Periodic;
import ringpull.core.metrics.PublicProblem;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/**
 * Creates a Warning Event on this node's Node object for each type of problem that lasts. It makes no request while the node has no
 * problem, and never reads from the API.
 */
public final class ProblemEvents implements AutoCloseable {
    /** The environment variable with the name of the Node. Without it, a daemon creates no Events. */
    public static final String VARIABLE = "RINGPULL_KUBERNETES_EVENTS";

    /** A node creates at most one Event in this time. */
    private static final Duration PERIOD = Duration.ofSeconds(10);

    /** A problem that ends sooner gets no Event. */
    private static final Duration LASTING = Duration.ofMinutes(1);

    /** A type gets its next Event after one to two times this, even if it has ended in between. Kubernetes keeps Events for an hour. */
    private static final Duration REPETITION = Duration.ofMinutes(28);

    /** Nodes that share a problem wait for a random time, so that together they create about five Events per second. */
    private static final Duration SPREAD_PER_NODE = Duration.ofMillis(200);

    private static final Duration RETRY = Duration.ofMinutes(10);
    private static final int MESSAGE_CHARS_MAX = 1_000;

    private final String node;
    private final ApiServer api;
    private final Supplier<List<PublicProblem>> problems;
    private final ToIntFunction<ProblemType> nodesWith;
    private final Periodic timer = Periodic.virtual("kubernetes-events");
    private final Map<ProblemType, Instant> since = new EnumMap<>(ProblemType.class);
    private final Map<ProblemType, Instant> due = new EnumMap<>(ProblemType.class);
    private Instant retryAt = Instant.MIN;
    private volatile Optional<String> failure = Optional.empty();

    /** @param nodesWith estimates how many nodes have a problem of this type */
    public ProblemEvents(
            Map<String, String> environment,
            Supplier<List<PublicProblem>> problems,
            ToIntFunction<ProblemType> nodesWith)
            throws IOException {
        this.node = environment.getOrDefault(VARIABLE, "");
        this.api = new ApiServer(environment);
        this.problems = problems;
        this.nodesWith = nodesWith;
    }

    public void start(InstantSource clock) {
        timer.start(PERIOD, () -> poll(clock.instant()));
    }

    void poll(Instant now) throws InterruptedException {
        Map<ProblemType, PublicProblem> current = new EnumMap<>(ProblemType.class);
        problems.get().forEach(problem -> current.putIfAbsent(problem.type(), problem));
        current.remove(ProblemType.KUBERNETES_EVENTS);
        if (current.isEmpty()) {
            failure = Optional.empty(); // no request would show that it has ended
        }
        since.keySet().retainAll(current.keySet());
        due.entrySet().removeIf(entry -> !current.containsKey(entry.getKey()) && !now.isBefore(entry.getValue()));
        for (ProblemType type : current.keySet()) {
            if (!now.isBefore(since.computeIfAbsent(type, _ -> now).plus(LASTING)) && !due.containsKey(type)) {
                Duration spread = SPREAD_PER_NODE.multipliedBy(Math.max(1, nodesWith.applyAsInt(type)));
                due.put(type, now.plus(ApiServer.jittered(spread)).minus(spread));
            }
        }
        Optional<PublicProblem> next = current.values().stream()
                .filter(problem -> !now.isBefore(due.getOrDefault(problem.type(), Instant.MAX)))
                .findFirst();
        if (next.isPresent() && !now.isBefore(retryAt)) {
            try {
                create(next.get(), now);
                due.put(next.get().type(), now.plus(ApiServer.jittered(REPETITION)));
                failure = Optional.empty();
            } catch (IOException e) {
                retryAt = now.plus(ApiServer.jittered(RETRY));
                failure = Optional.of(FileProblem.describe(e));
            }
        }
    }

    /** Like kubelet, this gives the Node's name as its UID, which {@code kubectl describe node} searches for. */
    private void create(PublicProblem problem, Instant now) throws IOException, InterruptedException {
        String time = now.truncatedTo(ChronoUnit.SECONDS).toString();
        String message = problem.description();
        api.create(
                "/api/v1/namespaces/default/events",
                Map.of(
                        "metadata", Map.of("generateName", "ringpull-"),
                        "involvedObject", Map.of("apiVersion", "v1", "kind", "Node", "name", node, "uid", node),
                        "type", "Warning",
                        "reason", reason(problem.type()),
                        "message", message.substring(0, Math.min(message.length(), MESSAGE_CHARS_MAX)),
                        "source", Map.of("component", "ringpull", "host", node),
                        "count", 1,
                        "firstTimestamp", time,
                        "lastTimestamp", time));
    }

    /** The reason of a type's Events, such as {@code StoreSmall}. */
    public static String reason(ProblemType type) {
        return CaseFormat.UPPER_UNDERSCORE.to(CaseFormat.UPPER_CAMEL, type.name());
    }

    public List<Problem> problems() {
        return failure.stream()
                .map(why -> new Problem(
                        ProblemType.KUBERNETES_EVENTS,
                        "this node cannot report its problems as Events (" + why + "): check that it reaches the"
                                + " Kubernetes API, and may create events in the namespace default"))
                .toList();
    }

    @Override
    public void close() {
        timer.close();
        api.close();
    }
}
