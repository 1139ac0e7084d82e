package ringpull.host.containerd;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import ringpull.core.blob.Repository;
import ringpull.core.manifest.ContentPart;

/** The labels that containerd expects on content: references for garbage collection, and source repositories. */
final class ContentLabels {
    private static final String REFERENCE = "containerd.io/gc.ref.content.";

    /** Prefix of a source label. The registry's host follows. */
    static final String SOURCE = "containerd.io/distribution.source.";

    /** containerd's limit for the combined length of a label's key and value. */
    private static final int CHARS_MAX = 4096;

    private ContentLabels() {}

    /**
     * Returns the labels to add to a blob.
     *
     * @param present its current labels
     * @param children the blobs that it references, in order, if it is a manifest or index
     */
    static Map<String, String> missing(Map<String, String> present, List<ContentPart> children, Repository from) {
        Map<String, String> missing = new LinkedHashMap<>();
        List<String> named = new ArrayList<>(children(present));
        for (ContentPart child : children) {
            String digest = child.digest().toString();
            if (!named.contains(digest)) {
                named.add(digest);
                missing.put(free(child.role(), present, missing), digest);
            }
        }
        String key = SOURCE + from.registry().replaceFirst(":[0-9]+$", "").replaceAll("[\\[\\]]", "");
        TreeSet<String> paths =
                new TreeSet<>(List.of(present.getOrDefault(key, "").split(",")));
        paths.remove("");
        if (paths.add(from.path())) {
            String value = String.join(",", paths);
            if (key.length() + value.length() <= CHARS_MAX) {
                missing.put(key, value);
            }
        }
        return missing;
    }

    /** Returns the source labels of a manifest for the registries that its layer's labels do not name. */
    static Map<String, String> missingSources(Map<String, String> layer, Map<String, String> manifest) {
        Map<String, String> missing = new LinkedHashMap<>(manifest);
        missing.keySet().removeIf(key -> !key.startsWith(SOURCE) || layer.containsKey(key));
        return missing;
    }

    /** The digests of the blobs that a blob with these labels keeps. */
    static List<String> children(Map<String, String> labels) {
        return labels.entrySet().stream()
                .filter(label -> label.getKey().startsWith(REFERENCE))
                .map(Map.Entry::getValue)
                .toList();
    }

    private static String free(ContentPart.Role role, Map<String, String> present, Map<String, String> missing) {
        String kind = switch (role) {
            case CONFIG -> "config";
            case LAYER -> "l.";
            case INDEX, MANIFEST -> "m.";
        };
        String key = REFERENCE + kind;
        for (int number = 0; key.endsWith(".") || present.containsKey(key) || missing.containsKey(key); number++) {
            key = REFERENCE + kind + number;
        }
        return key;
    }
}
