package ringpull.catalog.signature;

import java.util.Optional;
import ringpull.catalog.hub.HubFailed;
import ringpull.core.blob.Reason;
import ringpull.core.config.Policy;
import ringpull.origin.hub.CommitFiles;
import ringpull.origin.hub.HubRepository;

/**
 * One commit of a model, compared with its signature.
 *
 * @param files {@code model.sig} and the files that it lists, with the signed digests; empty unless an enforcing policy would
 *     accept the signature
 */
public record SignedModel(
        HubRepository repository, String commit, SignatureVerdict verdict, Optional<CommitFiles> files) {
    public static final String SIGNATURE = "model.sig";

    /** @throws HubFailed if the policy refuses the model */
    public CommitFiles admitted() throws HubFailed {
        if (files.isEmpty() || verdict.refuses()) {
            throw new HubFailed(Reason.UNSIGNED, verdict.refusal(this));
        }
        return files.get();
    }

    int memoryBytes() {
        return (8 << 10) + files.map(CommitFiles::memoryBytes).orElse(0);
    }

    /** The same model, after the hub has named another digest for a signed file. */
    SignedModel changed(String path, Policy.Mode mode) {
        return new SignedModel(
                repository,
                commit,
                new SignatureVerdict(
                        SignatureVerdict.State.INVALID, mode, path + " was changed after the model was signed"),
                Optional.empty());
    }

    @Override
    public String toString() {
        return VerdictLog.name(repository, commit);
    }
}
