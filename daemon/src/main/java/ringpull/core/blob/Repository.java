package ringpull.core.blob;

import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * A repository in a registry, in canonical form: the host is lower-case, and {@code index.docker.io/debian} becomes
 * {@code docker.io/library/debian}.
 *
 * @param registry host or host:port, as in an image reference ({@code docker.io}, {@code [::1]:5000})
 * @param path the name inside the registry ({@code library/debian})
 */
public record Repository(String registry, String path) {
    static final String DOCKER_HUB = "docker.io";
    private static final String DOCKER_HUB_BEFORE = "index.docker.io";
    private static final Pattern REGISTRY =
            Pattern.compile("(\\[[0-9a-fA-F:]+]|[A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?)(:[0-9]{1,5})?");
    private static final Pattern PATH =
            Pattern.compile("[a-z0-9]+((\\.|_|__|-+)[a-z0-9]+)*(/[a-z0-9]+((\\.|_|__|-+)[a-z0-9]+)*)*");

    /** The suffix of the synthetic registry names that {@link #privateSource} creates. */
    private static final String PRIVATE = ".private.invalid";

    private static final int PRIVATE_HOST_CHARS_MAX = 200;

    /**
     * Placeholder for blobs that are requested by digest alone. They have no registry, so only members can serve them.
     */
    public static final Repository NONE = new Repository("ring.invalid", "blobs");

    /** @throws IllegalArgumentException if either part violates the grammar of the OCI distribution specification */
    public Repository {
        if (registry.length() > 255 || !REGISTRY.matcher(registry).matches()) {
            throw new IllegalArgumentException("not a registry host: " + brief(registry));
        }
        registry = registryName(registry);
        path = registry.equals(DOCKER_HUB) && path.indexOf('/') < 0 ? "library/" + path : path;
        if (path.length() > 255 || !PATH.matcher(path).matches()) {
            String capitals =
                    path.chars().anyMatch(c -> c >= 'A' && c <= 'Z') ? " (upper-case letters are not allowed)" : "";
            throw new IllegalArgumentException("not a repository name: " + brief(path) + capitals);
        }
    }

    /** This repository, or empty for {@link #NONE}, which no origin serves. */
    public Optional<Repository> known() {
        return equals(NONE) ? Optional.empty() : Optional.of(this);
    }

    /**
     * The synthetic repository that stands for this registry's private blobs when members divide up the streams to a
     * registry.
     */
    public Repository privateSource() {
        String host = registry.replaceAll("[^a-z0-9.]+", "-").replaceAll("^-|-$", "");
        return new Repository(host.substring(Math.max(0, host.length() - PRIVATE_HOST_CHARS_MAX)) + PRIVATE, "private");
    }

    /** Whether a registry name, with or without a path, belongs to a {@link #privateSource}. */
    public static boolean isPrivateSource(String name) {
        return name.split("/", 2)[0].endsWith(PRIVATE);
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

    static String brief(String text) {
        return text.length() <= 100 ? text : text.substring(0, 100) + "…";
    }

    /** The inverse of {@link #toString}; empty if the text is not {@code registry/path}. */
    public static Optional<Repository> tryParse(String text) {
        int slash = text.indexOf('/');
        try {
            return slash < 0
                    ? Optional.empty()
                    : Optional.of(new Repository(text.substring(0, slash), text.substring(slash + 1)));
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    @Override
    public String toString() {
        return registry + "/" + path;
    }
}
