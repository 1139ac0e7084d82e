package ringpull.jobs.pins;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.catalog.image.Images;
import ringpull.catalog.image.PartProgress;
import ringpull.core.blob.Source;
import ringpull.core.limits.Background;
import ringpull.core.manifest.ImagePart;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.Pins;

/**
 * Downloads the missing blobs of the operator's pins. A pinned blob goes missing if it is damaged, if it was containerd's file, or if
 * the disk had less than {@code min_free}. Prefetching restores its own pins, within its hours and its rate.
 */
public final class PinKeeper implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(PinKeeper.class);
    private static final Duration PERIOD = Duration.ofMinutes(1);
    private static final Duration STOP_WAIT = Duration.ofSeconds(5);

    /** Pins that take this share of the store's limit are reported. */
    private static final double FULL = 0.9;

    private final FileBlobStore store;
    private final Images images;
    private final Duration period;
    private final Background background;
    private final CountDownLatch stopped = new CountDownLatch(1);
    private final Thread thread = Thread.ofVirtual().name("pins").unstarted(this::run);

    /** Why the last attempt to restore a pin failed, by the pin's key. */
    private volatile Map<String, String> failures = Map.of();

    private PinKeeper(FileBlobStore store, Images images, Background background, Duration period) {
        this.store = store;
        this.images = images;
        this.period = period;
        this.background = background;
    }

    public static PinKeeper start(FileBlobStore store, Images images, Background background) {
        return start(store, images, background, PERIOD);
    }

    static PinKeeper start(FileBlobStore store, Images images, Background background, Duration period) {
        PinKeeper keeper = new PinKeeper(store, images, background, period);
        keeper.thread.start();
        return keeper;
    }

    private void run() {
        try {
            while (!stopped.await(period.toMillis(), TimeUnit.MILLISECONDS)) {
                if (background.isPaused()) {
                    continue;
                }
                Map<String, String> failed = new HashMap<>();
                for (Pins.Pin pin : store.pins().of(PinOwner.Kind.OPERATOR)) {
                    restore(pin).ifPresent(why -> failed.put(pin.key(), why));
                }
                failures = failed;
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Returns why the content is still incomplete. */
    private Optional<String> restore(Pins.Pin pin) throws InterruptedException {
        List<NamedContent.Part> missing = missing(pin);
        for (NamedContent.Part part : missing) {
            if (!store.pins().reserve(pin)) {
                return Optional.of("it does not fit: free disk space, raise [store] quota, or unpin it");
            }
            if (part.digest().isPrivate()) {
                return Optional.of("only a client has the credentials for it: pull it again, or unpin it");
            }
            Source source = Source.ofWire(part.source()).orElse(Source.RING_ONLY);
            PartProgress end = images.pull(ImagePart.file(part.digest(), part.sizeBytes()), source);
            if (end.state() == PartProgress.State.FAILED) {
                return Optional.of(end.note() + ". Pull or add it again, or unpin it");
            }
        }
        if (!missing.isEmpty()) {
            log.info(
                    "downloaded {} missing blobs of the pinned {}",
                    missing.size(),
                    pin.content().name());
        }
        return Optional.empty();
    }

    private List<NamedContent.Part> missing(Pins.Pin pin) {
        return pin.content().parts().stream().filter(store.names()::isMissing).toList();
    }

    /** The number of pins, of any owner, that lack a blob. */
    public long incomplete() {
        return store.pins().all().stream()
                .filter(pin -> !missing(pin).isEmpty())
                .count();
    }

    /** Pins that fill the store, and pins that cannot be restored. */
    public List<String> problems() {
        List<String> problems = new ArrayList<>();
        long pinnedBytes = store.pins().pinnedBytes();
        long limitBytes = pinnedBytes == 0 ? 0 : store.usage().quotaBytes();
        if (pinnedBytes > 0 && pinnedBytes >= FULL * limitBytes) {
            problems.add("pins fill the store (" + (pinnedBytes >> 20) + " of " + (limitBytes >> 20)
                    + " MiB), so most other pulls are streamed from their origins without being cached: unpin content"
                    + " (see ringpull ls), shorten [prefetch], or raise [store] quota");
        }
        for (Pins.Pin pin : store.pins().of(PinOwner.Kind.OPERATOR)) {
            String why = failures.get(pin.key());
            if (why != null && !missing(pin).isEmpty()) {
                // The list of problems is public, and the name of private content is not.
                boolean isPrivate = pin.content().parts().stream()
                        .anyMatch(part -> part.digest().isPrivate());
                boolean isSecret = isPrivate
                        || pin.content().kind() == NamedContent.Kind.FILES
                        || pin.content().kind() == NamedContent.Kind.URL;
                problems.add(
                        isSecret
                                ? "pinned content is incomplete and cannot be downloaded (see ringpull ls): pull or"
                                        + " add it again, free space for it, or unpin it"
                                : "the pinned " + pin.content().name() + " is incomplete: " + why);
            }
        }
        return problems.stream().distinct().toList();
    }

    @Override
    public void close() {
        stopped.countDown();
        thread.interrupt();
        try {
            if (!thread.join(STOP_WAIT)) {
                log.warn("pinned content is still being downloaded at shutdown");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
