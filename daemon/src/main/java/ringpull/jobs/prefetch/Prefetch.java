package ringpull.jobs.prefetch;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.PartProgress;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.resolve.Catalog;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reference;
import ringpull.core.config.PrefetchConfig;
import ringpull.core.files.FileProblem;
import ringpull.core.limits.Background;
import ringpull.core.limits.Job;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.origin.bucket.BucketFiles;
import ringpull.origin.bucket.BucketSession;
import ringpull.origin.cloud.BucketProviders;
import ringpull.store.BlobStore;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.Pins;
import ringpull.store.StoreFull;

/**
 * Downloads the {@code [prefetch]} images and models blob by blob, and resolves their names again periodically.
 * The
 * current version of each is pinned. All nodes start a pass at the same time, so
 * one request to a registry serves all of them.
 */
public final class Prefetch implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(Prefetch.class);

    /** Retry interval after a temporary failure. */
    private static final Duration RETRY = Duration.ofMinutes(5);

    /** How often {@code docker_config} is read while a retry is due. */
    private static final Duration SECRET_POLL = Duration.ofSeconds(1);

    private static final Duration STOP_WAIT = Duration.ofSeconds(5);

    private final PrefetchConfig settings;
    private final List<String> names;

    private final ContentPulls pulls;
    private final Catalog catalog;
    private final BlobStore store;
    private final Place place;
    private final Turn turn;
    private final InstantSource clock;
    private final Map<String, Content> contents = new ConcurrentHashMap<>();
    private final Map<String, String> failures = new ConcurrentHashMap<>();

    /** Why the origin has refused the last check of each name. An outage changes nothing here. */
    private final Map<String, String> refusals = new ConcurrentHashMap<>();

    private final Job job = new Job("prefetch");
    private final Thread thread = Thread.ofVirtual().name("prefetch").unstarted(this::run);
    private volatile String waiting = "";

    private Prefetch(
            PrefetchConfig settings,
            ContentPulls pulls,
            Catalog catalog,
            BlobStore store,
            Place place,
            Turn turn,
            InstantSource clock) {
        this.settings = settings;
        this.names = settings.lists().names();
        this.pulls = pulls;
        this.catalog = catalog;
        this.store = store;
        this.place = place;
        this.turn = turn;
        this.clock = clock;
    }

    /**
     * Starts the background thread if any name is configured.
     *
     * @param busy whether clients wait for blobs
     */
    public static Prefetch start(
            PrefetchConfig settings,
            ContentPulls pulls,
            Catalog catalog,
            BlobStore store,
            Place place,
            Background background,
            BooleanSupplier busy,
            InstantSource clock) {
        return new Prefetch(
                        settings,
                        pulls,
                        catalog,
                        store,
                        place,
                        new Turn(settings, place, background, busy, clock),
                        clock)
                .begin();
    }

    private Prefetch begin() {
        if (!settings.isPartial()) {
            unpin(entry -> !names.contains(entry));
        }
        if (!settings.unpack()) {
            store.pins().of(PinOwner.Kind.PREFETCH).forEach(pin -> setUnpack(pin.key(), Optional.empty()));
        }
        if (!names.isEmpty()) {
            thread.start();
        }
        return this;
    }

    public PrefetchConfig settings() {
        return settings;
    }

    /** Closes this job, and returns one with other settings. A running download continues. */
    public Prefetch restartWith(PrefetchConfig others) {
        close();
        Prefetch next = new Prefetch(others, pulls, catalog, store, place, turn.with(others), clock);
        if (others.platforms().equals(settings.platforms()) && others.files().equals(settings.files())) {
            next.contents.putAll(contents); // otherwise the node's labels would be missing until the names are resolved
        }
        return next.begin();
    }

    private void run() {
        try {
            while (true) {
                PullSecret used = PullSecret.read(settings);
                boolean again = refresh();
                long period = again && RETRY.compareTo(settings.every()) < 0
                        ? RETRY.toMillis()
                        : settings.every().toMillis();
                long millis = period - clock.millis() % period;
                if (again && settings.dockerConfig().isPresent()) {
                    awaitChange(used, millis);
                } else {
                    TimeUnit.MILLISECONDS.sleep(millis);
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Waits until the login differs, or the time has passed. */
    private void awaitChange(PullSecret used, long millis) throws InterruptedException {
        long endNanos = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
        do {
            TimeUnit.NANOSECONDS.sleep(Math.min(SECRET_POLL.toNanos(), endNanos - System.nanoTime()));
        } while (endNanos - System.nanoTime() > 0 && used.equals(PullSecret.read(settings)));
    }

    private boolean refresh() throws InterruptedException {
        AtomicBoolean again = new AtomicBoolean(true);
        job.run(() -> again.set(refreshAll()));
        return again.get();
    }

    /** Returns whether a failure should be retried soon. */
    private boolean refreshAll() throws InterruptedException {
        boolean again = false;

        for (String name : names) {
            turn.awaitRing(why -> waiting = why);
            if (Reference.parse(name) instanceof Reference.Bucket bucket) {
                again |= !refreshFolder(name, bucket.withAccount(System.getenv()));
                continue;
            }
            Optional<Content> earlier = Optional.ofNullable(contents.get(name));
            Content content;
            try {
                content = Content.of(name, earlier, settings, catalog, clock.instant());
            } catch (Content.Unknown e) {
                if (failures.put(name, String.valueOf(e.getMessage())) == null && isHere(name) && !e.isRefusal) {
                    log.warn("[prefetch] {} stays at its stored version: {}", name, e.getMessage());
                }
                if (e.isRefusal) {
                    refusals.put(name, String.valueOf(e.getMessage()));
                }
                again = true;
                continue;
            }
            refusals.remove(name);
            contents.put(name, content);
            if (leavesToOthers(name)) {
                continue;
            }
            if (pin(name, content)) {
                again |= !download(name, content) || !unpack(name, content);
            } else {
                again = true;
            }
        }
        return again;
    }

    /** A group of this node may have the name too, so its pin stays while the node's labels are unknown. */
    private boolean leavesToOthers(String name) {
        if (!isForOthers(name)) {
            return false;
        }
        unpin(entry -> entry.equals(name) && !settings.isPartial());
        failures.remove(name);
        return true;
    }

    /** Returns false if a retry may help. The previous version stays pinned until the current one is complete, if both fit. */
    private boolean refreshFolder(String name, Reference.Bucket bucket) throws InterruptedException {
        if (leavesToOthers(name)) {
            return true;
        }
        store.pins().of(PinOwner.Kind.PREFETCH).stream()
                .filter(pin -> pin.key().equals(name))
                .forEach(pin -> contents.put(name, Content.of(pin.content())));
        try (BucketSession session = BucketProviders.ofHost(bucket.provider(), System.getenv(), false);
                PinOwner owner = store.pinOwner()) {
            owner.exempt();
            BucketFolder folder =
                    new BucketFolder(BucketFiles.of(bucket, settings.files(), session.open(bucket)), catalog);
            refusals.remove(name);
            Content content = contents.get(name);
            if (content == null || !content.version().equals(folder.version()) || !isHere(name)) {
                contents.remove(name);
                makeSpace(name, Optional.ofNullable(content), folder.pinStored(store, owner), owner);
                NamedContent named = folder.download(owner, store.names(), pace());
                store.pins().pin(PinOwner.Kind.PREFETCH, name, named);
                contents.put(name, Content.of(named));
                log.info("[prefetch] {} is complete", name);
            }
            failures.remove(name);
            return true;
        } catch (IOException | StoreFull | IllegalArgumentException e) {
            if (e instanceof BucketSession.Refused) {
                refusals.put(name, String.valueOf(e.getMessage()));
            }
            failures.put(name, String.valueOf(e.getMessage()));
            return false;
        }
    }

    /** Releases the previous version only if the missing files need its space, and then fit. */
    private void makeSpace(String name, Optional<Content> previous, long missingBytes, PinOwner owner)
            throws StoreFull {
        Map<Digest, Long> reused = owner.pinned();
        long outdatedBytes = previous.stream()
                .flatMap(content -> content.pieces().stream())
                .filter(piece -> !reused.containsKey(piece.digest()))
                .mapToLong(Content.Piece::sizeBytes)
                .sum();
        long lackingBytes = missingBytes - owner.availableBytes();
        if (lackingBytes > 0 && lackingBytes <= outdatedBytes) {
            unpin(name::equals);
        }
        owner.checkSpace(missingBytes);
    }

    /** Pins the current version in place of the previous one. False if it does not fit. */
    private boolean pin(String name, Content content) {
        try {
            store.pins().pin(PinOwner.Kind.PREFETCH, name, content.named());
            return true;
        } catch (StoreFull e) {
            failures.put(name, String.valueOf(e.getMessage()));
        } catch (IOException e) {
            failures.put(name, "its pin cannot be saved (" + FileProblem.describe(e) + "): check the disk");
        }
        return false;
    }

    private void unpin(Predicate<String> entries) {
        for (Pins.Pin pin : store.pins().of(PinOwner.Kind.PREFETCH)) {
            try {
                if (entries.test(pin.key())) {
                    store.pins().release(pin);
                }
            } catch (IOException e) {
                log.warn("[prefetch] cannot unpin {}: {}", pin.key(), e.toString());
            }
        }
    }

    /** All members compute the same order, at the same time. */
    private boolean isForOthers(String name) {
        return settings.nodes() > 0
                && !settings.lists().isInGroup(name)
                && !place.isAmong(settings.nodes(), Digest.of(name.getBytes(StandardCharsets.UTF_8)));
    }

    /** Returns false if a retry may help. */
    private boolean download(String name, Content content) throws InterruptedException {
        long missingBytes = missingBytes(content);
        Turn.Pace pace = pace();
        for (Content.Piece piece : content.pieces()) {
            if (!isStored(piece.digest())) {
                pace.await(piece.sizeBytes());
                PartProgress end;
                try {
                    end = piece.pull(pulls);
                } catch (PullFailed e) {
                    end = PartProgress.failed(
                            piece.part(),
                            e.reason(),
                            PullSecret.read(settings).explain(e).messageFor(name));
                }
                if (end.state() == PartProgress.State.FAILED) {
                    failures.put(name, end.note());
                    return false;
                }
            }
        }
        if (!content.lack().isEmpty()) {
            failures.put(name, content.lack());
            return true;
        }
        failures.remove(name);
        if (missingBytes > 0) {
            log.info("[prefetch] {} is complete: {} downloaded", name, mib(missingBytes));
        }
        return true;
    }

    private Turn.Pace pace() {
        return turn.new Pace(why -> waiting = why);
    }

    /** Asks for the snapshots of a complete version, in place of the previous one's. Returns false if a retry may help. */
    private boolean unpack(String name, Content content) {
        if (!settings.unpack() || !(Reference.parseName(name) instanceof Reference.Image)) {
            return true;
        }
        Set<Digest> granted = content.permit().privateDigests();
        return setUnpack(name, Optional.of(new Pins.Unpack(content.version(), granted)));
    }

    private boolean setUnpack(String name, Optional<Pins.Unpack> wish) {
        try {
            return store.pins().setUnpack(PinOwner.Kind.PREFETCH, name, wish);
        } catch (IOException e) {
            log.warn("[prefetch] cannot save whether {} is to be unpacked: {}", name, e.toString());
            return false;
        }
    }

    /** Unlike a lookup, this notices a file that was deleted. */
    private boolean isStored(Digest digest) {
        try {
            Optional<BlobFile> file = store.inspect(digest);
            if (file.isPresent()) {
                file.get().close();
            }
            return file.isPresent();
        } catch (IOException e) {
            log.warn("{} is in the store and cannot be read: {}", digest, e.toString());
            return true;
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

    /** The state of each name in configured order, except names that are assigned to other nodes and are not stored here. */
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

    /** Failures that need the operator's action. */
    public List<Problem> problems() {
        List<Problem> problems = new ArrayList<>();
        for (Prefetched item : state()) {
            String name = item.name();
            String refusal = refusals.get(name);
            if (item.state() == Prefetched.State.FAILED) {
                problems.add(new Problem(
                        ProblemType.PREFETCH_MISSING, name, "[prefetch] " + name + " is not here: " + item.note()));
            } else if (refusal != null) {
                problems.add(new Problem(
                        ProblemType.PREFETCH_REFUSED,
                        name,
                        "[prefetch] " + name + " stays at its stored version: " + refusal));
            }
        }
        return problems;
    }

    @Override
    public void close() {
        if (names.isEmpty()) {
            return;
        }
        job.end();
        thread.interrupt();
        try {
            if (!thread.join(STOP_WAIT)) {
                log.warn("[prefetch] a download is still running at shutdown");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
