package ringpull.catalog.image;

import java.util.regex.Pattern;
import ringpull.core.blob.Repository;

/** The repositories under which the ring addresses content that is not in a registry. Users neither enter nor see them. */
public final class InternalNames {
    private static final Pattern REGISTRY = Pattern.compile("(?:hub|url|ring)\\.invalid");
    private static final Pattern HUB = Pattern.compile("(?:the registry )?hub\\.invalid(?:/[a-z0-9._/-]*[a-z0-9])?");

    private InternalNames() {}

    /** Whether the repository is synthetic: it represents a hub path, a URL, private blobs or a bare digest. */
    public static boolean isInternal(Repository repository) {
        return REGISTRY.matcher(repository.registry()).matches() || Repository.isPrivateSource(repository.registry());
    }

    static boolean isHub(Repository repository) {
        return HUB.matcher(repository.registry()).matches();
    }

    /** Rewords a message about a model's file. The download code treats a hub as a registry with an internal name. */
    public static String aboutHub(String message) {
        return HUB.matcher(message).replaceAll("the hub").replace("the registry", "the hub");
    }
}
