package ringpull.catalog.hub;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import ringpull.catalog.tag.RepositoryAccess;
import ringpull.core.blob.Source;
import ringpull.origin.OriginException;
import ringpull.origin.hub.AnonymousAccess;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubOrigin;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubScope;
import ringpull.origin.hub.HubScope.Part;

/** Translates the hub's responses to anonymous requests into the ring's records of access. Thread-safe. */
public final class HubAccess implements AnonymousAccess {
    private final RepositoryAccess records;

    public HubAccess(RepositoryAccess records) {
        this.records = records;
    }

    @Override
    public void record(HubPath path, int status, Map<String, String> headers) {
        HubScope.refusedBy(path, status, headers).forEach(scope -> records.record(scope.name(), false));
        HubScope.allowedBy(path, status).ifPresent(scope -> allow(scope, records::record));
    }

    /**
     * Records an answer that came from the path's home. A home answers for a commit from its cache, so such a success ends no
     * refusal and delays no recheck. It only starts the interval of a scope that has no record.
     */
    void reported(HubPath path, HubAnswer answer) {
        HubScope.refusedBy(path, answer.status(), answer.headers())
                .forEach(scope -> records.reported(scope.name(), false));
        HubScope.allowedBy(path, answer.hubStatus())
                .filter(scope -> !path.isFixed() || records.status(scope.name()) == RepositoryAccess.Status.UNKNOWN)
                .ifPresent(scope -> allow(scope, records::reported));
    }

    /** Readable files show that the whole repository is public again. */
    private void allow(HubScope scope, BiConsumer<Source, Boolean> recorder) {
        recorder.accept(scope.name(), true);
        if (scope.part() == Part.FILES) {
            Stream.of(Part.CARD, Part.API)
                    .map(scope::with)
                    .filter(this::isRefused)
                    .forEach(other -> recorder.accept(other.name(), true));
        }
    }

    @Override
    public boolean isRefused(HubPath path) {
        return guards(path).stream().anyMatch(this::isRefused);
    }

    /** Whether the hub is known to serve this part of the repository without a token. */
    boolean isAllowed(HubPath path) {
        return !isRefused(path)
                && guards(path).stream()
                        .anyMatch(scope -> records.status(scope.name()) == RepositoryAccess.Status.ALLOWED);
    }

    private boolean isRefused(HubScope scope) {
        return records.status(scope.name()).isRefusal();
    }

    /** The scopes whose refusal applies to the path. Card files are guessed by name, so FILES also guards them. */
    private static List<HubScope> guards(HubPath path) {
        return HubScope.of(path)
                .map(own -> own.part() == Part.CARD ? List.of(own, own.with(Part.FILES)) : List.of(own))
                .orElse(List.of());
    }

    /** Like {@link #isRefused}, after a recheck if one is due. Blocks for a short time. */
    boolean check(HubPath path, HubOrigin origin) throws InterruptedException {
        for (HubScope scope : guards(path)) {
            records.check(scope.name(), () -> probe(scope, path, origin));
        }
        return isRefused(path);
    }

    /** The origin records a refusal itself. A refused scope needs no probe, because each request for it goes to the hub. */
    private void probe(HubScope scope, HubPath path, HubOrigin origin) throws OriginException, InterruptedException {
        boolean allowed = !isRefused(path)
                && HubScope.of(path).equals(Optional.of(scope))
                && HubScope.allowedBy(path, origin.ask(path).hubStatus()).isPresent();
        if (!allowed) {
            throw new OriginException.NotFound(path + " does not show that " + scope.repository() + " is public");
        }
    }

    /** The answer for a refused path while the hub is unreachable. */
    HubAnswer refusal(HubPath path) {
        boolean gated = HubScope.of(path)
                .filter(scope -> !isRefused(scope.with(Part.API)))
                .isPresent();
        return new HubAnswer(
                401,
                new TreeMap<>(Map.of(
                        "x-error-code",
                        gated ? "GatedRepo" : "RepoNotFound",
                        "x-error-message",
                        "Ringpull: the hub is unavailable, and last refused this repository to clients without"
                                + " a token")),
                Optional.empty(),
                new byte[0]);
    }
}
