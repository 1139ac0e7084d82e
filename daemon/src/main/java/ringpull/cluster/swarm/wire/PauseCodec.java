package ringpull.cluster.swarm.wire;

import java.time.Duration;
import java.util.Optional;
import ringpull.core.blob.OriginPause;
import ringpull.core.text.SafeText;
import ringpull.v1.SwarmPause;

/** Converts an origin's pause to a message and back. Decoding throws {@link IllegalArgumentException} for invalid values. */
public final class PauseCodec {
    private PauseCodec() {}

    public static SwarmPause encode(OriginPause pause) {
        return SwarmPause.newBuilder()
                .setRequests(SwarmPause.Requests.valueOf(pause.key().requests().name()))
                .setGroup(pause.key().group())
                .setItem(pause.key().item())
                .setCredential(pause.key().credential())
                .setRingWide(pause.isRingWide())
                .setStatus(pause.status())
                .setMessage(pause.message())
                .setRemainingNanos(pause.remaining().toNanos())
                .build();
    }

    public static OriginPause decode(SwarmPause pause) {
        if (pause.getStatus() < 400 || pause.getStatus() > 999) {
            throw new IllegalArgumentException("a pause for the status " + pause.getStatus());
        }
        return new OriginPause(
                key(pause),
                pause.getRingWide(),
                pause.getStatus(),
                SafeText.line(text(pause.getMessage())),
                Duration.ofNanos(pause.getRemainingNanos()));
    }

    public static OriginPause.Key key(SwarmPause pause) {
        return new OriginPause.Key(
                OriginPause.Requests.valueOf(pause.getRequests().name()),
                text(pause.getGroup()),
                text(pause.getItem()),
                text(pause.getCredential()));
    }

    static Optional<OriginPause> decode(boolean isPresent, SwarmPause pause) {
        return isPresent ? Optional.of(decode(pause)) : Optional.empty();
    }

    private static String text(String text) {
        if (text.length() > OriginPause.TEXT_CHARS_MAX) {
            throw new IllegalArgumentException("a pause with a text of " + text.length() + " characters");
        }
        return text;
    }
}
