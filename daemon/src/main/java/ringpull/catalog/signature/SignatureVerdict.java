package ringpull.catalog.signature;

import java.util.Locale;
import ringpull.core.config.Policy;

/**
 * The result of checking one image or model against the policies that cover it.
 *
 * @param mode of the policy that decided
 * @param detail who has signed, or why the check failed
 */
public record SignatureVerdict(State state, Policy.Mode mode, String detail) {
    /** From best to worst. Users see the labels in the metric, the access log and command output. */
    public enum State {
        VERIFIED,
        /** A model's signature is valid, but the repository has files that it does not list. */
        PARTIAL,
        UNSIGNED,
        /** The signatures or the policy's own files could not be read. */
        UNAVAILABLE,
        /** There are signatures, and none satisfies the policy. */
        INVALID;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    public boolean isValid() {
        return state == State.VERIFIED || state == State.PARTIAL;
    }

    public boolean refuses() {
        return !isValid() && mode == Policy.Mode.ENFORCE;
    }

    /** The verdict of two policies, which must both be satisfied. */
    SignatureVerdict and(SignatureVerdict other) {
        if (isValid() && other.isValid()) {
            return new SignatureVerdict(
                    state,
                    other.mode == Policy.Mode.ENFORCE ? other.mode : mode,
                    detail.equals(other.detail) ? detail : detail + "; " + other.detail);
        }
        return isValid() || (other.refuses() && !refuses()) ? other : this;
    }

    /** The sentence for a client that is refused. */
    public String refusal(Object name) {
        return "the signature policy refuses " + name + ": " + detail;
    }

    @Override
    public String toString() {
        return state + " (" + mode + "): " + detail;
    }
}
