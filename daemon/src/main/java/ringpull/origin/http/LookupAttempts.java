package ringpull.origin.http;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.Retry;
import ringpull.origin.OriginException;
import ringpull.origin.OriginReply;
import ringpull.origin.Pauses;
import ringpull.origin.RequestKind;

/**
 * The attempts of one lookup of a name. Their failures decide together whether there is an outage: a single server error is none, and a
 * pause must not hide what the origin has really said. Used by one thread.
 */
final class LookupAttempts<T> {
    private final RequestKind kind;
    private final ResponseWatch watch;
    private final Pauses pauses;
    private final Retry.Call<T, OriginException> request;
    private final boolean hadServerError;
    private final boolean wasPaused;
    private final List<OriginException> failures = new ArrayList<>();

    LookupAttempts(RequestKind kind, ResponseWatch watch, Pauses pauses, Retry.Call<T, OriginException> request) {
        this.kind = kind;
        this.watch = watch;
        this.pauses = pauses;
        this.request = request;
        this.hadServerError = pauses.followsServerError(kind);
        this.wasPaused = pauses.followsFailure(kind);
    }

    T send() throws OriginException, InterruptedException {
        try {
            return request.run();
        } catch (OriginException e) {
            failures.add(e);
            throw e;
        }
    }

    /**
     * Repeats a first server error, or a registry's first 429, once, despite its Retry-After, as containerd does. Otherwise throws the failure that decides.
     *
     * @param last what has ended the ordinary attempts; may be a pause
     */
    T afterLast(OriginException last) throws OriginException, InterruptedException {
        if (failures.size() == 1 && isFirst(failures.getFirst().status()) && mayPass(last)) {
            try {
                return pauses.attemptDespitePause(kind, this::send);
            } catch (OriginException again) {
                if (!mayPass(again)) {
                    throw again;
                }
            }
        }
        Optional<OriginException> outage = latest(OriginReply.DOWN, last);
        if (outage.isEmpty() || !mayPass(last)) {
            throw last;
        }
        // A login may escape a rate limit, unless it needs a token server that does not answer.
        boolean canLogIn = watch.hasToken() || kind.key().requests().countAtHub();
        throw latest(OriginReply.LIMITED, last).filter(_ -> canLogIn).orElse(outage.get());
    }

    private boolean isFirst(int status) {
        return status == 429 ? !wasPaused && !kind.key().requests().countAtHub() : status != 0 && !hadServerError;
    }

    private static boolean mayPass(OriginException failure) {
        return failure.reply() == OriginReply.DOWN || failure.reply() == OriginReply.LIMITED;
    }

    /** Empty unless the origin has really given this reply. Prefers the last failure, which has the remaining pause. */
    private Optional<OriginException> latest(OriginReply reply, OriginException last) {
        return failures.reversed().stream()
                .filter(failure -> failure.reply() == reply)
                .findFirst()
                .map(failure -> last.reply() == reply ? last : failure);
    }
}
