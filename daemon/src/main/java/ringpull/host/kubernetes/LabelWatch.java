package ringpull.host.kubernetes;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/** Follows some labels of this node's Node object. It only reads. */
public final class LabelWatch implements AutoCloseable {
    /** The environment variable with the keys of the labels, separated by commas. */
    public static final String KEYS = "RINGPULL_KUBERNETES_LABELS";

    /** The environment variable with the name of the Node. */
    public static final String NODE = "RINGPULL_NODE";

    private final String name;
    private final ApiServer api;
    private final Watch<Map<String, String>> watch;
    private volatile Optional<Map<String, String>> labels = Optional.empty();

    private LabelWatch(Map<String, String> environment, List<String> keys) throws IOException {
        String node = environment.getOrDefault(NODE, "");
        name = node;
        api = new ApiServer(environment);
        watch = new Watch<>(
                api,
                "/api/v1/nodes?fieldSelector=" + Watch.encode("metadata.name=" + node),
                object -> labels(object, keys),
                seen -> Optional.ofNullable(seen.objects().get(node))
                        .ifPresent(current -> labels = Optional.of(current)));
    }

    /** Empty if the environment names no labels. */
    public static Optional<LabelWatch> start(Map<String, String> environment) throws IOException {
        String keys = environment.getOrDefault(KEYS, "");
        if (keys.isBlank()) {
            return Optional.empty();
        }
        LabelWatch labels = new LabelWatch(environment, List.of(keys.strip().split("\\s*,\\s*")));
        labels.watch.start();
        return Optional.of(labels);
    }

    private static Map<String, String> labels(JsonNode node, List<String> keys) {
        JsonNode all = node.at("/metadata/labels");
        Map<String, String> chosen = new HashMap<>();
        keys.stream()
                .filter(all::has)
                .forEach(key -> chosen.put(key, all.path(key).asText()));
        return chosen;
    }

    /** The labels as they were last seen. Empty until the API server has answered. */
    public Optional<Map<String, String>> labels() {
        return labels;
    }

    public List<Problem> problems() {
        return watch.failure().stream()
                .map(why -> new Problem(
                        ProblemType.LABEL_WATCH,
                        "this node cannot read the labels of " + name + " (" + why
                                + "): check that it reaches the Kubernetes API, and may list and watch nodes"))
                .toList();
    }

    @Override
    public void close() {
        watch.close();
        api.close();
    }
}
