package ringpull.jobs.unpack;

import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import ringpull.catalog.image.ImageFailed;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.host.unpack.Outcome;
import ringpull.host.unpack.UnpackState.Decline;
import ringpull.store.NamedContent;

/**
 * Carries out {@code --unpack} of {@code pull} and {@code pin} on this node. The only state is a lease in containerd. Each command has
 * its own, so that a pull does not shorten the lease of a pin.
 */
public record KeptImages(Unpacking unpacking, String namespace, Timeouts timeouts) {
    private static final Duration AFTER_PULL = Duration.ofDays(3);
    private static final Duration AFTER_PIN = Duration.ofDays(90);
    private static final Duration RETRY_PAUSE = Duration.ofSeconds(3);

    /** An image is not completely unpacked. The message has the cause and the fix. */
    public static final class NotUnpacked extends Exception {
        NotUnpacked(String message) {
            super(message);
        }
    }

    /** Throws if this node can unpack no image. */
    public void check() throws NotUnpacked, InterruptedException {
        Optional<Decline> trouble = unpacking.trouble();
        if (trouble.isPresent()) {
            throw new NotUnpacked(explain(trouble.get()));
        }
    }

    /**
     * Unpacks an image whose download has just succeeded. Waits for an unpacker that is busy or restarting.
     *
     * @param granted the digests that the registry has granted to the login of that download
     * @return the number of its layers; 0 for an artifact
     */
    public int keep(String name, String version, Set<Digest> granted, boolean isPinned)
            throws NotUnpacked, InterruptedException {
        ImageName tagged = ImageName.parse(name);
        ImageName image = new ImageName(tagged.source(), version);
        String key = key(tagged.recordedName(), version, isPinned);
        boolean wasOn = unpacking.isOn(); // its socket may be missing while it restarts
        Optional<Long> firstDeclineNanos = Optional.empty();
        while (true) {
            ImageRun.Result result;
            try {
                result = unpacking.lease(key, image, granted, namespace, isPinned ? AFTER_PIN : AFTER_PULL);
            } catch (ImageFailed e) {
                throw new NotUnpacked(name + " is stored, but not unpacked: " + e.getMessage());
            }
            if (result.declined().isEmpty()) {
                return result.snapshots();
            }
            Decline why = result.declined().get();
            long now = timeouts.clock().getAsLong();
            firstDeclineNanos = Optional.of(firstDeclineNanos.orElse(now));
            if (!wasOn || now - firstDeclineNanos.get() >= patienceNanos(why.outcome())) {
                throw new NotUnpacked(name + " is stored, but not unpacked: " + explain(why));
            }
            Thread.sleep(RETRY_PAUSE);
        }
    }

    private long patienceNanos(Outcome outcome) {
        return switch (outcome) {
            case BUSY -> timeouts.nanos(Wait.UNPACK_STALL);
            case UNAVAILABLE -> timeouts.nanos(Wait.UNPACK_RESTART);
            default -> 0;
        };
    }

    private String explain(Decline why) {
        if (!unpacking.isOn()) {
            return "the node has no unpacker running: start it there with ringpull setup containerd --unpack, or the"
                    + " chart's value containerd.unpack";
        }
        String fix = switch (why.outcome()) {
            case NO_SPACE -> "free space on containerd's disk, or lower the unpacker's --min-free";
            case BUSY, CANCELLED, NOT_DOWNLOADED -> "run the command again";
            case UNAVAILABLE, FAILED, STALLED -> "check the logs of the unpacker and containerd";
            case MALFORMED, MISMATCH -> "build the image again, because containerd refuses it too";
            default -> "leave out --unpack, and containerd unpacks the rest at the first start";
        };
        return why.detail() + " (" + why.outcome() + "): " + fix;
    }

    /** Lets containerd delete the snapshots, unless an image uses them. Does not block. */
    public void release(NamedContent content) {
        if (content.kind() == NamedContent.Kind.IMAGE) {
            unpacking.release(key(content.name(), content.version(), true), namespace);
            unpacking.release(key(content.name(), content.version(), false), namespace);
        }
    }

    private static String key(String name, String version, boolean isPinned) {
        return (isPinned ? "pin " : "pull ") + name + " " + version;
    }
}
