package ringpull.catalog.tag;

import java.time.Duration;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;

/** Resolves tags at their origin. While the origin is unreachable, its last known answer is used. */
public interface Tags {
    /** Blocks on the origin; call it on a virtual thread. */
    TagOutcome resolve(ImageName tag) throws InterruptedException;

    /** Like {@link #resolve}, for a caller that has its own answer for outages and rate limits. It should not use an earlier one. */
    default TagOutcome current(ImageName tag) throws InterruptedException {
        return resolve(tag);
    }

    /** Resolves a tag again while its origin is paused and no earlier answer can be used, for at most this time. */
    static TagOutcome outlastingPauses(Tags tags, ImageName tag, Wait limit, Timeouts timeouts)
            throws InterruptedException {
        Retry retry = new Retry(timeouts);
        while (true) {
            TagOutcome outcome = tags.resolve(tag);
            if (!(outcome instanceof TagOutcome.Unresolved failed)) {
                return outcome;
            }
            Wait within = failed.reason() == Reason.BUSY
                    ? Wait.ORIGIN_FAULT_RUNTIME
                    : limit; // a login may avoid a rate limit
            if (!retry.await(Retry.Temporary.ifPaused(within, failed.retryAfter()), Thread::sleep)) {
                return outcome;
            }
        }
    }

    /** The result of resolving a tag. */
    sealed interface TagOutcome {
        /** @param earlier present if the origin did not answer, and an earlier answer is used */
        record Resolved(Digest digest, String mediaType, long sizeBytes, Optional<Earlier> earlier)
                implements TagOutcome {}

        /** @param retryAfter when another lookup may succeed; zero unless the origin is paused or slow */
        record Unresolved(Reason reason, String detail, Duration retryAfter) implements TagOutcome {
            public Unresolved(Reason reason, String detail) {
                this(reason, detail, Duration.ZERO);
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
