package ringpull.catalog.image;

import ringpull.core.blob.ContentFailure;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.text.Remedy;
import ringpull.origin.OriginReply;

/** A name or one of its blobs cannot be resolved or pulled. The message includes advice. */
public final class PullFailed extends Exception implements ContentFailure {
    private final Reason reason;
    private final String subject;
    private final String detail;
    private final String advice;
    private final boolean isHidden;
    private final OriginReply reply;

    public PullFailed(Reason reason, String message) {
        this(reason, "", message, "", false);
    }

    private PullFailed(Reason reason, String subject, String detail, String advice, boolean isHidden) {
        this(reason, subject, detail, advice, isHidden, OriginReply.of(reason));
    }

    private PullFailed(
            Reason reason, String subject, String detail, String advice, boolean isHidden, OriginReply reply) {
        super(prefix(subject) + detail + advice);
        this.reason = reason;
        this.subject = subject;
        this.detail = detail;
        this.advice = advice;
        this.isHidden = isHidden;
        this.reply = reply;
    }

    /** Builds the message from the subject, the cause, and the advice for this reason, if any. */
    static PullFailed of(String what, Reason reason, String detail) {
        if ((reason == Reason.FORBIDDEN && !detail.isEmpty()) || Remedy.isIn(detail)) {
            return withoutAdvice(what, reason, detail); // each refusal names its own rule or fix
        }
        return new PullFailed(reason, what, detail.isEmpty() ? reason.toString() : detail, advice(reason), false);
    }

    static PullFailed withoutAdvice(String what, Reason reason, String detail) {
        return new PullFailed(reason, what, detail, "", false);
    }

    /** The origin hides content from callers without credentials, so the content may also not exist. */
    public static PullFailed hidden(String message) {
        return new PullFailed(Reason.DENIED, "", message, "", true);
    }

    /** The same failure with other advice, which begins with its punctuation. */
    public PullFailed withAdvice(String other) {
        return new PullFailed(reason, subject, detail, other, isHidden, reply);
    }

    /** The same failure, caused by this reply to the lookup of a name. */
    public PullFailed after(OriginReply lookup) {
        return new PullFailed(reason, subject, detail, advice, isHidden, lookup);
    }

    public OriginReply reply() {
        return reply;
    }

    private static String prefix(String subject) {
        return subject.isEmpty() ? "" : subject + ": ";
    }

    /** The message for a line that already has this name. */
    public String messageFor(String name) {
        return prefix(subject.equals(name) ? "" : subject) + detail + advice;
    }

    /** Describes a blob for a message. */
    static String blob(String role, Digest digest, Source source) {
        return "the " + role + " " + digest + (source instanceof Repository ? " of " + source : "");
    }

    /** The message with advice that applies to the source: that of a registry does not to a hub or a web server. */
    String about(Source source) {
        String cause = prefix(subject) + detail;
        if (Remedy.isIn(detail)) {
            return cause;
        }
        return switch (source) {
            case Grant grant -> about(grant.from());
            case Source.Hub _ ->
                cause
                        + switch (reason) {
                            case DENIED -> ". The hub requires a token with access to it";
                            case FORBIDDEN, UNREACHABLE -> ". Check [hub] endpoints, and the network to them";
                            default -> advice;
                        };
            case Source.Url _ ->
                cause
                        + switch (reason) {
                            case DENIED -> ""; // the detail has the advice that fits the server's answer
                            case UNREACHABLE -> ". Check the network to the server";
                            default -> advice;
                        };
            default -> cause + advice;
        };
    }

    @Override
    public Reason reason() {
        return reason;
    }

    @Override
    public boolean notFound() {
        return isHidden || reason == Reason.NOT_FOUND || reason == Reason.NOT_HELD || reason == Reason.NO_PLATFORM;
    }

    private static String advice(Reason reason) {
        return switch (reason) {
            case DENIED ->
                ". If the image is private, " + Remedy.LOG_IN
                        + ". The image then stays private, and ringpull ls lists it";
            case FORBIDDEN -> ". If you trust this registry, name it under [[registry]] in the configuration";
            case UNREACHABLE -> ". Check the registry's endpoints in the configuration, and the network to them";
            case BUSY -> ". Try again later";
            case STORE_FULL -> ". ringpull status shows whether [store] quota, min_free or max_blobs limits the store";
            case STALLED -> ". The daemon continues the download in the background; see ringpull trace";
            default -> "";
        };
    }
}
