package ringpull.catalog.hub;

import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import ringpull.core.blob.Source;
import ringpull.origin.hub.HubPath;

/**
 * A repository of a model hub, or files in it, as people name them: {@code hf://org/model[@revision][/file]}.
 *
 * @param kind {@code models}, {@code datasets} or {@code spaces}
 * @param revision a branch, a tag or a commit
 * @param file a file or a folder; empty: all
 */
public record ModelName(String kind, String repository, String revision, String file) {
    private static final String SCHEME = "hf://";
    private static final Pattern FORM =
            Pattern.compile("hf://(?:(datasets|spaces)/)?([^/@]+/[^/@]+)(?:@([^/]+))?(?:/(.*))?");

    /** Whether the text has the scheme of a model name. It may still be invalid. */
    public static boolean isOne(String text) {
        return text.startsWith(SCHEME);
    }

    /** @throws IllegalArgumentException with the form that is expected */
    public static ModelName parse(String text) {
        Matcher name = FORM.matcher(text);
        if (!name.matches()) {
            throw new IllegalArgumentException(
                    "a model name has the form hf://org/model[@revision][/file], as in hf://Qwen/Qwen3-8B");
        }
        return new ModelName(
                name.group(1) == null ? "models" : name.group(1),
                name.group(2),
                name.group(3) == null ? "main" : name.group(3),
                name.group(4) == null ? "" : name.group(4).replaceFirst("/+$", ""));
    }

    boolean has(String path) {
        return file.isEmpty() || path.equals(file) || path.startsWith(file + "/");
    }

    /** Uses the same path as loaders do, so that they share the cached answer. */
    HubPath commit() {
        return new HubPath("api/" + kind + "/" + repository + "/revision/" + revision);
    }

    HubPath tree(String commit) {
        return new HubPath("api/" + kind + "/" + repository + "/tree/" + commit + "?recursive=true&expand=false");
    }

    /** Empty if the path is too long, or invalid. */
    Optional<Source> source(String commit, String path) {
        try {
            return file(commit, path).source();
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    HubPath file(String commit, String path) {
        String folder = kind.equals("models") ? "" : kind + "/";
        String encoded = Arrays.stream(path.split("/", -1))
                .map(name -> URLEncoder.encode(name, StandardCharsets.UTF_8).replace("+", "%20"))
                .collect(Collectors.joining("/"));
        return new HubPath(folder + repository + "/resolve/" + commit + "/" + encoded);
    }

    @Override
    public String toString() {
        String folder = kind.equals("models") ? "" : kind + "/";
        return SCHEME + folder + repository + "@" + revision + (file.isEmpty() ? "" : "/" + file);
    }
}
