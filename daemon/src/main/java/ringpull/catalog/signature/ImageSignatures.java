package ringpull.catalog.signature;

import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.signature.SignatureVerdict.State;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.config.Policy;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.manifest.Platform;
import ringpull.core.signature.SignatureInvalid;
import ringpull.core.signature.StrictJson;
import ringpull.origin.SignatureTags;

/** Checks images against the policies. Members pass signatures on, but each node verifies them itself. Thread-safe. */
public final class ImageSignatures {
    private static final FoldedLog log = FoldedLog.of(ImageSignatures.class);
    private static final int RESULTS_MAX = 1_024;

    /** The type of the manifests that {@code ringpull add} writes. */
    private static final String ADDED = "application/vnd.unknown.artifact.v1";

    private final Rules rules;
    private final Timeouts timeouts;
    private final SignatureSources sources;
    private final VerdictLog verdicts;
    private final InstantSource clock;
    private final VerifierWatch watch;
    private final RecentChecks<Key, Result> open = new RecentChecks<>(RESULTS_MAX, ImageSignatures::lifetime);

    /** Checks with a client's credentials. The verifier has none, so it takes the result of the pull that it belongs to. */
    private final RecentChecks<Key, Result> granted = new RecentChecks<>(RESULTS_MAX, ImageSignatures::lifetime);

    /** Runs the tables that only warn. Their results are read through a {@link Result}. */
    private final RecentChecks<Key, SignatureVerdict> warnings = new RecentChecks<>(RESULTS_MAX, _ -> Duration.ZERO);

    private record Key(Repository repository, Digest root, Optional<Platform> platform, List<Rule> rules) {}

    /**
     * A check whose enforcing tables have decided. The others may take longer, and must not cause a refusal by that.
     *
     * @param all the verdict of all tables
     */
    private record Result(boolean refuses, Future<SignatureVerdict> all) {}

    ImageSignatures(
            Rules rules,
            SignatureSources sources,
            VerdictLog verdicts,
            VerifierWatch watch,
            InstantSource clock,
            Timeouts timeouts) {
        this.timeouts = timeouts;
        this.rules = rules;
        this.sources = sources;
        this.verdicts = verdicts;
        this.clock = clock;
        this.watch = watch;
    }

    private static Duration lifetime(Result result) {
        return result.refuses ? Duration.ofSeconds(1) : Duration.ofMinutes(1);
    }

    private Optional<Key> key(Repository repository, Digest root, Optional<Platform> platform) {
        return Optional.of(rules.of(repository))
                .filter(covering -> !covering.isEmpty())
                .map(covering -> new Key(repository, root, platform, covering));
    }

    /**
     * Starts the check of an image that a client of the mirror has resolved. Does not block.
     *
     * @param authorization the client's credentials, if the registry requires them
     */
    public void lookAhead(ImageName name, Digest root, Optional<String> authorization, String userAgent) {
        boolean byContainerd = userAgent.startsWith("containerd/");
        if (byContainerd && rules.any(Policy::enforcesImages)) {
            watch.client(userAgent);
        }
        if (name.source() instanceof Repository repository && !SignatureTags.isAttachment(name.reference())) {
            key(repository, root, Optional.of(Platform.host())).ifPresent(key -> {
                var _ = begin(key, authorization);
                if (byContainerd && Rule.enforce(key.rules)) {
                    watch.expect(name, root);
                }
            });
        }
    }

    /** Answers containerd's verifier. Empty if no policy covers the image. */
    public Optional<SignatureVerdict> forRuntime(String name, String digest) throws InterruptedException {
        Optional<Digest> root = Digest.tryParse(digest);
        root.ifPresent(watch::asked);
        Repository repository;
        try {
            // Unlike a user, containerd always names the registry.
            String[] parts =
                    name.replaceFirst("@.*", "").replaceFirst(":[^/]*$", "").split("/", 2);
            repository = new Repository(parts[0].replaceFirst("\\.(?=:|$)", ""), parts.length < 2 ? "" : parts[1]);
        } catch (IllegalArgumentException e) {
            return unclear(String.valueOf(e.getMessage()));
        }
        if (root.isEmpty()) {
            return Optional.of(rules.of(repository))
                    .filter(covering -> !covering.isEmpty())
                    .map(covering ->
                            new SignatureVerdict(State.INVALID, Rule.mode(covering), "its digest is not a SHA-256"));
        }
        Optional<Key> key = key(repository, root.get(), Optional.of(Platform.host()));
        if (key.isEmpty()) {
            return Optional.empty();
        }
        Future<Result> check = granted.find(key.get(), VerifierWatch.VERIFIER_FOLLOWS)
                .orElseGet(() -> begin(key.get(), Optional.empty()));
        return Optional.of(
                await(key.get(), check, timeouts.of(Wait.SIGNATURE_FOR_RUNTIME), timeouts.of(Wait.SIGNATURE_WARNING)));
    }

    /** No pattern can be compared with such a name, so any of them might apply. */
    private Optional<SignatureVerdict> unclear(String why) {
        return rules.any(Policy::enforcesImages)
                ? Optional.of(new SignatureVerdict(State.INVALID, Policy.Mode.ENFORCE, why))
                : Optional.empty();
    }

    /**
     * Fails if a policy refuses the image.
     *
     * @param platform empty for all
     * @param authorization the caller's credentials, if the registry requires them
     */
    public void admit(ImageName name, Digest root, Optional<Platform> platform, Optional<String> authorization)
            throws PullFailed, InterruptedException {
        Optional<SignatureVerdict> verdict = Optional.empty();
        if (Grant.origin(name.source()) instanceof Repository repository) {
            Optional<Key> key = key(repository, root, platform);
            if (key.isPresent()) {
                verdict = Optional.of(await(
                        key.get(),
                        begin(key.get(), authorization),
                        timeouts.of(Wait.SIGNATURE_FOR_COMMAND),
                        timeouts.of(Wait.SIGNATURE_WARNING)));
            }
        } else if (rules.any(Policy::enforcesImages) && !isAdded(root)) {
            verdict = unclear("a digest alone does not show which policy applies: write registry/repository@" + root);
        }
        if (verdict.filter(SignatureVerdict::refuses).isPresent()) {
            throw new PullFailed(Reason.UNSIGNED, verdict.get().refusal(name));
        }
    }

    private boolean isAdded(Digest root) throws PullFailed, InterruptedException {
        try {
            return StrictJson.object(sources.manifest(root), "the manifest")
                    .path("artifactType")
                    .asText()
                    .equals(ADDED);
        } catch (SignatureInvalid e) {
            return false;
        }
    }

    /** Checks an image against what the registry has now. Empty if no policy covers it. */
    public Optional<SignatureVerdict> verify(
            Repository repository, Digest root, Optional<Platform> platform, Optional<String> authorization)
            throws InterruptedException {
        Optional<Key> key = key(repository, root, platform);
        return key.isEmpty()
                ? Optional.empty()
                : Optional.of(await(
                        key.get(),
                        (authorization.isPresent() ? granted : open)
                                .start(key.get(), () -> check(key.get(), authorization, true)),
                        timeouts.of(Wait.SIGNATURE_FOR_COMMAND),
                        timeouts.of(Wait.SIGNATURE_FOR_COMMAND)));
    }

    public boolean covers(Repository repository) {
        return !rules.of(repository).isEmpty();
    }

    private CompletableFuture<Result> begin(Key key, Optional<String> authorization) {
        return (authorization.isPresent() ? granted : open).get(key, () -> check(key, authorization, false));
    }

    /**
     * @param wait for the enforcing tables
     * @param warnWait for the others, after that
     */
    private SignatureVerdict await(Key key, Future<Result> check, Duration wait, Duration warnWait)
            throws InterruptedException {
        Policy.Mode undecided = Rule.mode(key.rules);
        try {
            Result result = await(check, wait);
            undecided = Policy.Mode.WARN;
            return await(result.all, warnWait);
        } catch (Unfinished e) {
            SignatureVerdict verdict =
                    new SignatureVerdict(State.UNAVAILABLE, undecided, String.valueOf(e.getMessage()));
            // A check that is still running reports its own verdict later.
            if (verdict.refuses() || e.getCause() != null) {
                verdicts.report(key.repository, key.root, verdict);
            }
            return verdict;
        }
    }

    private static <T> T await(Future<T> check, Duration wait) throws Unfinished, InterruptedException {
        return Tasks.within(wait, check, failure -> {
                    if (failure instanceof RecentChecks.Busy) {
                        return new Unfinished(String.valueOf(failure.getMessage()), failure);
                    }
                    log.error("internal error while checking the signature of an image", failure);
                    return new Unfinished("an internal error in the daemon, see its log", failure);
                })
                .orElseThrow(() ->
                        new Unfinished("its signatures could not be read within " + wait.toSeconds() + " s", null));
    }

    /** A check has failed, or has not ended in time. Only a failure has a cause. */
    private static final class Unfinished extends Exception {
        Unfinished(String message, @Nullable Throwable cause) {
            super(message, cause);
        }
    }

    /** @param fresh whether to ignore the signatures that the ring has recorded */
    private Result check(Key key, Optional<String> authorization, boolean fresh) throws InterruptedException {
        List<SignatureVerdict> all = new ArrayList<>();
        List<Rule> warning = new ArrayList<>();
        for (Rule rule : key.rules) {
            if (rule.policy().enforces()) {
                all.add(check(key, rule, authorization, fresh));
            } else {
                warning.add(rule);
            }
        }
        boolean refuses = all.stream().anyMatch(SignatureVerdict::refuses);
        if (refuses || warning.isEmpty()) {
            return new Result(refuses, CompletableFuture.completedFuture(report(key, all)));
        }
        return new Result(false, warnings.start(key, () -> {
            for (Rule rule : warning) {
                all.add(check(key, rule, authorization, fresh));
            }
            return report(key, all);
        }));
    }

    private SignatureVerdict report(Key key, List<SignatureVerdict> all) {
        SignatureVerdict verdict = all.stream().reduce(SignatureVerdict::and).orElseThrow();
        verdicts.report(key.repository, key.root, verdict);
        return verdict;
    }

    private SignatureVerdict check(Key key, Rule rule, Optional<String> authorization, boolean fresh)
            throws InterruptedException {
        SignatureVerdict verdict = rule.signers().isEmpty() ? rule.unusable() : search(key, rule, authorization, fresh);
        rule.count(verdict.isValid());
        return verdict;
    }

    /** A client's credentials are sent only to the repository that the client has named. */
    private SignatureVerdict search(Key key, Rule rule, Optional<String> authorization, boolean fresh)
            throws InterruptedException {
        SignatureSource image = authorization
                .map(header -> sources.granted(key.repository, header))
                .orElseGet(() -> sources.current(key.repository));
        Repository stored = rule.policy().signatureRepository().orElse(key.repository);
        if (authorization.isPresent() && stored.equals(key.repository)) {
            return search(key, rule, image, image);
        }
        SignatureVerdict verdict = search(key, rule, image, fresh ? sources.current(stored) : sources.recorded(stored));
        return verdict.isValid() || fresh ? verdict : search(key, rule, image, sources.current(stored));
    }

    private SignatureVerdict search(Key key, Rule rule, SignatureSource image, SignatureSource signatures)
            throws InterruptedException {
        return new ImageCheck(rule, key.repository, image, signatures, clock.instant()).run(key.root, key.platform);
    }
}
