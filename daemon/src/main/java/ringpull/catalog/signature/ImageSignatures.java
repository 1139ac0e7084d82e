package ringpull.catalog.signature;

import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import ringpull.catalog.image.ImageFailed;
import ringpull.catalog.signature.SignatureVerdict.State;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.config.Policy;
import ringpull.core.limits.FoldedLog;
import ringpull.core.manifest.Platform;
import ringpull.core.signature.SignatureInvalid;
import ringpull.core.signature.StrictJson;
import ringpull.origin.SignatureTags;

/** Checks images against the policies. Members pass signatures on, but each node verifies them itself. Thread-safe. */
public final class ImageSignatures {
    private static final FoldedLog log = FoldedLog.of(ImageSignatures.class);
    private static final int RESULTS_MAX = 1_024;

    /** containerd waits 10 s for its verifier, which waits 9 s for the daemon. */
    private static final Duration RUNTIME_WAIT = Duration.ofSeconds(7);

    /** A policy that only warns delays a pull by no more than this. */
    private static final Duration WARN_WAIT = Duration.ofSeconds(1);

    private static final Duration COMMAND_WAIT = Duration.ofSeconds(90);

    /** The longest time between a client's request for a manifest and its verifier's question. */
    private static final Duration VERIFIER_FOLLOWS = Duration.ofSeconds(15);

    /** The type of the manifests that {@code ringpull add} writes. */
    private static final String ADDED = "application/vnd.unknown.artifact.v1";

    private final Rules rules;
    private final SignatureSources sources;
    private final VerdictLog verdicts;
    private final InstantSource clock;
    private final VerifierWatch watch;
    private final RecentChecks<Key, SignatureVerdict> open = new RecentChecks<>(RESULTS_MAX, ImageSignatures::lifetime);

    /** Checks with a client's credentials. The verifier has none, so it takes the result of the pull that it belongs to. */
    private final RecentChecks<Key, SignatureVerdict> granted =
            new RecentChecks<>(RESULTS_MAX, ImageSignatures::lifetime);

    private record Key(Repository repository, Digest root, Optional<Platform> platform, List<Rule> rules) {}

    ImageSignatures(Rules rules, SignatureSources sources, VerdictLog verdicts, InstantSource clock) {
        this.rules = rules;
        this.sources = sources;
        this.verdicts = verdicts;
        this.clock = clock;
        this.watch = new VerifierWatch(clock, VERIFIER_FOLLOWS);
    }

    private static Duration lifetime(SignatureVerdict verdict) {
        return verdict.refuses() ? Duration.ofSeconds(1) : Duration.ofMinutes(1);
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
    public void lookAhead(ImageName name, Digest root, Optional<String> authorization, boolean byContainerd) {
        if (name.source() instanceof Repository repository && !SignatureTags.isAttachment(name.reference())) {
            key(repository, root, Optional.of(Platform.host())).ifPresent(key -> {
                var _ = begin(key, authorization);
                if (byContainerd && Rule.enforce(key.rules)) {
                    watch.expect(name);
                }
            });
        }
    }

    /** Answers containerd's verifier. Empty if no policy covers the image. */
    public Optional<SignatureVerdict> forRuntime(String name, String digest) throws InterruptedException {
        watch.asked();
        Repository repository;
        try {
            // Unlike a user, containerd always names the registry.
            String[] parts =
                    name.replaceFirst("@.*", "").replaceFirst(":[^/]*$", "").split("/", 2);
            repository = new Repository(parts[0].replaceFirst("\\.(?=:|$)", ""), parts.length < 2 ? "" : parts[1]);
        } catch (IllegalArgumentException e) {
            return unclear(String.valueOf(e.getMessage()));
        }
        Optional<Digest> root = Digest.tryParse(digest);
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
        CompletableFuture<SignatureVerdict> check =
                granted.find(key.get(), VERIFIER_FOLLOWS).orElseGet(() -> begin(key.get(), Optional.empty()));
        return Optional.of(await(key.get(), check, Rule.enforce(key.get().rules) ? RUNTIME_WAIT : WARN_WAIT));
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
            throws ImageFailed, InterruptedException {
        Optional<SignatureVerdict> verdict = Optional.empty();
        if (Grant.origin(name.source()) instanceof Repository repository) {
            Optional<Key> key = key(repository, root, platform);
            if (key.isPresent()) {
                verdict = Optional.of(await(
                        key.get(),
                        begin(key.get(), authorization),
                        Rule.enforce(key.get().rules) ? COMMAND_WAIT : WARN_WAIT));
            }
        } else if (rules.any(Policy::enforcesImages) && !isAdded(root)) {
            verdict = unclear("a digest alone does not show which policy applies: write registry/repository@" + root);
        }
        if (verdict.filter(SignatureVerdict::refuses).isPresent()) {
            throw new ImageFailed(Reason.UNSIGNED, verdict.get().refusal(name));
        }
    }

    private boolean isAdded(Digest root) throws ImageFailed, InterruptedException {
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
    public Optional<SignatureVerdict> verify(Repository repository, Digest root, Optional<Platform> platform)
            throws InterruptedException {
        Optional<Key> key = key(repository, root, platform);
        return key.isEmpty()
                ? Optional.empty()
                : Optional.of(await(
                        key.get(),
                        open.start(
                                key.get(),
                                () -> check(key.get(), List.of(sources.shared(repository)), known -> !known.isValid())),
                        COMMAND_WAIT));
    }

    public boolean covers(Repository repository) {
        return !rules.of(repository).isEmpty();
    }

    private CompletableFuture<SignatureVerdict> begin(Key key, Optional<String> authorization) {
        Repository repository = key.repository;
        return authorization.isPresent()
                ? granted.get(
                        key, () -> check(key, List.of(sources.granted(repository, authorization.get())), _ -> false))
                : open.get(
                        key,
                        () -> check(
                                key,
                                List.of(sources.recorded(repository), sources.shared(repository)),
                                SignatureVerdict::refuses));
    }

    private SignatureVerdict await(Key key, CompletableFuture<SignatureVerdict> check, Duration wait)
            throws InterruptedException {
        String why;
        try {
            return check.get(wait.toMillis(), TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            why = "its signatures could not be read within " + wait.toSeconds() + " s";
            if (!Rule.enforce(key.rules)) {
                return new SignatureVerdict(
                        State.UNAVAILABLE, Policy.Mode.WARN, why); // the check reports its own verdict later
            }
        } catch (ExecutionException e) {
            if (e.getCause() instanceof RecentChecks.Busy busy) {
                why = String.valueOf(busy.getMessage());
            } else {
                log.error("internal error while checking the signature of {}", key.repository, e);
                why = "an internal error in the daemon, see its log";
            }
        }
        SignatureVerdict verdict = new SignatureVerdict(State.UNAVAILABLE, Rule.mode(key.rules), why);
        verdicts.report(key.repository, key.root, verdict);
        return verdict;
    }

    /** @param isDoubted the verdicts after which this node asks the registry itself */
    private SignatureVerdict check(Key key, List<SignatureSource> ways, Predicate<SignatureVerdict> isDoubted)
            throws InterruptedException {
        List<SignatureVerdict> all = new ArrayList<>();
        for (Rule rule : key.rules) {
            SignatureVerdict verdict = rule.unusable();
            if (rule.signers().isPresent()) {
                for (SignatureSource source : ways) {
                    verdict = verdict.isValid() ? verdict : check(key, rule, source);
                }
                Optional<SignatureSource> direct = sources.direct(key.repository);
                if (isDoubted.test(verdict) && direct.isPresent()) {
                    SignatureVerdict own = check(key, rule, direct.get());
                    verdict = own.state() == State.UNAVAILABLE ? verdict : own;
                }
            }
            all.add(verdict);
        }
        SignatureVerdict verdict = all.stream().reduce(SignatureVerdict::and).orElseThrow();
        verdicts.report(key.repository, key.root, verdict);
        return verdict;
    }

    private SignatureVerdict check(Key key, Rule rule, SignatureSource source) throws InterruptedException {
        return new ImageCheck(rule, key.repository, source, clock.instant()).run(key.root, key.platform);
    }

    List<String> problems() {
        return watch.problems();
    }
}
