package ringpull.catalog.tag;

import java.time.Duration;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.limits.NameRequest;
import ringpull.core.limits.Wait;
import ringpull.origin.NextStep.Login;
import ringpull.origin.OriginException;
import ringpull.origin.OriginReply;

/** Says what a tag or a manifest's digest means at its origin now. In an outage, the origin's last answer is used. Calls block. */
public interface Tags {
    /** Resolves a name for a caller that waits briefly, and has no login of its own. */
    default TagOutcome resolve(ImageName name) throws InterruptedException {
        return resolve(name, new Asker(Wait.ORIGIN_FAULT_RUNTIME, NameRequest.HEAD, Login.NONE));
    }

    TagOutcome resolve(ImageName name, Asker asker) throws InterruptedException;

    /**
     * Checks the download of a manifest in a pull whose name has just been resolved. Only a refusal fails that, because some clients
     * cannot fall back to the registry any more.
     *
     * @param root the manifest itself, or the index that lists it
     */
    Optional<TagOutcome.Unresolved> refusal(ImageName manifest, TagOutcome.Resolved root) throws InterruptedException;

    /** Whether an outage would not fail the name. The origin is not asked. */
    boolean hasRecord(ImageName name) throws InterruptedException;

    /** Returns the last answer in place of a rate limit that the caller's own login has met too. */
    TagOutcome despiteLimit(ImageName name, TagOutcome.Unresolved limit) throws InterruptedException;

    /**
     * What a caller can do if the lookup fails.
     *
     * @param patience how long it waits for the end of the origin's pause
     * @param login {@link Login#AT_CLIENT} if it may have a login, which it tries itself after a refusal or a rate limit
     * @param denialExpected runs before the lookup has ended, if the origin will probably deny it. Must not block
     */
    record Asker(Wait patience, NameRequest request, Login login, Runnable denialExpected) {
        public Asker(Wait patience, NameRequest request, Login login) {
            this(patience, request, login, () -> {});
        }
    }

    /** The result of resolving a tag. */
    sealed interface TagOutcome {
        /** Whether the origin has said this just now. */
        boolean isAnswer();

        /** Whether the name is unresolved because of a fault that a client would meet too. */
        default boolean isOutage() {
            return this instanceof Unresolved failure && failure.reply.isOutage();
        }

        /** @param earlier present if the origin did not answer, and an earlier answer is used */
        record Resolved(Digest digest, String mediaType, long sizeBytes, Optional<Earlier> earlier)
                implements TagOutcome {
            @Override
            public boolean isAnswer() {
                return earlier.isEmpty();
            }
        }

        /** @param retryAfter when another lookup may succeed; zero unless the origin is paused */
        record Unresolved(Reason reason, String detail, Duration retryAfter, OriginReply reply) implements TagOutcome {
            public Unresolved(Reason reason, String detail) {
                this(reason, detail, Duration.ZERO, OriginReply.of(reason));
            }

            static Unresolved of(OriginException failure) {
                return new Unresolved(
                        failure.reason(), String.valueOf(failure.getMessage()), failure.retryAfter(), failure.reply());
            }

            /** Returns this failure with an addition to its text. */
            Unresolved because(String more) {
                return new Unresolved(reason, detail + "; " + more, retryAfter, reply);
            }

            @Override
            public boolean isAnswer() {
                return reply == OriginReply.REFUSED;
            }
        }
    }

    /**
     * An earlier answer of the origin.
     *
     * @param age the time since the origin answered
     * @param member the name of the member that received the answer; empty for this node
     * @param why why the origin did not answer now
     */
    record Earlier(Duration age, String member, String why) {
        /** The text for logs and traces. */
        @Override
        public String toString() {
            String whom = member.isEmpty() ? "" : " to " + member;
            return "what the registry said" + whom + " " + text(age) + " ago stands in: " + why;
        }

        static String text(Duration age) {
            return age.toHours() >= 2
                    ? age.toHours() + " h"
                    : age.toMinutes() >= 2 ? age.toMinutes() + " min" : age.toSeconds() + " s";
        }
    }
}
