package ringpull.core.blob;

import com.google.common.collect.Comparators;
import java.time.Duration;

/**
 * A time during which some requests are not sent to an origin, because it has answered 429 or a server error.
 *
 * @param isRingWide whether two nodes have met the fault; until then, only the node that has met it is paused
 * @param status the origin's HTTP status
 * @param message names the origin and its response, and never contains a credential
 * @param remaining zero if the next request may probe the origin
 */
public record OriginPause(Key key, boolean isRingWide, int status, String message, Duration remaining) {
    public static final int TEXT_CHARS_MAX = 1_500;

    private static final Duration REMAINING_MAX = Duration.ofDays(1);

    /** The types of requests that origins count or serve separately. */
    public enum Requests {
        LOOKUPS,
        MANIFESTS,
        BLOBS,
        HUB_FILES,
        HUB_API,
        HUB_CONTENT,
        WEB;

        /** Whether the hub's rate limit applies. It states its end exactly, and a probe would count against it. */
        public boolean countAtHub() {
            return this == HUB_FILES || this == HUB_API;
        }
    }

    /**
     * The requests that a pause covers. Equal on all members.
     *
     * @param group a repository or a web server; empty for the hub itself
     * @param item a tag, a digest, a path of the hub, or the hash of a URL's path; empty for the whole group
     * @param credential identifies the login and the endpoints, and does not reveal them
     */
    public record Key(Requests requests, String group, String item, String credential) {
        public Key wholeGroup() {
            return new Key(requests, group, "", credential);
        }

        /** Describes the requests for people. */
        @Override
        public String toString() {
            boolean isWhole = item.isEmpty();
            return switch (requests) {
                case LOOKUPS -> isWhole ? "lookups in " + group : "lookups of " + group + ":" + item;
                case MANIFESTS ->
                    isWhole ? "downloads of manifests from " + group : "downloads of " + group + "@" + item;
                case BLOBS -> isWhole ? "downloads of blobs from " + group : "downloads of " + group + "@" + item;
                case HUB_FILES -> isWhole ? "requests for the hub's files" : "requests for " + item + " to the hub";
                case HUB_API -> isWhole ? "requests to the hub's API" : "requests for " + item + " to the hub";
                case HUB_CONTENT -> "downloads of hf://" + (isWhole ? group : item.replaceFirst("/resolve/", "@"));
                case WEB -> (isWhole ? "requests to " : "requests for one file at ") + group;
            };
        }
    }

    public OriginPause {
        remaining = remaining.isNegative() ? Duration.ZERO : Comparators.min(remaining, REMAINING_MAX);
    }

    /** Returns the same pause with this time left. */
    public OriginPause lasting(long nanos) {
        return new OriginPause(key, isRingWide, status, message, Duration.ofNanos(nanos));
    }

    /** Whether the origin has answered 429, and not a server error. */
    public boolean isRateLimit() {
        return status == 429;
    }
}
