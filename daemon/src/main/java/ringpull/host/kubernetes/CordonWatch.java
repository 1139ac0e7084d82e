package ringpull.host.kubernetes;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/** Watches one Node object, and reports whether the node is cordoned or marked for removal. It only reads. */
public final class CordonWatch implements AutoCloseable {
    /** The environment variable with the name of the Node. Without it, a daemon does not use the API. */
    public static final String VARIABLE = "RINGPULL_KUBERNETES_NODE";

    /** The taints of Karpenter, of its releases before 1.0, and of Cluster Autoscaler. */
    private static final Set<String> REMOVAL_TAINTS =
            Set.of("karpenter.sh/disrupted", "karpenter.sh/disruption", "ToBeDeletedByClusterAutoscaler");

    private final String name;
    private final ApiServer api;
    private final Watch<State> watch;

    public enum State {
        /** The API server does not answer, or the Node does not exist. A deleted Node was not uncordoned. */
        UNKNOWN,
        SCHEDULABLE,
        CORDONED,
        /** Cordoned by a tool that is about to delete it. */
        LEAVING
    }

    /** @param listener is also called with an unchanged state */
    public CordonWatch(Map<String, String> environment, Consumer<State> listener) throws IOException {
        String node = environment.getOrDefault(VARIABLE, "");
        name = node;
        api = new ApiServer(environment);
        watch = new Watch<>(
                api,
                "/api/v1/nodes?fieldSelector=" + Watch.encode("metadata.name=" + node),
                CordonWatch::state,
                seen -> listener.accept(
                        seen.failure().isPresent()
                                ? State.UNKNOWN
                                : seen.objects().getOrDefault(node, State.UNKNOWN)));
        watch.start();
    }

    private static State state(JsonNode node) {
        boolean isLeaving = node.path("metadata").hasNonNull("deletionTimestamp")
                || node.at("/spec/taints").findValuesAsText("key").stream().anyMatch(REMOVAL_TAINTS::contains);
        return isLeaving
                ? State.LEAVING
                : node.at("/spec/unschedulable").asBoolean() ? State.CORDONED : State.SCHEDULABLE;
    }

    public List<Problem> problems() {
        return watch.failure().stream()
                .map(why -> new Problem(
                        ProblemType.CORDON_WATCH,
                        "this node cannot see whether " + name + " is cordoned (" + why
                                + "): check that it reaches the Kubernetes API, and may list and watch nodes"))
                .toList();
    }

    @Override
    public void close() {
        watch.close();
        api.close();
    }
}
