package ringpull.catalog.signature;

import java.io.IOException;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import ringpull.catalog.hub.Hub;
import ringpull.catalog.hub.HubFailed;
import ringpull.catalog.hub.ModelFiles;
import ringpull.catalog.hub.ModelListing;
import ringpull.catalog.hub.ModelName;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.PartProgress;
import ringpull.catalog.signature.SignatureVerdict.State;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Source;
import ringpull.core.config.Policy;
import ringpull.core.files.PathFilter;
import ringpull.core.manifest.ContentPart;
import ringpull.core.signature.Envelope;
import ringpull.core.signature.SignatureInvalid;
import ringpull.core.signature.SignedPayloads;
import ringpull.origin.hub.CommitFiles;
import ringpull.origin.hub.HubRepository;
import ringpull.store.BlobStore;

/** Reads a model's signature, and compares it with the hub's file list. No other file is read. Thread-safe. */
public final class ModelCheck {
    /** Enough for about 30,000 files. */
    private static final int SIGNATURE_BYTES_MAX = 8 << 20;

    private static final int NAMED_MAX = 5;

    /** model_signing leaves these out by default. */
    private static final Pattern GIT_FILE = Pattern.compile("\\.git(?:attributes|ignore|hub/.*)");

    private final Hub hub;
    private final ContentPulls pulls;
    private final BlobStore store;
    private final InstantSource clock;

    /** A signature takes several times its size in memory, so one is parsed at a time. */
    private final Object parsing = new Object();

    public ModelCheck(Hub hub, ContentPulls pulls, BlobStore store, InstantSource clock) {
        this.hub = hub;
        this.pulls = pulls;
        this.store = store;
        this.clock = clock;
    }

    /** @throws HubFailed if the hub does not give the caller the list or the signature */
    SignedModel run(HubRepository repository, String revision, Optional<String> authorization, List<Rule> rules)
            throws HubFailed, InterruptedException {
        ModelFiles found;
        try {
            found = list(repository, revision, SignedModel.SIGNATURE, authorization);
        } catch (HubFailed.NoFile e) {
            return unsigned(repository, e.commit(), rules);
        }
        String commit = found.commit();
        ModelFiles.File file = found.files().getFirst();
        if (!file.path().equals(SignedModel.SIGNATURE) || file.sizeBytes() > SIGNATURE_BYTES_MAX) {
            return unreadable(repository, commit, rules);
        }
        Digest stored = download(found, file);
        Optional<CommitFiles> recorded = hub.commits().find(repository, commit, found.authorization());
        CommitFiles all = recorded.isPresent()
                ? recorded.get()
                : ModelListing.all(hub, repository, commit, found.authorization());
        return compare(repository, all, stored, rules);
    }

    /** The same for a published version, whose files only the ring has. */
    SignedModel runPublished(HubRepository repository, CommitFiles all, List<Rule> rules)
            throws HubFailed, InterruptedException {
        CommitFiles.Entry file = all.find(SignedModel.SIGNATURE).orElse(null);
        if (file == null) {
            return unsigned(repository, all.commit(), rules);
        }
        if (file.isFolder() || file.sizeBytes() > SIGNATURE_BYTES_MAX) {
            return unreadable(repository, all.commit(), rules);
        }
        ContentPart part = ContentPart.file(file.digest().orElseThrow(), file.sizeBytes());
        return compare(repository, all, download(part, Source.RING_ONLY), rules);
    }

    private static SignedModel unsigned(HubRepository repository, String commit, List<Rule> rules) {
        return failed(repository, commit, State.UNSIGNED, rules, "it has no " + SignedModel.SIGNATURE);
    }

    private static SignedModel unreadable(HubRepository repository, String commit, List<Rule> rules) {
        return failed(
                repository,
                commit,
                State.INVALID,
                rules,
                SignedModel.SIGNATURE + " is a folder, or is larger than the limit of " + (SIGNATURE_BYTES_MAX >> 20)
                        + " MiB");
    }

    /** @param stored the signature's name in the store */
    private SignedModel compare(HubRepository repository, CommitFiles all, Digest stored, List<Rule> rules)
            throws HubFailed {
        String commit = all.commit();
        synchronized (parsing) {
            try (BlobFile blob = store.open(stored).orElseThrow(() -> new IOException("it was evicted"))) {
                Envelope envelope = Envelope.ofBundle(blob.read());
                List<SignatureVerdict> verdicts =
                        rules.stream().map(rule -> verify(envelope, rule)).toList();
                SignatureVerdict verdict =
                        verdicts.stream().reduce(SignatureVerdict::and).orElseThrow();
                Optional<CommitFiles> files = Optional.empty();
                if (!verdict.refuses() && (verdict.isValid() || Rule.enforce(rules))) {
                    Map<String, Digest> signed = new TreeMap<>(SignedPayloads.modelFiles(envelope));
                    signed.put(SignedModel.SIGNATURE, stored.content());
                    verdict = withUnlisted(verdict, all, signed);
                    files = Optional.of(select(all, signed));
                }
                for (int i = 0; i < rules.size(); i++) {
                    rules.get(i).count(verdicts.get(i).isValid());
                }
                return new SignedModel(repository, commit, verdict, files);
            } catch (SignatureInvalid e) {
                return failed(repository, commit, State.INVALID, rules, invalid(e));
            } catch (IOException e) {
                throw new HubFailed(
                        Reason.STORE_FAILED, "cannot read " + SignedModel.SIGNATURE + ": " + e.getMessage());
            }
        }
    }

    /** @param file empty for all */
    ModelFiles list(HubRepository repository, String revision, String file, Optional<String> authorization)
            throws HubFailed, InterruptedException {
        return ModelFiles.of(
                new ModelName(repository.kind(), repository.name(), revision, file, PathFilter.ALL),
                hub,
                authorization);
    }

    /** Returns the file's name in the store. */
    private Digest download(ModelFiles found, ModelFiles.File file) throws HubFailed, InterruptedException {
        String why = "cannot read " + file.path() + ": " + file.note();
        Map.Entry<ContentPart, Source> part = pulls.withStoredNames(found.parts()).entrySet().stream()
                .findFirst()
                .orElseThrow(() -> file.reason() == Reason.DENIED
                        ? new HubFailed.NeedsToken(why)
                        : new HubFailed(Reason.NOT_FOUND, why));
        return download(part.getKey(), part.getValue());
    }

    private Digest download(ContentPart part, Source source) throws HubFailed, InterruptedException {
        PartProgress end = pulls.pull(part, source);
        if (end.state() == PartProgress.State.FAILED) {
            throw new HubFailed(Reason.UNREACHABLE, "cannot read " + SignedModel.SIGNATURE + ": " + end.note());
        }
        return part.digest();
    }

    private SignatureVerdict verify(Envelope envelope, Rule rule) {
        try {
            return rule.signers().isEmpty()
                    ? rule.unusable()
                    : rule.verdict(
                            State.VERIFIED, "signed by " + rule.signers().get().verify(envelope, clock.instant()));
        } catch (SignatureInvalid e) {
            return rule.verdict(State.INVALID, invalid(e));
        }
    }

    private static String invalid(SignatureInvalid why) {
        return SignedModel.SIGNATURE + " is not valid: " + why.getMessage();
    }

    private static SignedModel failed(
            HubRepository repository, String commit, State state, List<Rule> rules, String why) {
        rules.forEach(rule -> rule.count(false));
        return new SignedModel(
                repository, commit, new SignatureVerdict(state, Rule.mode(rules), why), Optional.empty());
    }

    /** The list states no SHA-256 for a file in git, so that is compared when the file is requested. */
    private static CommitFiles select(CommitFiles all, Map<String, Digest> signed) throws SignatureInvalid {
        CommitFiles.Builder selected = new CommitFiles.Builder();
        for (Map.Entry<String, Digest> file : signed.entrySet()) {
            CommitFiles.Entry entry = all.find(file.getKey())
                    .filter(listed -> !listed.isFolder())
                    .orElseThrow(() ->
                            new SignatureInvalid("it lists " + file.getKey() + ", which the repository does not have"));
            CommitFiles.Entry known = entry.with(Optional.of(file.getValue()));
            if (!known.digest().equals(Optional.of(file.getValue()))) {
                throw new SignatureInvalid(file.getKey() + " was changed after the model was signed");
            }
            selected.add(known);
        }
        return selected.build(all.commit())
                .orElseThrow(() -> new SignatureInvalid("it lists too many files"))
                .with(all.info(), Map.of());
    }

    private static SignatureVerdict withUnlisted(
            SignatureVerdict verdict, CommitFiles all, Map<String, Digest> signed) {
        List<String> unlisted = all.entries().stream()
                .filter(entry -> !entry.isFolder()
                        && !signed.containsKey(entry.path())
                        && !GIT_FILE.matcher(entry.path()).matches())
                .map(CommitFiles.Entry::path)
                .toList();
        if (unlisted.isEmpty() || !verdict.isValid()) {
            return verdict;
        }
        String names = unlisted.stream().limit(NAMED_MAX).collect(Collectors.joining(", "))
                + (unlisted.size() > NAMED_MAX ? " and " + (unlisted.size() - NAMED_MAX) + " more" : "");
        return new SignatureVerdict(
                State.PARTIAL,
                verdict.mode(),
                verdict.detail() + "; not signed" + (verdict.mode() == Policy.Mode.ENFORCE ? ", and left out: " : ": ")
                        + names);
    }
}
