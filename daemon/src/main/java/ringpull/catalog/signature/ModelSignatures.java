package ringpull.catalog.signature;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import ringpull.catalog.hub.Hub;
import ringpull.catalog.hub.HubFailed;
import ringpull.catalog.hub.ModelFiles;
import ringpull.catalog.hub.ModelListing;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.config.Policy;
import ringpull.core.limits.Caches;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Tasks;
import ringpull.origin.hub.CommitFiles;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubQuestion;
import ringpull.origin.hub.HubRepository;

/** Checks models against the policies. Members pass signatures on, but each node verifies them itself. Thread-safe. */
public final class ModelSignatures {
    private static final FoldedLog log = FoldedLog.of(ModelSignatures.class);
    private static final int CACHE_BYTES = 8 << 20;
    private static final int NAMES_MAX = 4_096;

    /** For so long a branch stays at its commit, so that a loader's requests do not each cost a request to the hub's API. */
    private static final Duration BRANCH_LASTS = Duration.ofSeconds(5);

    private static final Duration LASTS = Duration.ofMinutes(1);
    private static final Duration BRIEFLY = Duration.ofSeconds(1);

    private final Rules rules;
    private final Hub hub;
    private final ModelCheck check;
    private final VerdictLog verdicts;
    private final RecentChecks<Key, SignedModel> atCommits = new RecentChecks<>(
            CACHE_BYTES, SignedModel::memoryBytes, model -> model.verdict().refuses() ? BRIEFLY : LASTS);
    private final RecentChecks<Key, SignedModel> atBranches = new RecentChecks<>(
            CACHE_BYTES, SignedModel::memoryBytes, model -> model.verdict().refuses() ? BRIEFLY : BRANCH_LASTS);
    private final RecentChecks<Key, Boolean> warnings = new RecentChecks<>(NAMES_MAX, _ -> LASTS);
    private final RecentChecks<Key, Optional<HubRepository>> names =
            new RecentChecks<>(NAMES_MAX, name -> name.isPresent() ? LASTS : BRIEFLY);

    /** The same without expiry, for outages. */
    private final Map<HubRepository, HubRepository> lastNames = Caches.map(NAMES_MAX);

    /** @param token the hash of the caller's credentials: a result is only for those whom the hub has answered */
    private record Key(HubRepository repository, String revision, Optional<Digest> token, List<Rule> rules) {
        static Key of(HubRepository repository, String revision, Optional<String> authorization, List<Rule> rules) {
            return new Key(
                    repository.inLowerCase(),
                    revision,
                    authorization.map(header -> Digest.of(header.getBytes(StandardCharsets.UTF_8))),
                    rules);
        }
    }

    ModelSignatures(Rules rules, Hub hub, ModelCheck check, VerdictLog verdicts) {
        this.rules = rules;
        this.hub = hub;
        this.check = check;
        this.verdicts = verdicts;
    }

    boolean enforcesAny() {
        return rules.any(policy -> policy.enforces() && !policy.models().isEmpty());
    }

    /**
     * Whether an enforcing policy covers the repository that a path of the hub leads to. If a policy only warns, the model is
     * checked in the background.
     */
    public boolean isEnforced(HubPath path, Optional<String> authorization) throws HubFailed, InterruptedException {
        Optional<HubQuestion> question = HubQuestion.of(path);
        String revision = question.map(HubQuestion::revision).orElse(HubQuestion.DEFAULT_BRANCH);
        if (enforcesAny()) {
            List<HubRepository> candidates = candidates(path, question);
            if (Rule.enforce(rules.of(candidates.stream().limit(1).toList()))) {
                return true;
            }
            // A further reading of the path counts only if the hub has such a repository.
            for (HubRepository repository : candidates) {
                Optional<HubRepository> current = currentName(repository, revision, authorization);
                if (current.isPresent()) {
                    if (Rule.enforce(rules.of(List.of(repository, current.get())))) {
                        return true;
                    }
                    break;
                }
            }
        }
        if (question.isPresent()
                && question.get().route() == HubQuestion.Route.FILE
                && rules.any(policy -> !policy.enforces() && !policy.models().isEmpty())) {
            HubRepository repository = question.get().repository();
            var _ = warnings.get(
                    Key.of(repository, revision, authorization, List.of()),
                    () -> warn(repository, revision, authorization));
        }
        return false;
    }

    /** The name that the request's route implies comes first, in the client's spelling: some hubs do not ignore case. */
    private static List<HubRepository> candidates(HubPath path, Optional<HubQuestion> question) throws HubFailed {
        List<HubRepository> candidates = new ArrayList<>(HubRoutes.repositories(path.text()));
        if (question.isPresent()
                && candidates.remove(question.get().repository().inLowerCase())) {
            candidates.addFirst(question.get().repository());
        }
        return candidates;
    }

    private boolean warn(HubRepository repository, String revision, Optional<String> authorization)
            throws InterruptedException {
        try {
            return verify(repository, revision, authorization).isPresent();
        } catch (HubFailed e) {
            if (!rules.of(List.of(repository)).isEmpty()) {
                verdicts.report(
                        repository,
                        revision,
                        new SignatureVerdict(
                                SignatureVerdict.State.UNAVAILABLE, Policy.Mode.WARN, String.valueOf(e.getMessage())));
            }
            return false;
        }
    }

    /** The policies of a repository: those of this name, and of the name that it has now if it was renamed. */
    private List<Rule> rules(HubRepository repository, String revision, Optional<String> authorization)
            throws HubFailed, InterruptedException {
        if (!rules.any(policy -> !policy.models().isEmpty())) {
            return List.of();
        }
        return rules.of(List.of(
                repository, currentName(repository, revision, authorization).orElse(repository)));
    }

    /** Empty if the hub does not show the repository to the caller. */
    private Optional<HubRepository> currentName(
            HubRepository repository, String revision, Optional<String> authorization)
            throws HubFailed, InterruptedException {
        return await(names.get(Key.of(repository, revision, authorization, List.of()), () -> {
            try {
                Optional<HubRepository> name = askName(repository, revision, authorization);
                name.ifPresent(current -> lastNames.put(repository.inLowerCase(), current));
                return name;
            } catch (HubFailed e) {
                return Optional.of(Optional.ofNullable(lastNames.get(repository.inLowerCase()))
                        .orElseThrow(() -> e));
            }
        }));
    }

    private Optional<HubRepository> askName(HubRepository repository, String revision, Optional<String> authorization)
            throws HubFailed, InterruptedException {
        try {
            return Optional.of(new HubRepository(
                    repository.kind(), ModelListing.currentName(hub, repository, revision, Optional.empty())));
        } catch (HubFailed e) {
            if (authorization.isEmpty() && !e.isNotFound()) {
                throw e;
            }
        }
        try {
            return authorization.isEmpty()
                    ? Optional.empty()
                    : Optional.of(new HubRepository(
                            repository.kind(), ModelListing.currentName(hub, repository, revision, authorization)));
        } catch (HubFailed e) {
            if (e.isNotFound()) {
                return Optional.empty();
            }
            throw e;
        }
    }

    /** Checks a model for which {@link #isEnforced} holds. */
    public SignedModel signed(HubRepository repository, String revision, Optional<String> authorization)
            throws HubFailed, InterruptedException {
        List<Rule> covering = rules(repository, revision, authorization);
        if (!Rule.enforce(covering)) {
            throw new HubFailed(
                    Reason.UNSIGNED,
                    "the signature policy refuses a path that may lead to another repository than "
                            + repository.name());
        }
        return signed(repository, revision, authorization, covering);
    }

    private SignedModel signed(
            HubRepository repository, String revision, Optional<String> authorization, List<Rule> covering)
            throws HubFailed, InterruptedException {
        return await((HubPath.isCommit(revision) ? atCommits : atBranches)
                .get(
                        Key.of(repository, revision, authorization, covering),
                        () -> report(check.run(repository, revision, authorization, covering))));
    }

    private SignedModel report(SignedModel model) {
        verdicts.report(model.repository(), model.commit(), model.verdict());
        return model;
    }

    /** Reports that the hub names another digest for a file than the signature does. */
    public SignedModel changed(SignedModel model, String path) {
        return report(model.changed(path, Policy.Mode.ENFORCE));
    }

    /** Returns the files that commands, volumes and prefetching may get. */
    public ModelFiles admit(ModelFiles listed, Optional<String> authorization) throws HubFailed, InterruptedException {
        HubRepository repository =
                new HubRepository(listed.name().kind(), listed.name().repository());
        List<Rule> covering = enforcesAny() ? rules(repository, listed.name().revision(), authorization) : List.of();
        if (!Rule.enforce(covering)) {
            var _ = warn(repository, listed.commit(), authorization);
            return listed;
        }
        SignedModel model = signed(repository, listed.commit(), authorization, covering);
        Optional<String> changed = changed(model, listed);
        CommitFiles signed = (changed.isPresent() ? changed(model, changed.get()) : model).admitted();
        List<ModelFiles.File> files = listed.files().stream()
                .filter(file -> signed.find(file.path())
                        .filter(entry -> !entry.isFolder())
                        .isPresent())
                .toList();
        if (files.isEmpty()) {
            throw new HubFailed(
                    Reason.UNSIGNED,
                    "the signature policy refuses " + listed.name() + ": " + SignedModel.SIGNATURE
                            + " lists none of the selected files");
        }
        return new ModelFiles(
                listed.name(), listed.commit(), listed.age(), files, listed.record(), listed.authorization());
    }

    /** The first file whose digest is not the signed one. */
    private static Optional<String> changed(SignedModel model, ModelFiles listed) {
        return listed.files().stream()
                .filter(file -> file.digest().isPresent()
                        && model.files()
                                .flatMap(signed -> signed.find(file.path()))
                                .filter(entry -> !entry.digest().equals(file.digest()))
                                .isPresent())
                .map(ModelFiles.File::path)
                .findFirst();
    }

    /** Checks a model now, with the digests of all its files. Empty if no policy covers it. */
    public Optional<SignedModel> verify(HubRepository repository, String revision, Optional<String> authorization)
            throws HubFailed, InterruptedException {
        List<Rule> covering = rules(repository, revision, authorization);
        if (covering.isEmpty()) {
            return Optional.empty();
        }
        SignedModel model = check.run(repository, revision, authorization, covering);
        if (model.files().isEmpty()) {
            return Optional.of(report(model));
        }
        ModelFiles listed = check.list(repository, model.commit(), "", authorization);
        for (ModelFiles.File file : listed.files()) {
            if (file.digest().isEmpty() && model.files().get().find(file.path()).isPresent()) {
                throw new HubFailed(Reason.UNREACHABLE, "the digest of " + file.path() + " is unknown: " + file.note());
            }
        }
        return Optional.of(report(changed(model, listed)
                .map(path -> model.changed(path, Rule.mode(covering)))
                .orElse(model)));
    }

    /** Whether an enforcing policy covers this very name. The hub is not asked whether the repository was renamed. */
    public boolean enforces(HubRepository repository) {
        return Rule.enforce(rules.of(List.of(repository)));
    }

    /** Checks a published version that is served as this model, without the hub. Empty if no policy covers it. */
    public Optional<SignedModel> verifyPublished(HubRepository repository, CommitFiles files)
            throws HubFailed, InterruptedException {
        List<Rule> covering = rules.of(List.of(repository));
        return covering.isEmpty()
                ? Optional.empty()
                : Optional.of(await(atCommits.get(
                        Key.of(repository, files.commit(), Optional.empty(), covering),
                        () -> report(check.runPublished(repository, files, covering)))));
    }

    /** The last verdict of a commit since the daemon started. */
    public Optional<SignatureVerdict> last(HubRepository repository, String commit) {
        return verdicts.last(repository, commit);
    }

    private static <T> T await(CompletableFuture<T> check) throws HubFailed, InterruptedException {
        return Tasks.result(check, failure -> switch (failure) {
            case HubFailed failed -> failed;
            case RecentChecks.Busy busy -> new HubFailed(Reason.BUSY, String.valueOf(busy.getMessage()));
            case IllegalArgumentException invalid ->
                new HubFailed(Reason.MALFORMED, String.valueOf(invalid.getMessage()));
            default -> {
                log.error("internal error while checking the signature of a model", failure);
                yield new HubFailed(Reason.DEFECT, "an internal error in the daemon, see its log");
            }
        });
    }
}
