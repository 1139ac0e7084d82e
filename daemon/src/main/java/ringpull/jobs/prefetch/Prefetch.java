package ringpull.jobs.prefetch;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.InstantSource;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.catalog.hub.Hub;
import ringpull.catalog.image.Images;
import ringpull.catalog.image.PartProgress;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.manifest.Platform;
import ringpull.store.BlobStore;

/**
 * Brings what the configuration names to this node, blob by blob, and looks again and again whether a name means something else.
 * What is here counts as used with each look, so that other blobs are evicted first. All nodes look at the same moments: then
 * one question to a registry does for all.
 */
public final class Prefetch implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(Prefetch.class);

    /** After a failure that may pass. */
    private static final Duration RETRY = Duration.ofMinutes(5);

    private static final Duration STOP_WAIT = Duration.ofSeconds(5);

    private final Config.Prefetch settings;
    private final List<String> names;
    private final List<Platform> platforms;
    private final Images images;
    private final Hub hub;
    private final BlobStore store;
    private final Place place;
    private final Turn turn;
    private final InstantSource clock;
    private final Map<String, Content> contents = new ConcurrentHashMap<>();
    private final Map<String, String> failures = new ConcurrentHashMap<>();

    /** What has been here: if it was evicted, fetching it again would evict something else, and so on for ever. */
    private final Set<Digest> brought = new HashSet<>();

    private final Thread thread = Thread.ofVirtual().name("prefetch").unstarted(this::run);
    private volatile String waiting = "";

    private Prefetch(
            Config.Prefetch settings,
            Images images,
            Hub hub,
            BlobStore store,
            Place place,
            Turn turn,
            InstantSource clock) {
        this.settings = settings;
        this.names = Stream.concat(settings.images().stream(), settings.models().stream())
                .toList();
        this.platforms = settings.platforms().stream().map(Platform::parse).toList();
        this.images = images;
        this.hub = hub;
        this.store = store;
        this.place = place;
        this.turn = turn;
        this.clock = clock;
    }

    /**
     * Begins, if anything is named.
     *
     * @param busy whether clients wait for blobs
     */
    public static Prefetch start(
            Config.Prefetch settings,
            Images images,
            Hub hub,
            BlobStore store,
            Place place,
            BooleanSupplier busy,
            InstantSource clock) {
        Prefetch prefetch =
                new Prefetch(settings, images, hub, store, place, new Turn(settings, place, busy, clock), clock);
        if (!prefetch.names.isEmpty()) {
            prefetch.thread.start();
        }
        return prefetch;
    }

    private void run() {
        try {
            while (true) {
                boolean again = look();
                long period = again && RETRY.compareTo(settings.every()) < 0
                        ? RETRY.toMillis()
                        : settings.every().toMillis();
                TimeUnit.MILLISECONDS.sleep(period - clock.millis() % period);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private boolean look() throws InterruptedException {
        try {
            return lookAtAll();
        } catch (RuntimeException e) {
            log.error("[prefetch] met a defect", e);
            return true;
        }
    }

    /** Whether it is worth another try soon. */
    private boolean lookAtAll() throws InterruptedException {
        boolean again = false;
        Set<Digest> listed = new HashSet<>();
        long listedBytes = 0;
        for (String name : names) {
            turn.awaitRing(why -> waiting = why);
            Content content;
            try {
                content = Content.of(name, platforms, images, hub);
            } catch (Content.Unknown e) {
                String why = String.valueOf(e.getMessage());
                fail(name, why.startsWith(name + ": ") ? why.substring(name.length() + 2) : why);
                again = true;
                continue;
            }
            contents.put(name, content);
            if (isForOthers(name)) {
                failures.remove(name);
                continue;
            }
            long bytes = content.pieces().stream()
                    .filter(piece -> !listed.contains(piece.digest()))
                    .mapToLong(Content.Piece::sizeBytes)
                    .sum();
            long quotaBytes = store.usage().quotaBytes();
            if (listedBytes + bytes > quotaBytes && missingBytes(content) > 0) {
                fail(
                        name,
                        "with what is named before it, it needs " + mib(listedBytes + bytes)
                                + ", and the store may hold " + mib(quotaBytes)
                                + ": raise [store] quota, or name less");
                continue;
            }
            listedBytes += bytes;
            content.pieces().forEach(piece -> listed.add(piece.digest()));
            again |= !bring(name, content);
        }
        if (!again) {
            brought.retainAll(listed);
        }
        return again;
    }

    /** All members order them alike, and look at the same moments. */
    private boolean isForOthers(String name) {
        return settings.nodes() > 0
                && !place.isAmong(settings.nodes(), Digest.of(name.getBytes(StandardCharsets.UTF_8)));
    }

    /** False if another try may help. */
    private boolean bring(String name, Content content) throws InterruptedException {
        long missingBytes = missingBytes(content);
        for (Content.Piece piece : content.pieces()) {
            if (!use(piece.digest())) {
                if (!awaitTurn(piece)) {
                    fail(
                            name,
                            "it was here, and had to make room for what clients pulled: raise [store] quota, or name"
                                    + " less");
                    return true;
                }
                PartProgress end = images.pull(piece.part(), piece.repository());
                if (end.state() == PartProgress.State.FAILED) {
                    fail(name, end.note());
                    return false;
                }
            }
            brought.add(piece.digest());
        }
        if (!content.lack().isEmpty()) {
            fail(name, content.lack());
            return true;
        }
        failures.remove(name);
        if (missingBytes > 0) {
            log.info("[prefetch] {} is here: {} came", name, mib(missingBytes));
        }
        return true;
    }

    /** False if it is not to come: it was evicted, and another blob would be in its place. */
    private boolean awaitTurn(Content.Piece piece) throws InterruptedException {
        if (isEvictedForGood(piece)) {
            return false;
        }
        turn.await(piece.sizeBytes(), why -> waiting = why);
        return !isEvictedForGood(piece); // clients may have pulled meanwhile
    }

    private boolean isEvictedForGood(Content.Piece piece) {
        BlobStore.Usage usage = store.usage();
        long freeBytes = usage.quotaBytes() - usage.usedBytes() - usage.reservedBytes();
        return brought.contains(piece.digest()) && piece.sizeBytes() > freeBytes;
    }

    /** Whether it is here; then it was used just now, and others go before it. */
    private boolean use(Digest digest) {
        try {
            Optional<BlobFile> file = store.open(digest);
            if (file.isPresent()) {
                file.get().close();
            }
            return file.isPresent();
        } catch (IOException e) {
            log.warn("{} is in the store and cannot be read: {}", digest, e.toString());
            return true;
        }
    }

    private void fail(String name, String why) {
        if (failures.put(name, why) == null) {
            log.warn("[prefetch] {} is not here: {}", name, why);
        }
    }

    private long missingBytes(Content content) {
        return content.pieces().stream()
                .filter(piece -> store.find(piece.digest()).isEmpty())
                .mapToLong(Content.Piece::sizeBytes)
                .sum();
    }

    private static String mib(long bytes) {
        return ((bytes + (1 << 20) - 1) >> 20) + " MiB";
    }

    /** Everything that is named, in that order, but for what other nodes are to hold and this one has not. */
    public List<Prefetched> state() {
        return names.stream()
                .filter(name -> !isForOthers(name) || isHere(name))
                .map(this::state)
                .toList();
    }

    private boolean isHere(String name) {
        Content content = contents.get(name);
        return content != null && missingBytes(content) == 0 && content.lack().isEmpty();
    }

    private Prefetched state(String name) {
        if (isHere(name)) {
            return new Prefetched(name, Prefetched.State.HERE, 0, "");
        }
        Content content = contents.get(name);
        long missingBytes = content == null ? 0 : missingBytes(content);
        String failure = failures.get(name);
        return failure == null
                ? new Prefetched(name, Prefetched.State.MISSING, missingBytes, waiting)
                : new Prefetched(name, Prefetched.State.FAILED, missingBytes, failure);
    }

    /** What somebody has to see to. */
    public List<String> problems() {
        return state().stream()
                .filter(item -> item.state() == Prefetched.State.FAILED)
                .map(item -> "[prefetch] " + item.name() + " is not here: " + item.note())
                .toList();
    }

    @Override
    public void close() {
        if (names.isEmpty()) {
            return;
        }
        thread.interrupt();
        try {
            if (!thread.join(STOP_WAIT)) {
                log.warn("[prefetch] still fetches while the daemon stops");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
