package ringpull.api.control;

import java.util.Map;
import ringpull.core.limits.Caches;

/** Keeps the Pods of one namespace from taking all turns for pulls. Thread-safe. */
final class NamespaceTurns {
    private static final int DOWNLOADS_MAX = 3;

    /** These count against no other limit, so that a namespace's silent origins delay no other namespace. */
    private static final int RESOLVES_MAX = 16;

    private static final int NAMESPACES_MAX = 4_096;

    private final Map<String, Share> shares = Caches.map(NAMESPACES_MAX);

    record Share(Turns resolves, Turns downloads) {}

    Share of(String namespace) {
        return shares.computeIfAbsent(namespace, _ -> new Share(new Turns(RESOLVES_MAX), new Turns(DOWNLOADS_MAX)));
    }
}
