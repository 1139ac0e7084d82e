package ringpull.jobs.unpack;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.config.PrefetchConfig;
import ringpull.core.limits.Background;
import ringpull.core.limits.Caches;
import ringpull.core.limits.Periodic;
import ringpull.core.limits.Tasks;
import ringpull.host.unpack.KeptLease;
import ringpull.host.unpack.Outcome;
import ringpull.host.unpack.UnpackState.Decline;
import ringpull.host.unpack.UnpackerClient;
import ringpull.host.unpack.UnpackerClient.Purpose;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.Pins;

/**
 * Compares what pins and running commands want unpacked with containerd's leases and snapshots. It releases the leases that nobody
 * wants, and starts an {@link Attempt} for each image that is missing or due for renewal. A pass waits for no attempt. Thread-safe.
 */
final class UnpackLoop implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(UnpackLoop.class);
    private static final Duration PERIOD = Duration.ofSeconds(30);
    private static final Duration PIN_LIFETIME = Duration.ofDays(90);
    private static final Duration STOP_WAIT = Duration.ofSeconds(5);
    private static final int UNRELEASED_MAX = 4_096;

    private final Unpacking unpacking;
    private final FileBlobStore store;
    private final String namespace;
    private final Supplier<PrefetchConfig> prefetch;
    private final Background background;

    /** Marks this daemon's leases, so that a second daemon on the host does not release them as unwanted. */
    private final Digest renewer;

    private final Periodic passes = Periodic.virtual("unpacked images");
    private final Semaphore changes = new Semaphore(1);
    private final Set<WaitingCommand> commands = ConcurrentHashMap.newKeySet();
    private final Map<Digest, WantedImage> pinned = new ConcurrentHashMap<>();

    /** The keys to release even if their leases have no renewer. */
    private final Set<Digest> unreleased = Caches.set(UNRELEASED_MAX);

    /** The keys whose leases had all snapshots in the last pass. */
    private volatile Set<Digest> complete = Set.of();

    private long freePercent;

    UnpackLoop(Unpacking unpacking, String namespace, Supplier<PrefetchConfig> prefetch, Background background) {
        this.unpacking = unpacking;
        this.store = unpacking.services.store();
        this.namespace = namespace;
        this.prefetch = prefetch;
        this.background = background;
        this.renewer = LeaseKeys.of(store.directory().toAbsolutePath().toString());
    }

    void start() {
        store.pins().listen((pin, _) -> {
            if (pin.unpack().isPresent() || pinned.containsKey(LeaseKeys.of(pin))) {
                wake();
            }
        });
        passes.startNow(Duration.ofMillis(1), () -> {
            var _ = changes.tryAcquire((commands.isEmpty() ? PERIOD : Schedule.SOON).toNanos(), TimeUnit.NANOSECONDS);
            changes.drainPermits();
            try {
                pass();
            } catch (RuntimeException e) {
                failCommands(e.toString());
                throw e;
            }
        });
    }

    void wake() {
        changes.release();
    }

    /** Stores the wish of a pin, and waits for the image. Returns why it is not unpacked. */
    Optional<Decline> await(WaitingCommand command) throws IOException, InterruptedException {
        WantedImage image = command.image;
        synchronized (this) { // a pass sees the wish and its command together
            if (passes.isStopped()) {
                throw new InterruptedException("the daemon is stopping");
            }
            if (image.owner == PinOwner.Kind.OPERATOR) {
                Pins.Pin pin = LeaseKeys.ofOperator(store.pins()).get(image.key);
                if (pin == null || !store.pins().setUnpack(pin.owner(), pin.key(), Optional.of(image.wish))) {
                    return Optional.of(new Decline(Outcome.CANCELLED, "it was unpinned meanwhile: pin it again"));
                }
            }
            commands.add(command);
        }
        wake();
        try {
            return Tasks.result(command.result, Tasks::asIOException);
        } finally {
            synchronized (this) {
                commands.remove(command);
                image.cancel();
            }
        }
    }

    void release(Digest key) {
        unreleased.add(key);
        wake();
    }

    Collection<WantedImage> pinned() {
        return pinned.values();
    }

    boolean isComplete(Digest key) {
        return complete.contains(key) && !unreleased.contains(key);
    }

    private void pass() throws InterruptedException {
        Map<Digest, Pins.Pin> pins;
        List<WaitingCommand> waiting;
        Set<Digest> wanted;
        synchronized (this) {
            pins = followPins();
            waiting = commands.stream()
                    .filter(command -> !command.result.isDone())
                    .toList();
            wanted = new HashSet<>(pins.keySet());
            waiting.forEach(command -> wanted.add(command.image.key));
            unreleased.removeAll(wanted);
        }
        List<WaitingCommand> attempted = collect(waiting);
        boolean works = survey(wanted);
        // After the survey, so that ls and status agree with a command that has ended.
        attempted.forEach(command -> command.attempted(unpacking.services.timeouts()));
        synchronized (this) {
            for (WaitingCommand command : waiting) {
                if (commands.contains(command) && !command.result.isDone() && isDue(command.image)) {
                    begin(command.image, command.since, false);
                }
                pins.remove(command.image.key);
            }
        }
        if (works) {
            maintain(pins);
        }
    }

    /** Updates the pinned images, and returns their pins by key. */
    private Map<Digest, Pins.Pin> followPins() {
        Map<Digest, Pins.Pin> pins = new HashMap<>();
        for (Pins.Pin pin : store.pins().all()) {
            pin.unpack().ifPresent(wish -> {
                Digest key = LeaseKeys.of(pin);
                pins.put(key, pin);
                WantedImage known = pinned.get(key);
                if (known == null || !known.wish.equals(wish)) {
                    Optional.ofNullable(known).ifPresent(WantedImage::cancel);
                    pinned.put(key, new WantedImage(key, pin.content().name(), wish, pin.owner()));
                }
            });
        }
        for (WantedImage image : List.copyOf(pinned.values())) {
            if (!pins.containsKey(image.key)) {
                image.cancel();
                pinned.remove(image.key);
                unreleased.add(image.key);
            }
        }
        return pins;
    }

    /** Records the attempts that have ended, and returns their commands. A command's attempt counts for its pin too. */
    private List<WaitingCommand> collect(List<WaitingCommand> waiting) {
        pinned.values().forEach(image -> image.collect(now()));
        List<WaitingCommand> attempted = new ArrayList<>();
        for (WaitingCommand command : waiting) {
            if (command.image.collect(now())) {
                attempted.add(command);
                WantedImage image = pinned.get(command.image.key);
                if (image != null) {
                    image.stored = command.image.stored;
                    image.schedule.began(freePercent);
                    image.ended(now(), command.image.failure);
                }
            }
        }
        return attempted;
    }

    /** Reads containerd's state, and releases leases. Returns whether the unpacker works. */
    private boolean survey(Set<Digest> wanted) throws InterruptedException {
        if (!unpacking.isOn() && !prefetch.get().unpack() && pinned.isEmpty()) {
            complete = Set.of();
            unpacking.report.probed(Optional.empty());
            return false;
        }
        Optional<Decline> trouble;
        try {
            trouble = unpacking.ask(unpacker -> {
                Optional<Decline> why = unpacker.probe();
                if (why.filter(found -> found.outcome() == Outcome.UNAVAILABLE).isEmpty()) {
                    compare(unpacker, wanted);
                }
                freePercent = why.isEmpty() && !pinned.isEmpty() ? unpacker.freePercent() : 0;
                return why;
            });
        } catch (IOException e) {
            trouble = Optional.of(Unpacking.unavailable(e));
        }
        if (trouble.filter(why -> why.outcome() == Outcome.UNAVAILABLE).isPresent()) { // nothing is known
            complete = Set.of();
            pinned.values().forEach(image -> image.isUnpacked = false);
        }
        unpacking.report.probed(trouble);
        return trouble.isEmpty();
    }

    private void compare(UnpackerClient unpacker, Set<Digest> wanted) throws IOException, InterruptedException {
        for (Digest key : Set.copyOf(unreleased)) {
            if (!wanted.contains(key)) {
                unpacker.release(namespace, key);
                unreleased.remove(key);
            }
        }
        List<KeptLease> leases = unpacker.leases(namespace);
        Map<Digest, Pins.Pin> ofOperator = LeaseKeys.ofOperator(store.pins());
        for (KeptLease lease : leases) {
            if (wanted.contains(lease.key()) || unreleased.contains(lease.key())) {
                continue;
            }
            Pins.Pin pin = ofOperator.get(lease.key());
            if (pin != null && lease.renewer().orElse(renewer).equals(renewer)) {
                adopt(unpacker, pin);
            } else if (lease.renewer().equals(Optional.of(renewer))) {
                unpacker.release(namespace, lease.key());
            }
        }
        complete = leases.stream()
                .filter(KeptLease::isComplete)
                .map(KeptLease::key)
                .collect(Collectors.toSet());
        for (WantedImage image : pinned.values()) {
            read(image);
            image.hasLease = complete.contains(image.key);
            // Without a lease, an image of containerd may still keep the snapshots.
            image.isUnpacked = image.stored.isPresent()
                    ? unpacker.exists(namespace, image.stored.get().top())
                    : image.hasLease;
        }
    }

    /**
     * Release 0.5.0 recorded {@code pin --unpack} only as a lease, and not what the registry had granted. So private layers may be
     * read again only if containerd has their snapshots already.
     */
    private void adopt(UnpackerClient unpacker, Pins.Pin pin) throws IOException, InterruptedException {
        NamedContent content = pin.content();
        Set<Digest> granted = new HashSet<>(content.privateDigests());
        try {
            Optional<StoredImage> image =
                    StoredImage.read(unpacking.services, content.name(), new Pins.Unpack(content.version(), granted));
            if (image.isPresent() && !unpacker.exists(namespace, image.get().top())) {
                image.get().layers().layers().forEach(layer -> granted.remove(layer.digest()));
            }
        } catch (PullFailed e) {
            granted.clear();
        }
        synchronized (this) {
            if (pin.unpack().isEmpty() && store.pins().all().contains(pin)) {
                var _ = store.pins()
                        .setUnpack(pin.owner(), pin.key(), Optional.of(new Pins.Unpack(content.version(), granted)));
                log.info("{} was pinned with --unpack, and stays unpacked", content.name());
            }
        }
    }

    private void read(WantedImage image) throws InterruptedException {
        try {
            if (image.stored.isEmpty()) {
                image.stored = StoredImage.read(unpacking.services, image.name, image.wish);
                image.failure = Optional.empty();
            }
        } catch (PullFailed e) {
            // A node may prefetch for other platforms.
            if (image.owner != PinOwner.Kind.PREFETCH || e.reason() != Reason.NO_PLATFORM) {
                image.failure = Optional.of(new Decline(Outcome.NOT_DOWNLOADED, e.getMessage() + ": pull it again"));
            }
        }
    }

    /** Renews or unpacks one pinned image at a time, which leaves an extractor for containerd's pulls. */
    private void maintain(Map<Digest, Pins.Pin> pins) throws InterruptedException {
        List<WantedImage> due = new ArrayList<>();
        for (WantedImage image : pinned.values()) {
            Pins.Pin pin = pins.get(image.key);
            read(image);
            if (pin != null && image.stored.isPresent() && isDue(image)) {
                obstacle(image, pin.content())
                        .ifPresentOrElse(why -> image.failure = Optional.of(why), () -> due.add(image));
            }
        }
        if (pinned.values().stream().allMatch(image -> image.attempt.isEmpty())) {
            due.stream()
                    .min(Comparator.comparing(image -> image.failure.isPresent()))
                    .ifPresent(image ->
                            begin(image, Instant.now(), image.wasUnpacked || image.owner == PinOwner.Kind.OPERATOR));
        }
    }

    /** Nothing delays a renewal. Downloads are left to the pin's owner, which has the login, the hours and the rate. */
    private Optional<Decline> obstacle(WantedImage image, NamedContent content) {
        if (image.isUnpacked) {
            return Optional.empty();
        }
        if (!content.version().equals(image.wish.version())
                || content.parts().stream().anyMatch(store.names()::isMissing)) {
            return Optional.of(new Decline(Outcome.NOT_DOWNLOADED, "it waits for missing blobs: see ringpull ls"));
        }
        return background.isPaused()
                ? Optional.of(new Decline(Outcome.BUSY, "this node is paused: run ringpull resume"))
                : Optional.empty();
    }

    private boolean isDue(WantedImage image) {
        return image.attempt.isEmpty()
                && image.schedule.isDue(now(), lifetime(image), image.hasLease && image.isUnpacked, freePercent);
    }

    private void begin(WantedImage image, Instant since, boolean isRepeat) {
        Optional<Digest> renewedBy = image.owner == PinOwner.Kind.COMMAND ? Optional.empty() : Optional.of(renewer);
        Purpose.Keep purpose = new Purpose.Keep(namespace, image.key, lifetime(image), renewedBy, since, isRepeat);
        image.schedule.began(freePercent);
        image.attempt = Optional.of(new Attempt(unpacking, image.stored.orElseThrow(), purpose, this::wake));
    }

    private Duration lifetime(WantedImage image) {
        return switch (image.owner) {
            case COMMAND -> KeptLease.AFTER_PULL;
            case PREFETCH -> prefetch.get().every().multipliedBy(2);
            default -> PIN_LIFETIME;
        };
    }

    private long now() {
        return unpacking.services.timeouts().clock().getAsLong();
    }

    private synchronized void failCommands(String why) {
        commands.forEach(command -> command.result.complete(Optional.of(new Decline(Outcome.FAILED, why))));
    }

    @Override
    public void close() {
        passes.close();
        var _ = passes.awaitEnd(STOP_WAIT);
        pinned.values().forEach(WantedImage::cancel);
        failCommands("the daemon is stopping: run the command again");
    }
}
