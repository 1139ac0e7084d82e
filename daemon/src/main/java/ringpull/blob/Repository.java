package ringpull.blob;

import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * A repository of a registry, in the one form of all its spellings: hosts have no capitals, and {@code
 * index.docker.io/debian} is {@code docker.io/library/debian}.
 *
 * @param registry host, or host:port, as an image reference writes it ({@code docker.io}, {@code [::1]:5000})
 * @param path the name inside the registry ({@code library/debian})
 */
public record Repository(String registry, String path) {
    static final String DOCKER_HUB = "docker.io";
    private static final String DOCKER_HUB_BEFORE = "index.docker.io";
    private static final Pattern REGISTRY =
            Pattern.compile("(\\[[0-9a-fA-F:]+]|[A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?)(:[0-9]{1,5})?");
    private static final Pattern PATH =
            Pattern.compile("[a-z0-9]+((\\.|_|__|-+)[a-z0-9]+)*(/[a-z0-9]+((\\.|_|__|-+)[a-z0-9]+)*)*");

    /** Ends the made-up registry names of {@link #privateSource}. */
    private static final String PRIVATE = ".private.invalid";

    private static final int PRIVATE_HOST_CHARS_MAX = 200;

    /** Of blobs that go by their digest alone: no registry has it, so only members can help. */
    public static final Repository NONE = new Repository("ring.invalid", "blobs");

    /** @throws IllegalArgumentException if either part breaks the grammar of the OCI distribution specification */
    public Repository {
        if (registry.length() > 255 || !REGISTRY.matcher(registry).matches()) {
            throw new IllegalArgumentException("not a registry host: " + brief(registry));
        }
        registry = registryName(registry);
        path = registry.equals(DOCKER_HUB) && path.indexOf('/') < 0 ? "library/" + path : path;
        if (path.length() > 255 || !PATH.matcher(path).matches()) {
            String capitals = path.chars().anyMatch(c -> c >= 'A' && c <= 'Z') ? " (they have no capitals)" : "";
            throw new IllegalArgumentException("not a repository name: " + brief(path) + capitals);
        }
    }

    /** Where an origin may have its blobs; empty for {@link #NONE}. */
    public Optional<Repository> known() {
        return equals(NONE) ? Optional.empty() : Optional.of(this);
    }

    /** The source of this registry's private blobs, as members name it when they divide the streams to a registry. */
    public Repository privateSource() {
        String host = registry.replaceAll("[^a-z0-9.]+", "-").replaceAll("^-|-$", "");
        return new Repository(host.substring(Math.max(0, host.length() - PRIVATE_HOST_CHARS_MAX)) + PRIVATE, "private");
    }

    /** Whether a registry's name, with or without a path, is that of a {@link #privateSource}. */
    public static boolean isPrivateSource(String name) {
        return name.split("/", 2)[0].endsWith(PRIVATE);
    }

    /** The one name of a registry, however it is spelt. */
    public static String registryName(String text) {
        String name = text.toLowerCase(Locale.ROOT);
        return name.equals(DOCKER_HUB_BEFORE) ? DOCKER_HUB : name;
    }

    /** Whether the first part of a name with slashes is a registry, as all clients tell it from a path. */
    public static boolean isRegistry(String firstPart) {
        return firstPart.contains(".") || firstPart.contains(":") || firstPart.equals("localhost");
    }

    static String brief(String text) {
        return text.length() <= 100 ? text : text.substring(0, 100) + "…";
    }

    @Override
    public String toString() {
        return registry + "/" + path;
    }
}
