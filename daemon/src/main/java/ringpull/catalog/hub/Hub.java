package ringpull.catalog.hub;

import java.time.Duration;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Retry;
import ringpull.origin.hub.CommitFiles;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubRead;
import ringpull.origin.hub.HubReply;
import ringpull.origin.hub.HubRepository;
import ringpull.origin.hub.HubWrite;

/** The mirror's view of a model hub. The methods block. Thread-safe. */
public interface Hub {
    /**
     * Returns the hub's answer to a request without a token.
     *
     * @param path must have a {@link HubPath#source} name
     */
    Response ask(HubPath path) throws HubFailed, InterruptedException;

    /** Whether the hub's last answer for this part of the repository, without a token, was a success. Rechecks it when due. */
    boolean isAllowed(HubPath path) throws InterruptedException;

    /** The remaining time for which the hub refuses requests like this one without a token. Does not block. */
    Duration pause(HubPath path);

    /** Returns the last known answer to a request without a token. Asks other members, and not the hub. */
    Optional<Response> recall(HubPath path) throws InterruptedException;

    /** Repeats a request for some time if the hub is slow, overloaded, or asks for a short pause. */
    <T> T withRetries(Retry.Call<T, HubFailed> request) throws HubFailed, InterruptedException;

    /** See {@link ringpull.origin.hub.HubOrigin#hashedSince}. Does not block. */
    Optional<String> hashedSince(Digest file, long startNanos);

    /** See {@link ringpull.origin.hub.HubOrigin#awaitFile}. */
    boolean awaitFile(HubRead read) throws HubFailed, InterruptedException;

    /** The file lists of commits. */
    Commits commits();

    /** Returns the public list of a commit that a member has recorded, if it arrives within a short time. */
    Optional<CommitFiles> membersList(HubRepository repository, String commit) throws InterruptedException;

    /** Whether a member has a blob. Does not block. */
    boolean isHeld(Digest file);

    /** Asks for a file with a client's token, and computes its digest if the hub states none. */
    HubAnswer describe(HubPath file, String authorization) throws HubFailed, InterruptedException;

    /** Relays one client's read. The reply is neither cached nor shared. The caller closes it. */
    HubReply askFor(HubRead read) throws HubFailed, InterruptedException;

    /** Passes a client's write on to the hub. The caller closes the reply. */
    HubReply write(HubWrite write) throws HubFailed, InterruptedException;

    /** Whether a recent {@link #write} may have outdated the earlier answers for this path. Does not block. */
    boolean wasJustWritten(HubPath path);

    /**
     * @param age of the cached answer, if the hub is unreachable
     * @param isLimited whether it may be outdated, and stands in for a rate limit that a token may escape
     */
    record Response(HubAnswer answer, Optional<Duration> age, boolean isLimited) {
        public Response(HubAnswer answer, Optional<Duration> age) {
            this(answer, age, false);
        }
    }
}
