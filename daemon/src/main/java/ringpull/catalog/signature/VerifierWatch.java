package ringpull.catalog.signature;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import ringpull.core.blob.ImageName;

/** Notices when containerd pulls an image that a policy enforces, and does not ask the verifier. Thread-safe. */
final class VerifierWatch {
    /** The verifier's question can overtake the report of the pull that it belongs to. */
    private static final Duration OVERTAKES = Duration.ofSeconds(2);

    private final InstantSource clock;
    private final Duration wait;
    private Instant askedAt = Instant.EPOCH;
    private Optional<Pull> unchecked = Optional.empty();

    private record Pull(ImageName name, Instant at) {}

    VerifierWatch(InstantSource clock, Duration wait) {
        this.clock = clock;
        this.wait = wait;
    }

    synchronized void expect(ImageName name) {
        Instant now = clock.instant();
        if (unchecked.isEmpty() && askedAt.plus(OVERTAKES).isBefore(now)) {
            unchecked = Optional.of(new Pull(name, now));
        }
    }

    synchronized void asked() {
        askedAt = clock.instant();
        unchecked = Optional.empty();
    }

    synchronized List<String> problems() {
        return unchecked.filter(pull -> pull.at.plus(wait).isBefore(clock.instant())).stream()
                .map(pull -> "image signatures are not enforced (containerd requested " + pull.name
                        + " and did not ask the verifier): run ringpull setup containerd --verify on the node")
                .toList();
    }
}
