package ringpull.jobs.unpack;

import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.host.unpack.Outcome;
import ringpull.host.unpack.UnpackState.Decline;
import ringpull.store.PinOwner;
import ringpull.store.Pins;

/** An image that a pin or a running command wants unpacked. Only {@link UnpackLoop} changes it, and others read the volatile fields. */
final class WantedImage {
    final Digest key;
    final String name;
    final Pins.Unpack wish;

    /** {@code COMMAND} for a pull. */
    final PinOwner.Kind owner;

    final Schedule schedule = new Schedule();

    /** Empty until it has been read, and if there is nothing to unpack. */
    Optional<StoredImage> stored = Optional.empty();

    boolean hasLease;
    boolean wasUnpacked;

    volatile Optional<Attempt> attempt = Optional.empty();
    volatile boolean isUnpacked;
    volatile Optional<Decline> failure = Optional.empty();

    WantedImage(Digest key, String name, Pins.Unpack wish, PinOwner.Kind owner) {
        this.key = key;
        this.name = name;
        this.wish = wish;
        this.owner = owner;
    }

    /** Records the result of an attempt that has ended. Returns false if there is none. */
    boolean collect(long now) {
        Optional<Attempt> ended = attempt.filter(Attempt::hasEnded);
        if (ended.isPresent()) {
            attempt = Optional.empty();
            ended(now, ended.get().failure());
        }
        return ended.isPresent();
    }

    void ended(long now, Optional<Decline> why) {
        schedule.ended(now, why.map(Decline::outcome).orElse(Outcome.UNPACKED));
        if (why.isEmpty()) {
            hasLease = true;
            isUnpacked = true;
            wasUnpacked = true;
        }
        failure = why;
    }

    /** Empty if the image is unpacked, or no attempt has failed yet. */
    Optional<Decline> whyCold() {
        return isUnpacked ? Optional.empty() : failure;
    }

    void cancel() {
        attempt.ifPresent(Attempt::cancel);
    }
}
