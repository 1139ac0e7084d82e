package ringpull.origin;

import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.StreamLimit;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.core.text.Remedy;

/** Remembers the registries and model hubs that are failing, so that {@code ringpull status} can list them. */
public final class WatchedOrigin extends RateLimitedOrigin {
    private static final Duration MEMORY = Duration.ofHours(1);
    private static final int REGISTRIES_MAX = 100;
    private static final int REQUESTED_MAX = 1_000;

    private final StreamLimit streams;
    private final RegistrySettings settings;
    private final Map<String, OriginException> failures;

    private final Set<String> requested;
    private final ClientLogins logins;

    public WatchedOrigin(
            Origin origin,
            RateLimiter limiter,
            StreamLimit streams,
            RegistrySettings settings,
            ClientLogins logins,
            InstantSource clock) {
        super(origin, limiter);
        this.streams = streams;
        this.settings = settings;
        this.logins = logins;

        this.failures = Caches.map(REGISTRIES_MAX, MEMORY, clock);
        this.requested = Caches.set(REQUESTED_MAX, MEMORY, clock);
    }

    /**
     * Records that a client of the mirror has named a registry. Only these can be a problem: a command, a volume or a job reports its own
     * failure, and a mistyped name must not raise an alert.
     */
    public void requested(String registry) {
        requested.add(registry);
    }

    private interface Question<T> {
        T ask() throws OriginException, InterruptedException;
    }

    @Override
    public TagAnswer resolve(Source source, String tag) throws OriginException, InterruptedException {
        return watch(source, false, () -> super.resolve(source, tag));
    }

    @Override
    public OriginStream open(Source source, ContentKind kind, Digest digest, long offsetBytes)
            throws OriginException, InterruptedException {
        return watch(source, true, () -> super.open(source, kind, digest, offsetBytes));
    }

    @Override
    public OriginStream openRun(Source source, Digest digest, ByteRange run)
            throws OriginException, InterruptedException {
        return watch(source, true, () -> super.openRun(source, digest, run));
    }

    @Override
    public StreamLimit.Share streams() {
        return streams.share();
    }

    private <T> T watch(Source source, boolean isDownload, Question<T> question)
            throws OriginException, InterruptedException {
        try {
            T answer = question.ask();
            failures.remove(source.wireHost());
            logins.served(source.wireHost());
            return answer;
        } catch (OriginException.NotFound | OriginException.Busy e) {
            failures.remove(source.wireHost());
            throw e;
        } catch (OriginException e) {
            if (isDownload && e.status() != 0) {
                throw e; // its pause is the problem, which may concern a single blob
            }
            if (source instanceof Source.Hub || (source instanceof Repository repository && isProblem(repository, e))) {
                failures.put(source.wireHost(), e);
            }
            throw e;
        }
    }

    /** A refusal of anonymous access is no problem by itself, because clients may log in. */
    private boolean isProblem(Repository repository, OriginException failure) {
        if (failure instanceof OriginException.Denied
                && failure.extent() != OriginException.Extent.NONE
                && !settings.hasCredentials(repository)) {
            failures.remove(repository.registry());
            return false;
        }
        return requested.contains(repository.registry()) && !settings.isExcluded(repository.registry());
    }

    /** The registries that failed within the last hour and have not succeeded since, each with advice. */
    public List<Problem> problems() {
        Map<String, Problem> problems = new TreeMap<>();
        logins.problems()
                .forEach((registry, why) -> problems.put(
                        registry,
                        new Problem(
                                ProblemType.ORIGIN_LOGIN,
                                registry,
                                "private images of the registry " + registry + " are not mirrored: " + why
                                        + settings.unused(registry)
                                                .map(more -> "; " + more)
                                                .orElse(""))));
        failures.forEach((registry, why) -> {
            if (!(why instanceof OriginException.Denied && logins.hasLoggedIn(registry))) {
                problems.put(registry, new Problem(ProblemType.ORIGIN_FAILING, registry, problem(registry, why)));
            }
        });
        return List.copyOf(problems.values());
    }

    private String problem(String registry, OriginException why) {
        String message = String.valueOf(why.getMessage());
        if (registry.equals(Source.Hub.HOST)) {
            return "cannot download from the model hub (" + message + "): check [hub] endpoints and the network;"
                    + " until then, only cached files are served";
        }
        String remedy = (why.isOutage()
                        ? "until this is fixed, only cached images are served, and clients ask it themselves for others"
                        : "clients ask it themselves until this is fixed")
                + ". If they do not use it, this problem ends an hour after the last request";
        if (why instanceof OriginException.Denied) {
            remedy = "set a valid username and password in its [[registry]] table";
        } else if (Remedy.isIn(message) && settings.unused(registry).isEmpty()) {
            return "cannot download from the registry " + registry + ": " + message;
        }
        return "cannot download from the registry " + registry + " (" + message + "): "
                + settings.unused(registry).orElse(remedy);
    }
}
