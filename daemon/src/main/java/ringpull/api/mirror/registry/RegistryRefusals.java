package ringpull.api.mirror.registry;

import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.core.blob.Reason;
import ringpull.origin.OriginException;

/**
 * Adapts an error to the way in which a registry's clients read it. An error of the mirror must send the client to the registry at once,
 * unless it is the registry's own answer, and must then read like that answer. {@link Refusal#of} chooses the status for all clients.
 */
final class RegistryRefusals {
    private static final Pattern REFERRERS = Pattern.compile("[^?]*/referrers/[^/?]*(?:\\?.*)?");

    /** A tag under which a signature, or a list of referrers, is stored. */
    private static final Pattern ATTACHMENT =
            Pattern.compile("[^?]*/manifests/sha[0-9]{3}-[0-9a-f]{64}[^/?]*(?:\\?.*)?");

    private static final Pattern BLOB = Pattern.compile("[^?]*/blobs/[^/?]*(?:\\?.*)?");
    private static final Pattern ANY = Pattern.compile(".*");

    private static final Set<RegistryClientKind> ALL = EnumSet.allOf(RegistryClientKind.class);

    /** Changes the refusals that meet a condition, for some clients and paths. */
    private record Row(
            Set<RegistryClientKind> clients, Pattern path, Predicate<Refusal> applies, UnaryOperator<Refusal> change) {}

    /** All rows that match are applied, in this order. */
    private static final List<Row> TABLE = List.of(
            // After a 404, containerd concludes that there is no signature, and does not ask the registry.
            new Row(ALL, REFERRERS, RegistryRefusals::isDeclined, RegistryRefusals::asFailure),
            new Row(ALL, ATTACHMENT, RegistryRefusals::isDeclined, RegistryRefusals::asFailure),
            // After other codes, Docker retries a layer for more than a minute before it asks the registry.
            new Row(
                    Set.of(RegistryClientKind.DOCKER),
                    ANY,
                    why -> why.status().equals(HttpResponseStatus.FAILED_DEPENDENCY),
                    why -> why.as(why.status(), "UNSUPPORTED")),
            // Since 5.41.2, containers/image asks the registry for a layer after this code. It fails the pull after the
            // others.
            new Row(
                    Set.of(RegistryClientKind.PODMAN),
                    BLOB,
                    why -> isErrorOfContent(why.status()),
                    why -> why.as(why.status(), "BLOB_UNKNOWN")));

    private RegistryRefusals() {}

    private static boolean isDeclined(Refusal why) {
        return why.status().equals(HttpResponseStatus.NOT_FOUND) && why.reason() != Reason.NOT_FOUND;
    }

    private static Refusal asFailure(Refusal why) {
        return Refusal.failed(why.reason(), why.detail());
    }

    private static boolean isErrorOfContent(HttpResponseStatus status) {
        return status.equals(HttpResponseStatus.FORBIDDEN)
                || status.equals(HttpResponseStatus.NOT_FOUND)
                || status.equals(HttpResponseStatus.FAILED_DEPENDENCY);
    }

    static Refusal adapt(Refusal why, HttpRequest request) {
        RegistryClientKind client = RegistryClientKind.of(request);
        Refusal refusal = why;
        for (Row row : TABLE) {
            if (row.clients.contains(client)
                    && row.path.matcher(request.uri()).matches()
                    && row.applies.test(refusal)) {
                refusal = row.change.apply(refusal);
            }
        }
        return request.method().equals(HttpMethod.HEAD) ? refusal.withCauseInStatus() : refusal;
    }

    /** Turns a denial into a 404, for a client that the registry may well accept. */
    static Refusal declined(Refusal denial) {
        return denial.as(HttpResponseStatus.NOT_FOUND, "DENIED");
    }

    /** A 404 keeps the registry's code. After {@code NAME_UNKNOWN}, oras does not look for the tag that replaces the referrers API. */
    static Refusal ofList(OriginException failure) {
        Refusal refusal = Refusal.ofRepository(failure.reason(), String.valueOf(failure.getMessage()));
        String code = failure.explanation().code();
        return failure instanceof OriginException.NotFound
                ? refusal.as(refusal.status(), code.isEmpty() ? "UNSUPPORTED" : code)
                : refusal;
    }
}
