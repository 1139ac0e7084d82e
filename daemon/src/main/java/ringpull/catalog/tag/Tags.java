package ringpull.catalog.tag;

import java.time.Duration;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.limits.Wait;
import ringpull.origin.OriginException;

/** Says what a tag or a manifest's digest means at its origin now. In an outage, the origin's last answer is used. Calls block. */
public interface Tags {
    /** Resolves a name for a caller that waits briefly, and has no login of its own. */
    TagOutcome resolve(ImageName name) throws InterruptedException;

    default TagOutcome resolve(ImageName name, Asker asker) throws InterruptedException {
        return resolve(name);
    }

    /** Whether an outage would not fail the name. The origin is not asked. */
    default boolean hasRecord(ImageName name) throws InterruptedException {
        return false;
    }

    /** Returns the last answer in place of a rate limit that the caller's own login has met too. */
    default TagOutcome despiteLimit(ImageName name, TagOutcome.Unresolved limit) throws InterruptedException {
        return limit;
    }

    /**
     * What a caller can do if the lookup fails.
     *
     * @param patience how long it waits for the end of the origin's pause
     * @param mayLogIn whether it may have a login with a higher rate limit. If so, this node's 429 is no outage
     * @param denialExpected runs before the lookup has ended, if the origin will probably deny it. Must not block
     */
    record Asker(Wait patience, boolean mayLogIn, Runnable denialExpected) {
        public Asker(Wait patience, boolean mayLogIn) {
            this(patience, mayLogIn, () -> {});
        }
    }

    /** The result of resolving a tag. */
    sealed interface TagOutcome {
        /** Whether the origin has said this just now. */
        boolean isAnswer();

        /** Whether the origin has failed in a way that a client would meet too. */
        boolean isOutage();

        /** @param earlier present if the origin did not answer, and an earlier answer is used */
        record Resolved(Digest digest, String mediaType, long sizeBytes, Optional<Earlier> earlier)
                implements TagOutcome {
            @Override
            public boolean isAnswer() {
                return earlier.isEmpty();
            }

            @Override
            public boolean isOutage() {
                return earlier.isPresent();
            }
        }

        /** @param retryAfter when another lookup may succeed; zero unless the origin is paused */
        record Unresolved(Reason reason, String detail, Duration retryAfter, Cause cause) implements TagOutcome {
            public Unresolved(Reason reason, String detail) {
                this(reason, detail, Duration.ZERO, Cause.OTHER);
            }

            static Unresolved of(OriginException failure) {
                Cause cause;
                if (failure.extent() != OriginException.Extent.NONE) {
                    cause = Cause.REFUSAL;
                } else if (failure.status() == 429) {
                    cause = Cause.LIMIT;
                } else {
                    cause = failure.isOutage() ? Cause.OUTAGE : Cause.OTHER;
                }
                return new Unresolved(
                        failure.reason(), String.valueOf(failure.getMessage()), failure.retryAfter(), cause);
            }

            /** Returns this failure with an addition to its text. */
            Unresolved because(String more) {
                return new Unresolved(reason, detail + "; " + more, retryAfter, cause);
            }

            @Override
            public boolean isAnswer() {
                return cause == Cause.REFUSAL;
            }

            @Override
            public boolean isOutage() {
                return cause == Cause.OUTAGE;
            }
        }
    }

    /** Why a name does not resolve, which decides whether a record may take the place of the answer. */
    enum Cause {
        /** The origin's own answer. */
        REFUSAL,
        /** See {@link OriginException#isOutage}. */
        OUTAGE,
        /** A 429, which is an outage only for the credentials that have met it. */
        LIMIT,
        /** A fault that a client may not meet. */
        OTHER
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
