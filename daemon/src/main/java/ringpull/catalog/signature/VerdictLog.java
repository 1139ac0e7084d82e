package ringpull.catalog.signature;

import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import ringpull.catalog.hub.ModelFiles;
import ringpull.catalog.hub.ModelName;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.config.Policy;
import ringpull.core.files.PathFilter;
import ringpull.core.limits.Caches;
import ringpull.core.limits.FoldedLog;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.origin.hub.HubRepository;

/** Reports each verdict to the journal, the metric and the log, and remembers the last one of each name and version. Thread-safe. */
final class VerdictLog {
    private static final FoldedLog log = FoldedLog.of(VerdictLog.class);
    private static final int VERDICTS_MAX = 8_192;

    private final Journal journal;
    private final Meters meters;
    private final Map<String, SignatureVerdict> last = Caches.map(VERDICTS_MAX);

    VerdictLog(Journal journal, Meters meters) {
        this.journal = journal;
        this.meters = meters;
        for (SignatureVerdict.State state : SignatureVerdict.State.values()) {
            for (Policy.Mode mode : Policy.Mode.values()) {
                List.of("image", "model")
                        .forEach(kind -> meters.checkedSignatures(0, kind, mode.toString(), state.toString()));
            }
        }
    }

    void report(Repository repository, Digest root, SignatureVerdict verdict) {
        report("image", repository + "@" + root, root, verdict);
    }

    void report(HubRepository repository, String commit, SignatureVerdict verdict) {
        report("model", name(repository, commit), ModelFiles.mark(commit), verdict);
    }

    private void report(String kind, String name, Digest traced, SignatureVerdict verdict) {
        meters.checkedSignatures(
                1, kind, verdict.mode().toString(), verdict.state().toString());
        journal.note(traced, "signature", "", 0, verdict.toString());
        if (!verdict.equals(last.put(name.toLowerCase(Locale.ROOT), verdict))
                && verdict.state() != SignatureVerdict.State.VERIFIED) {
            log.warn("the signature of {}: {}", name, verdict);
        }
    }

    Optional<SignatureVerdict> last(Repository repository, String root) {
        return Optional.ofNullable(last.get(repository + "@" + root));
    }

    Optional<SignatureVerdict> last(HubRepository repository, String commit) {
        return Optional.ofNullable(last.get(name(repository, commit).toLowerCase(Locale.ROOT)));
    }

    static String name(HubRepository repository, String revision) {
        return new ModelName(repository.kind(), repository.name(), revision, "", PathFilter.ALL).toString();
    }
}
