package ringpull.jobs.pins;

import com.google.common.collect.MapMaker;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.PartProgress;
import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.Background;
import ringpull.core.limits.Periodic;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.ManifestJson;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.core.text.Quantities;
import ringpull.store.BlobStore;
import ringpull.store.FileBlobStore;
import ringpull.store.ImportedBlobs;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.Pins;
import ringpull.store.StoreFull;
import ringpull.store.StoredBlob;

/**
 * Reports the missing blobs of pins, and downloads them. A pinned blob goes missing if it is damaged, if it was containerd's file, or
 * if the disk had less than {@code min_free}. Prefetching restores its own pins, within its hours and its rate.
 */
public final class PinKeeper implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(PinKeeper.class);
    private static final Duration PERIOD = Duration.ofMinutes(1);
    private static final Duration STOP_WAIT = Duration.ofSeconds(5);
    private static final int RESERVATIONS_MAX = 32;

    /** Pins that take this share of the store's limit are reported. */
    private static final double FULL = 0.9;

    private final FileBlobStore store;
    private final ContentPulls pulls;
    private final Predicate<String> isFilling;
    private final Background background;
    private final Periodic timer = Periodic.virtual("pins");

    /** Why the last attempt to restore a pin failed, by {@link #id}. */
    private volatile Map<String, String> failures = Map.of();

    /** The blobs that were removed while they were pinned. The other missing blobs of a prefetched name have yet to arrive. */
    private final Set<Digest> lost = ConcurrentHashMap.newKeySet();

    /** The pins that were found complete since the last loss, so that {@code status} does not look up all their blobs. */
    private volatile Set<Pins.Pin> complete = weakIdentitySet();

    private PinKeeper(FileBlobStore store, ContentPulls pulls, Predicate<String> isFilling, Background background) {
        this.store = store;
        this.pulls = pulls;
        this.isFilling = isFilling;
        this.background = background;
    }

    /** @param isFilling whether the mount at a point is early, and still downloads its blobs itself */
    public static PinKeeper start(
            FileBlobStore store, ContentPulls pulls, Predicate<String> isFilling, Background background) {
        return start(store, pulls, isFilling, background, PERIOD);
    }

    static PinKeeper start(
            FileBlobStore store,
            ContentPulls pulls,
            Predicate<String> isFilling,
            Background background,
            Duration period) {
        PinKeeper keeper = new PinKeeper(store, pulls, isFilling, background);
        store.listen(keeper.new Losses());
        keeper.timer.start(period, keeper::restoreAll);
        return keeper;
    }

    private final class Losses implements BlobStore.Listener {
        @Override
        public void added(StoredBlob blob) {
            lost.remove(blob.digest());
        }

        @Override
        public void removed(Digest digest) {
            if (!store.isEvictable(digest)) {
                lost.add(digest);
            }
            // A pin may know a private blob only by its content's digest.
            if (!store.isEvictable(digest) || digest.isPrivate()) {
                complete = weakIdentitySet();
            }
        }
    }

    private static String id(Pins.Pin pin) {
        return pin.owner() + " " + pin.key();
    }

    private void restoreAll() throws InterruptedException {
        lost.removeIf(store::isEvictable);
        if (background.isPaused()) {
            return;
        }
        Map<String, String> failed = new HashMap<>();
        for (Pins.Pin pin : store.pins().all()) {
            if (pin.owner() != PinOwner.Kind.PREFETCH) {
                copyImported(pin);
                restore(pin).ifPresent(why -> failed.put(id(pin), why));
            }
        }
        failures = failed;
    }

    /** A pinned image may be only in containerd's content store, for example after a drain. */
    private void copyImported(Pins.Pin pin) throws InterruptedException {
        try {
            if (pin.owner() != PinOwner.Kind.MOUNT && ImportedBlobs.copy(store, pin.content())) {
                var _ = store.pins().reserve(pin); // links took no space
            }
        } catch (IOException | StoreFull e) {
            log.warn("pinned content is lost if containerd deletes it: {}", e.getMessage());
        }
    }

    /** Returns why the content is still incomplete. */
    private Optional<String> restore(Pins.Pin pin) throws InterruptedException {
        List<NamedContent.Part> missing = missing(pin);
        // A reservation covers the whole pin, so a long list does not renew it for each blob.
        int step = Math.ceilDiv(missing.size(), RESERVATIONS_MAX);
        for (int i = 0; i < missing.size(); i++) {
            NamedContent.Part part = missing.get(i);
            if (i % step == 0 && !store.pins().reserve(pin)) {
                return Optional.of("it does not fit: unpin it, or "
                        + store.exemptCapacity().advice(0));
            }
            if (part.digest().isPrivate()) {
                return Optional.of("only a client has the credentials for it: pull it again, or unpin it");
            }
            Source source = Source.ofWire(part.source()).orElse(Source.RING_ONLY);
            PartProgress end = pulls.pull(ContentPart.file(part.digest(), part.sizeBytes()), source);
            if (end.state() == PartProgress.State.FAILED && !restoresManifest(part, source)) {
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

    /** A pin does not say which parts are manifests, and a registry does not serve those as blobs. */
    private boolean restoresManifest(NamedContent.Part part, Source source) throws InterruptedException {
        try {
            if (source instanceof Repository && part.sizeBytes() <= ManifestJson.BYTES_MAX) {
                var _ = pulls.manifest(part.digest(), source);
            }
            return !store.names().isMissing(part);
        } catch (PullFailed e) {
            return false;
        }
    }

    private List<NamedContent.Part> missing(Pins.Pin pin) {
        if (pin.owner() == PinOwner.Kind.MOUNT && isFilling.test(pin.key())) {
            return List.of();
        }
        Set<Pins.Pin> known = complete;
        List<NamedContent.Part> missing = known.contains(pin)
                ? List.of()
                : pin.content().parts().stream()
                        .filter(store.names()::isMissing)
                        .toList();
        if (missing.isEmpty()) {
            known.add(pin);
        }
        return missing;
    }

    private static Set<Pins.Pin> weakIdentitySet() {
        return Collections.newSetFromMap(new MapMaker().weakKeys().makeMap());
    }

    /** The number of pins, of any owner, that lack a blob. */
    public long incomplete() {
        return store.pins().all().stream()
                .filter(pin -> !missing(pin).isEmpty())
                .count();
    }

    /** Pins that fill the store, and pins that lack a blob. */
    public List<Problem> problems() {
        return Stream.concat(lackOfSpace().stream(), store.pins().all().stream().flatMap(pin -> loss(pin).stream()))
                .distinct()
                .toList();
    }

    private Optional<Problem> lackOfSpace() {
        long pinnedBytes = store.pins().pinnedBytes();
        long limitBytes = pinnedBytes == 0 ? 0 : store.usage().quotaBytes();
        if (pinnedBytes == 0 || pinnedBytes < FULL * limitBytes) {
            return Optional.empty();
        }
        String figures =
                "pins fill the store (" + Quantities.bytes(pinnedBytes) + " of " + Quantities.bytes(limitBytes) + ")";
        return Optional.of(new Problem(
                ProblemType.PINS_FILL_STORE,
                figures
                        + (pinnedBytes > limitBytes
                                ? " beyond the space that it may use, and pinned content without an origin is never"
                                        + " evicted"
                                : ", so most other pulls are streamed from their origins without being cached")
                        + ": release content with ringpull rm or unpin (see ringpull ls), shorten [prefetch], or "
                        + store.capacity().advice(pinnedBytes)));
    }

    private Optional<Problem> loss(Pins.Pin pin) {
        boolean isPrefetched = pin.owner() == PinOwner.Kind.PREFETCH;
        if (missing(pin).stream().noneMatch(part -> !isPrefetched || lost.contains(part.digest()))) {
            return Optional.empty();
        }
        String why = failures.get(id(pin));
        if (isSecret(pin.content())) {
            return Optional.of(new Problem(
                    ProblemType.PRIVATE_PIN_INCOMPLETE,
                    "pinned content is incomplete (see ringpull ls): "
                            + (why == null ? "if this lasts, " : "it cannot be downloaded; ")
                            + "pull or add it again, free space for it, or unpin it"));
        }
        String next = isPrefetched
                ? "[prefetch] downloads it again in its next pass, if it fits"
                : "it is downloaded again within a minute, unless this node is paused";
        return Optional.of(new Problem(
                ProblemType.PIN_INCOMPLETE,
                pin.content().name(),
                "the pinned " + pin.content().name() + " is incomplete: " + (why == null ? next : why)));
    }

    /** The list of problems is public. The names of private content, of local files and of URLs are not. */
    private static boolean isSecret(NamedContent content) {
        return content.kind() == NamedContent.Kind.FILES
                || content.kind() == NamedContent.Kind.URL
                || content.parts().stream().anyMatch(part -> part.digest().isPrivate());
    }

    @Override
    public void close() {
        timer.close();
        if (!timer.awaitEnd(STOP_WAIT)) {
            log.warn("pinned content is still being downloaded at shutdown");
        }
    }
}
