package ringpull.catalog.hub;

import java.time.Duration;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.regex.Pattern;
import ringpull.core.limits.Caches;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubScope;

/** The repositories that clients have just changed through this node. Thread-safe. */
final class RecentWrites {
    /** Longer than any node reuses an answer about a branch, including one that was on its way during the write. */
    private static final Duration LASTS = Duration.ofSeconds(15);

    private static final int REPOSITORIES_MAX = 4_096;
    private static final Pattern GIT_PUSH = Pattern.compile("(?:\\.git)?/git-receive-pack$");

    private final Set<String> repositories;

    RecentWrites(LongSupplier nanoTime) {
        repositories = Caches.set(REPOSITORIES_MAX, LASTS, nanoTime);
    }

    void add(HubPath written) {
        if (!written.isAskedByForm()) {
            // A push names its repository as a file does.
            HubScope.of(new HubPath(GIT_PUSH.matcher(written.text()).replaceFirst("/resolve/main/-")))
                    .ifPresent(scope -> repositories.add(scope.repository()));
        }
    }

    boolean mayHaveChanged(HubPath path) {
        return !path.isFixed()
                && HubScope.of(path)
                        .filter(scope -> repositories.contains(scope.repository()))
                        .isPresent();
    }
}
