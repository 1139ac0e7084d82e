package ringpull.core.config;

import static java.time.Duration.ofDays;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import ringpull.core.blob.Reference;
import ringpull.core.files.PathFilter;

/** Reads the {@code [prefetch]} table. */
final class PrefetchReader {
    private static final int NAMES_MAX = 1_000;
    private static final int GROUPS_MAX = 100;
    private static final int PLATFORMS_MAX = 16;
    private static final int NODES_MAX = 100_000;
    private static final Pattern PLATFORM = Pattern.compile("[\\w.-]{1,64}/[\\w.-]{1,64}(/[\\w.-]{1,64})?");
    private static final Pattern IMAGE = Pattern.compile("[\\w./:@-]{1,1000}");
    private static final Pattern MODEL = Pattern.compile("\\w[^\\p{Cntrl}]{0,1024}");
    private static final Pattern FILES = Pattern.compile("[^\\p{Cntrl}]{1," + PathFilter.PATTERN_CHARS_MAX + "}");

    private PrefetchReader() {}

    /** @param environment may name the file, as the chart's does */
    static PrefetchConfig read(Keys keys, Map<String, String> environment) {
        PrefetchConfig prefetch = new PrefetchConfig(
                lists(keys),
                false,
                keys.find("file", Values::path)
                        .or(() -> Optional.ofNullable(environment.get("RINGPULL_PREFETCH_FILE"))
                                .filter(path -> !path.isEmpty())
                                .map(Path::of)),
                keys.get(
                        "platforms",
                        List.of(),
                        Values.list(PLATFORMS_MAX, Values.text(PLATFORM, "platforms such as \"linux/arm64\""))),
                keys.get("nodes", 0, Values.number(NODES_MAX)),
                keys.get("every", ofHours(1), Values.duration(ofMinutes(1), ofDays(30))),
                keys.find("hours", Hours::parse),
                keys.get("rate", 0L, Values::rate),
                keys.find("labels", Values::path),
                new PathFilter(patterns(keys, "include"), patterns(keys, "exclude")),
                keys.find("token_file", Values::path),
                keys.find("docker_config", Values::path),
                keys.get("unpack", false, Values::flag));
        keys.end();
        return prefetch;
    }

    static PrefetchLists lists(Keys keys) {
        return new PrefetchLists(
                images(keys),
                models(keys),
                keys.tables("group", GROUPS_MAX).stream()
                        .map(PrefetchReader::group)
                        .toList());
    }

    private static PrefetchLists.Group group(Keys keys) {
        String text = keys.get("selector", "", Values::text);
        NodeSelector selector = NodeSelector.ALL;
        try {
            selector = NodeSelector.parse(text);
        } catch (IllegalArgumentException e) {
            keys.problem(
                    "selector",
                    text.isEmpty() ? "must be set, for example to \"gpu=h100\"" : "is invalid: " + e.getMessage());
        }
        PrefetchLists.Group group = new PrefetchLists.Group(selector, images(keys), models(keys));
        keys.end();
        return group;
    }

    private static List<String> images(Keys keys) {
        return keys.get(
                "images",
                List.of(),
                Values.list(
                        NAMES_MAX,
                        Values.text(PrefetchReader::isImage, "names of images, as \"ringpull pull\" takes them")));
    }

    private static List<String> models(Keys keys) {
        return keys.get(
                "models",
                List.of(),
                Values.list(
                        NAMES_MAX,
                        Values.text(
                                PrefetchReader::isModel,
                                "names such as \"hf://Qwen/Qwen3-8B\" or \"s3://models/llama/\"")));
    }

    private static boolean isImage(String text) {
        return IMAGE.matcher(text).matches()
                && !(Reference.parse(text) instanceof Reference.Model model && !model.isPage());
    }

    private static boolean isModel(String text) {
        Reference name = Reference.parse(text);
        return MODEL.matcher(name.withoutScheme()).matches()
                && switch (name) {
                    case Reference.Model _, Reference.Published _, Reference.Bucket _ -> true;
                    case Reference.Url url -> !url.hubPaths(List.of()).isEmpty();
                    default -> false;
                };
    }

    private static List<String> patterns(Keys keys, String key) {
        return keys.get(
                key,
                List.of(),
                Values.list(PathFilter.PATTERNS_MAX, Values.text(FILES, "patterns such as \"*.safetensors\"")));
    }
}
