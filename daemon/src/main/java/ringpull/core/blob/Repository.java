package ringpull.core.blob;

import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import ringpull.core.text.SafeText;

/**
 * A repository in a registry, in canonical form: the host is lower-case, and {@code index.docker.io/debian} becomes
 * {@code docker.io/library/debian}.
 *
 * @param registry host or host:port, as in an image reference ({@code docker.io}, {@code [::1]:5000})
 * @param path the name inside the registry ({@code library/debian})
 */
public record Repository(String registry, String path) implements Source {
    public static final String DOCKER_HUB = "docker.io";
    private static final String DOCKER_HUB_BEFORE = "index.docker.io";
    private static final Pattern REGISTRY =
            Pattern.compile("(\\[[0-9a-fA-F:]+]|[A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?)(:[0-9]{1,5})?");
    private static final Pattern PATH =
            Pattern.compile("[a-z0-9]+((\\.|_|__|-+)[a-z0-9]+)*(/[a-z0-9]+((\\.|_|__|-+)[a-z0-9]+)*)*");

    private static final Set<String> RESERVED = Set.of(Hub.HOST, Url.HOST, RingOnly.HOST);

    /** The length limit of a host, and of a path. */
    public static final int CHARS_MAX = 255;

    /** @throws IllegalArgumentException if either part violates the grammar of the OCI distribution specification */
    public Repository {
        if (registry.length() > CHARS_MAX || !REGISTRY.matcher(registry).matches()) {
            throw new IllegalArgumentException("not a registry host: " + brief(registry));
        }
        registry = registryName(registry);
        if (RESERVED.contains(registry) || PrivateSource.isWireName(registry)) {
            throw new IllegalArgumentException("this registry name is reserved for internal use:"
                    + " name a model as hf://org/model, and a file by its URL");
        }
        path = registry.equals(DOCKER_HUB) && path.indexOf('/') < 0 ? "library/" + path : path;
        checkPath(path);
    }

    /** @throws IllegalArgumentException if no registry could have a repository of this name */
    public static void checkPath(String path) {
        if (path.length() > CHARS_MAX || !PATH.matcher(path).matches()) {
            String capitals =
                    path.chars().anyMatch(c -> c >= 'A' && c <= 'Z') ? " (upper-case letters are not allowed)" : "";
            throw new IllegalArgumentException("not a repository name: " + brief(path) + capitals);
        }
    }

    @Override
    public String wireHost() {
        return registry;
    }

    @Override
    public String wirePath() {
        return path;
    }

    /** Returns the canonical form of a registry name. */
    public static String registryName(String text) {
        String name = text.toLowerCase(Locale.ROOT);
        return name.equals(DOCKER_HUB_BEFORE) ? DOCKER_HUB : name;
    }

    /** Whether the first component of a slash-separated name is a registry host, by the rule that all clients use. */
    public static boolean isRegistry(String firstPart) {
        return firstPart.contains(".") || firstPart.contains(":") || firstPart.equals("localhost");
    }

    /** Shortens untrusted text for a message. */
    public static String brief(String text) {
        return SafeText.shorten(text, 101, "…");
    }

    @Override
    public String toString() {
        return wireName();
    }
}
