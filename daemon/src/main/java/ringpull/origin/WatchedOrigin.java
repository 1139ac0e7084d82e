package ringpull.origin;

import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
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
    private final Map<String, Failure> failures;

    private final Set<String> requested;
    private final ClientLogins logins;

    /**
     * An origin's last failure.
     *
     * @param isProblem whether it is reported
     * @param route the login and the endpoints of the request
     * @param recheck repeats the request, without downloading anything
     */
    private record Failure(Source source, OriginException why, boolean isProblem, String route, Recheck recheck) {}

    private interface Recheck {
        void run() throws OriginException, InterruptedException;
    }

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
        return watch(source, false, () -> super.resolve(source, tag), () -> {
            var _ = super.resolve(source, tag);
        });
    }

    @Override
    public OriginStream open(Source source, ContentKind kind, Digest digest, long offsetBytes)
            throws OriginException, InterruptedException {
        return watch(
                source, true, () -> super.open(source, kind, digest, offsetBytes), () -> probe(source, kind, digest));
    }

    @Override
    public OriginStream openRun(Source source, Digest digest, ByteRange run)
            throws OriginException, InterruptedException {
        return watch(
                source, true, () -> super.openRun(source, digest, run), () -> probe(source, ContentKind.BLOB, digest));
    }

    @Override
    public StreamLimit.Share streams() {
        return streams.share();
    }

    private <T> T watch(Source source, boolean isDownload, Question<T> question, Recheck recheck)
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
            if (isForLogin(source, e)) {
                failures.remove(source.wireHost());
            } else if (source instanceof Source.Hub || source instanceof Repository) {
                failures.merge(
                        source.wireHost(),
                        new Failure(source, e, isProblem(source), settings.route(source), recheck),
                        (old, next) -> old.isProblem && !next.isProblem ? old : next);
            }
            throw e;
        }
    }

    /**
     * Repeats the failed request of each origin that is a problem, so that the problem ends with its cause even if no client asks again.
     * A refusal is checked only after the login or the endpoints have changed, because failed logins can lock an account.
     *
     * @param isAwaited selects further origins, whose failure has caused another problem
     * @param answered receives each origin that has answered
     */
    public void recheck(Predicate<Source> isAwaited, Consumer<Source> answered) throws InterruptedException {
        for (Failure failure : List.copyOf(failures.values())) {
            Source source = failure.source;
            if ((failure.isProblem || isAwaited.test(source))
                    && !(failure.why instanceof OriginException.Denied && failure.route.equals(settings.route(source)))
                    && hasEnded(failure)) {
                failures.remove(source.wireHost(), failure);
                answered.accept(source);
            }
        }
    }

    /** Another outage does not renew the failure, so an origin that nobody uses is checked for an hour at most. */
    private boolean hasEnded(Failure failure) throws InterruptedException {
        Source source = failure.source;
        try {
            failure.recheck.run();
            return true;
        } catch (OriginException.NotFound | OriginException.Busy e) {
            return true;
        } catch (OriginException.Denied e) {
            if (source instanceof Source.Hub || isForLogin(source, e)) {
                return true;
            }
            failures.replace(
                    source.wireHost(),
                    failure,
                    new Failure(source, e, failure.isProblem, settings.route(source), failure.recheck));
            return false;
        } catch (OriginException e) {
            return false;
        }
    }

    /** A refusal of anonymous access is no problem by itself, because clients may log in. */
    private boolean isForLogin(Source source, OriginException failure) {
        return source instanceof Repository repository
                && failure instanceof OriginException.Denied
                && failure.extent() != OriginException.Extent.NONE
                && !settings.hasCredentials(repository);
    }

    private boolean isProblem(Source source) {
        return !(source instanceof Repository repository)
                || (requested.contains(repository.registry()) && !settings.isExcluded(repository.registry()));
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
        failures.forEach((registry, failure) -> {
            OriginException why = failure.why;
            if (failure.isProblem && !(why instanceof OriginException.Denied && logins.hasLoggedIn(registry))) {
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
