package ringpull.catalog.signature;

import java.io.IOException;
import java.net.URI;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import ringpull.catalog.hub.Hub;
import ringpull.catalog.hub.HubFailed;
import ringpull.catalog.hub.ModelName;
import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.config.Policy;
import ringpull.core.limits.Timeouts;
import ringpull.core.metrics.Meters;
import ringpull.core.text.Problem;
import ringpull.core.trace.Journal;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubQuestion;
import ringpull.origin.hub.HubRepository;
import ringpull.store.NamedContent;
import ringpull.store.StoredBlob;

/** The signature policies of this node. It exists only if the configuration has one. Thread-safe. */
public final class Signatures {
    /** A {@code [[policy]]} table, and the checks that it has decided since the start. */
    public record Table(Policy policy, long passed, long failed) {}

    private final Rules rules;
    private final VerdictLog verdicts;
    private final ImageSignatures images;
    private final ModelSignatures models;
    private final Supplier<List<URI>> hubEndpoints;

    /** @param hubEndpoints the current base URLs of the model hub */
    public Signatures(
            List<Policy> policies,
            SignatureSources sources,
            Hub hub,
            Supplier<List<URI>> hubEndpoints,
            ModelCheck check,
            VerifierWatch watch,
            Journal journal,
            Meters meters,
            InstantSource clock,
            Timeouts timeouts) {
        rules = new Rules(policies);
        verdicts = new VerdictLog(journal, meters);
        images = new ImageSignatures(rules, sources, verdicts, watch, clock, timeouts);
        models = new ModelSignatures(rules, hub, check, verdicts);
        this.hubEndpoints = hubEndpoints;
    }

    /** Fails if a pattern can match no name, or a file cannot be used. Changes nothing. */
    public static void check(List<Policy> policies) throws IOException {
        List<String> problems =
                new Rules(policies).problems().stream().map(Problem::text).toList();
        if (!problems.isEmpty()) {
            throw new IOException(String.join("; ", problems));
        }
    }

    public List<Table> tables() {
        return rules.tables();
    }

    public ImageSignatures images() {
        return images;
    }

    public ModelSignatures models() {
        return models;
    }

    /** Fails for the hub's own URL of a file that a policy enforces. */
    public void admitUrl(String url) throws PullFailed, InterruptedException {
        if (!rules.any(policy -> !policy.models().isEmpty())) {
            return;
        }
        for (String path : new Reference.Url(url).hubPaths(hubEndpoints.get())) {
            try {
                if (models.isEnforced(new HubPath(path), Optional.empty())) {
                    throw new PullFailed(
                            Reason.UNSIGNED,
                            "the signature policy refuses a model's file by its URL: write hf://org/model/file");
                }
            } catch (HubFailed | IllegalArgumentException e) {
                if (models.enforcesAny()) {
                    throw new PullFailed(
                            Reason.UNSIGNED,
                            "cannot tell whether a signature policy covers this URL: " + e.getMessage());
                }
            }
        }
    }

    /** Fails for a blob that is named by its digest alone, if this node has it from a repository that a policy enforces. */
    public void admitDigest(StoredBlob blob) throws PullFailed {
        if (blob.sources().contains(StoredBlob.ADDED)) {
            return;
        }
        for (Source source : blob.sources().stream()
                .flatMap(name -> Source.ofWire(name).stream())
                .toList()) {
            List<Rule> covering = source instanceof Repository repository
                    ? rules.of(repository)
                    : rules.of(HubPath.of(source).flatMap(HubQuestion::of).map(HubQuestion::repository).stream()
                            .toList());
            if (Rule.enforce(covering)) {
                throw new PullFailed(
                        Reason.UNSIGNED,
                        "the signature policy refuses " + blob.digest() + " by its digest alone: pull it by its name, "
                                + source);
            }
        }
    }

    /** The last verdict for {@code ls}: {@code unchecked} if there was none since the start, and empty if no policy covers the name. */
    public String label(NamedContent content) {
        Coverage coverage = coverage(content);
        return coverage.last
                .map(verdict -> verdict.state().toString())
                .orElse(coverage.rules.isEmpty() ? "" : "unchecked");
    }

    /** Whether an enforcing policy covers the name. */
    public boolean enforces(NamedContent content) {
        return Rule.enforce(coverage(content).rules);
    }

    /** Whether the last check of this version has found a valid signature. */
    public boolean hasVerified(NamedContent content) {
        return coverage(content)
                .last
                .map(SignatureVerdict::state)
                .filter(state -> state == SignatureVerdict.State.VERIFIED || state == SignatureVerdict.State.PARTIAL)
                .isPresent();
    }

    private record Coverage(List<Rule> rules, Optional<SignatureVerdict> last) {
        static final Coverage NONE = new Coverage(List.of(), Optional.empty());
    }

    private Coverage coverage(NamedContent content) {
        try {
            if (content.kind() == NamedContent.Kind.MODEL
                    && Reference.parse(content.name()) instanceof Reference.Model model) {
                ModelName name = ModelName.of(model);
                HubRepository repository = new HubRepository(name.kind(), name.repository());
                return new Coverage(rules.of(List.of(repository)), verdicts.last(repository, content.version()));
            }
            return content.kind() == NamedContent.Kind.IMAGE
                            && ImageName.parse(content.name()).source() instanceof Repository repository
                    ? new Coverage(rules.of(repository), verdicts.last(repository, content.version()))
                    : Coverage.NONE;
        } catch (IllegalArgumentException e) {
            return Coverage.NONE; // recorded under its digest
        }
    }

    /** The note for a pull that was admitted. Empty if the image is verified, or no policy covers it. */
    public Optional<String> note(ImageName name, Digest root) {
        if (!(name.source() instanceof Repository repository) || !images.covers(repository)) {
            return Optional.empty();
        }
        Optional<SignatureVerdict> last = verdicts.last(repository, root.toString());
        return last.isPresent()
                ? note(name, last.get())
                : Optional.of("the signature check of " + name + " has not ended yet: see ringpull verify --signature");
    }

    /** The same for a model. The verdict of a partly signed one names the files that are left out. */
    public Optional<String> note(ModelName name, String commit) {
        return verdicts.last(new HubRepository(name.kind(), name.repository()), commit)
                .flatMap(verdict -> note(name, verdict));
    }

    private static Optional<String> note(Object name, SignatureVerdict verdict) {
        return verdict.state() == SignatureVerdict.State.VERIFIED
                ? Optional.empty()
                : Optional.of("the signature verdict of " + name + " is " + verdict);
    }

    /** The patterns and the files that cannot be used. */
    public List<Problem> fileProblems() {
        return rules.problems();
    }
}
