package ringpull.core.config;

import static java.time.Duration.ofDays;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;

import java.util.List;
import java.util.regex.Pattern;
import ringpull.core.blob.Reference;
import ringpull.core.files.PathFilter;

/** Reads the {@code [prefetch]} table. */
final class PrefetchReader {
    private static final int NAMES_MAX = 1_000;
    private static final int PLATFORMS_MAX = 16;
    private static final int NODES_MAX = 100_000;
    private static final Pattern PLATFORM = Pattern.compile("[\\w.-]{1,64}/[\\w.-]{1,64}(/[\\w.-]{1,64})?");
    private static final Pattern IMAGE = Pattern.compile("[\\w./:@-]{1,1000}");
    private static final Pattern MODEL = Pattern.compile("\\w[^\\p{Cntrl}]{0,1024}");
    private static final Pattern FILES = Pattern.compile("[^\\p{Cntrl}]{1," + PathFilter.PATTERN_CHARS_MAX + "}");

    private PrefetchReader() {}

    static PrefetchConfig read(Keys keys) {
        PrefetchConfig prefetch = new PrefetchConfig(
                keys.get(
                        "images",
                        List.of(),
                        Values.list(
                                NAMES_MAX,
                                Values.text(
                                        PrefetchReader::isImage, "names of images, as \"ringpull pull\" takes them"))),
                keys.get(
                        "models",
                        List.of(),
                        Values.list(
                                NAMES_MAX,
                                Values.text(PrefetchReader::isModel, "names such as \"hf://Qwen/Qwen3-8B\""))),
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
                keys.get("unpack", false, Values::flag));
        keys.end();
        return prefetch;
    }

    private static boolean isImage(String text) {
        return IMAGE.matcher(text).matches()
                && !(Reference.parse(text) instanceof Reference.Model model && !model.isPage());
    }

    private static boolean isModel(String text) {
        Reference name = Reference.parse(text);
        return MODEL.matcher(name.withoutScheme()).matches()
                && switch (name) {
                    case Reference.Model _, Reference.Published _ -> true;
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
