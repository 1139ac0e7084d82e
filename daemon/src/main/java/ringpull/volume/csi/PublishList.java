package ringpull.volume.csi;

import java.math.BigDecimal;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.blob.Reference;
import ringpull.core.config.Units;
import ringpull.v1.PublishRights;

/** The names that the operator lets each namespace publish, and its limits. The daemon enforces them. */
public final class PublishList {
    public static final PublishList NONE = parse(List.of(), List.of());

    private static final String NAMESPACE = "(\\*|[a-z0-9-]{1,63})";
    private static final String NAME = NAMESPACE + "=(.+)";
    private static final String PATTERN = "\\w[\\w./-]{0,199}\\*?|\\*";
    private static final String LIMIT = NAMESPACE + "\\.(size|names|copies|keep)=(.+)";

    /** A command without options asks for two copies and three versions. */
    private static final Map<String, Long> LOWEST = Map.of("size", 1L, "names", 1L, "copies", 2L, "keep", 3L);

    private static final int NAMES = 100;
    private static final int COPIES = 3;
    private static final int KEEP = 10;

    private final AllowList names;

    /** By {@code NAMESPACE.KEY}. */
    private final Map<String, Long> limits;

    private PublishList(AllowList names, Map<String, Long> limits) {
        this.names = names;
        this.limits = limits;
    }

    /** @throws IllegalArgumentException unless these have the forms {@code NAMESPACE=PATTERN} and {@code NAMESPACE.KEY=VALUE} */
    public static PublishList parse(List<String> names, List<String> limits) {
        Map<String, Long> values = new HashMap<>();
        for (String text : limits) {
            Matcher parts = Pattern.compile(LIMIT).matcher(text);
            long value = Optional.of(parts)
                    .filter(Matcher::matches)
                    .flatMap(_ -> value(parts.group(2), parts.group(3)))
                    .orElseThrow(() -> new IllegalArgumentException("--publish-limit takes NAMESPACE.KEY=VALUE, such as"
                            + " team-a.size=1TiB, names=20, copies=2 (or more) and keep=3 (or more), not " + text));
            values.put(parts.group(1) + "." + parts.group(2), value);
        }
        return new PublishList(
                AllowList.parse(names.stream().map(PublishList::withScheme).toList()), values);
    }

    private static Optional<Long> value(String key, String text) {
        Optional<Long> value = key.equals("size")
                ? Units.bytes(text)
                        .map(bytes ->
                                bytes.min(BigDecimal.valueOf(Long.MAX_VALUE)).longValue())
                : Optional.of(text)
                        .filter(digits -> digits.matches("[0-9]{1,6}"))
                        .map(Long::valueOf);
        return value.filter(number -> number >= LOWEST.getOrDefault(key, 1L));
    }

    private static String withScheme(String text) {
        Matcher parts = Pattern.compile(NAME).matcher(text);
        if (!parts.matches()
                || !Reference.Published.of(parts.group(2)).withoutScheme().matches(PATTERN)) {
            throw new IllegalArgumentException(
                    "--publish takes NAMESPACE=PATTERN, such as training=acme/canary or training=envs/*, not " + text);
        }
        return parts.group(1) + "=" + Reference.Published.of(parts.group(2)).text();
    }

    /** Empty if the namespace may publish no name. */
    Optional<PublishRights> rights(String namespace, AllowList readable) {
        PublishRights.Builder rights = PublishRights.newBuilder()
                .addAllNames(names.patterns(namespace).toList())
                .addAllReadable(readable.patterns(namespace)
                        .filter(PublishList::mayMatchName)
                        .toList())
                .setNamesMax(limit(namespace, "names").map(Long::intValue).orElse(NAMES))
                .setCopiesMax(limit(namespace, "copies").map(Long::intValue).orElse(COPIES))
                .setKeepMax(limit(namespace, "keep").map(Long::intValue).orElse(KEEP));
        limit(namespace, "size").ifPresent(rights::setBytesMax);
        return Optional.of(rights.build()).filter(found -> found.getNamesCount() > 0);
    }

    /** The other patterns would only lengthen the request to the daemon. */
    private static boolean mayMatchName(String pattern) {
        Reference name = Reference.parse(pattern);
        return pattern.equals("*") || name instanceof Reference.Published || name instanceof Reference.Model;
    }

    private Optional<Long> limit(String namespace, String key) {
        return Optional.ofNullable(limits.getOrDefault(namespace + "." + key, limits.get("*." + key)));
    }
}
