package ringpull.core.blob;

import java.util.Locale;

/** Why a request or a download ended as it did. Users see the labels in metrics, error bodies and traces, so they never change. */
public enum Reason {
    /** The request was answered. */
    OK,
    /** The hub's response was passed on. */
    RELAYED,
    /** The registry's request to log in was passed on. */
    CHALLENGE,
    /** The origin says that the content does not exist. */
    NOT_FOUND,
    /** The origin refuses the credentials, or requires some. */
    DENIED,
    /** A signature policy refuses the content. */
    UNSIGNED,
    /** This node is not allowed to contact the origin. */
    FORBIDDEN,
    /** The origin does not answer, or answers with a server error. */
    UNREACHABLE,
    /** The origin or this node limits requests. */
    BUSY,
    /** The origin's response or a manifest is invalid. */
    MALFORMED,
    /** A size limit was exceeded. */
    TOO_LARGE,
    /** The origin's bytes do not match the digest. */
    ORIGIN_INCONSISTENT,
    /** No reachable member has the blob, and no origin can be asked. */
    NOT_HELD,
    /** Bytes that came from members do not match the digest. */
    UNPROVEN,
    /** Sources disagree about a blob's size. */
    SIZE_DIFFERS,
    /** Nothing arrived in time. */
    STALLED,
    /** Too many downloads are running. */
    OVERLOADED,
    STORE_FULL,
    STORE_FAILED,
    /** A stored blob no longer matches its digest. */
    DAMAGED,
    /** The daemon is stopping. */
    STOPPED,
    /** An internal error. */
    DEFECT,
    /** An image has no manifest for the requested platform. */
    NO_PLATFORM,
    /** A blob was requested as a manifest. */
    NOT_MANIFEST,
    /** The client disconnected. */
    HUNG_UP,
    /** The client's address is not allowed. */
    STRANGER,
    /** The request names no registry. */
    NO_REGISTRY,
    /** The digest is not a SHA-256. */
    OTHER_ALGORITHM,
    NAME_INVALID,
    TAG_INVALID,
    DIGEST_INVALID,
    UNSUPPORTED,
    METHOD_NOT_ALLOWED,
    MANY_RANGES,
    NOT_SATISFIABLE,
    MALFORMED_REQUEST;

    /** The gRPC trailer in which a failed call on the control socket has its label. */
    public static final String TRAILER = "ringpull-reason";

    /** Whether an origin may be refusing the caller. Some hide private content with 404. */
    public boolean isRefusal() {
        return this == DENIED || this == NOT_FOUND;
    }

    /** Whether the store is full or failing, so that a second request bypasses it. */
    public boolean isOfStore() {
        return this == STORE_FULL || this == STORE_FAILED;
    }

    /** The label, such as {@code not_found}. */
    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
