package ringpull.jobs.unpack;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import ringpull.catalog.image.ManifestReader;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.limits.Caches;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Wait;
import ringpull.core.manifest.ManifestJson;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Blobs;
import ringpull.host.unpack.Outcome;
import ringpull.host.unpack.UnpackState.Decline;
import ringpull.host.unpack.UnpackerClient;

/**
 * Unpacks an image while the mirror holds its config back. containerd looks for snapshots only when it has the config, and then skips
 * their layers. The request for a config names no manifest, so the manifests that clients get are recorded first. Thread-safe.
 */
public final class HeldPulls {

    private static final Duration CONFIG_FOLLOWS = Duration.ofMinutes(10);
    private static final int IMAGES_MAX = 64;
    private static final Duration STALL_POLL = Duration.ofSeconds(1);

    /** Versions before 1.6.32 and 1.7.16 do not repeat a request with a new token. */
    private static final Pattern KEEPS_TOKEN =
            Pattern.compile("containerd/v?1\\.(6\\.([12]?\\d|3[01])|7\\.(\\d|1[0-5]))(\\D.*)?");

    /** These versions give each pull download slots of its own. */
    private static final Pattern HAS_OWN_SLOTS = Pattern.compile("containerd/v?1\\..*");

    private final Unpacking unpacking;
    private final Unpacking.Services services;
    private final UnpackReport report;
    private final MissingContent missing;
    private final DownloadSlots slots;
    private final Map<Place, Digest> indexes = Caches.map(IMAGES_MAX, CONFIG_FOLLOWS, System::nanoTime);
    private final Map<Place, ImageLayers> configs = Caches.map(IMAGES_MAX, CONFIG_FOLLOWS, System::nanoTime);

    /** The holds whose responses were cut, by their configs. They continue until the client requests the rest. */
    private final Map<Place, ConfigHold> cut = new ConcurrentHashMap<>();

    /** What a manifest says counts only in its own repository. */
    private record Place(Repository repository, Digest digest) {}

    /** Work that precedes the end of a response. It begins with the first call, when the client has been granted the blob. */
    public interface Hold extends AutoCloseable {
        /** Returns whether the work has ended. Returns before the timeout if the response should be cut sooner. */
        boolean await(Duration timeout) throws InterruptedException;

        /**
         * Returns why the caller must cut the response now: {@link Reason#CHALLENGE} for a new token, or {@link Reason#OK} to free a
         * download slot. The work then outlasts this hold.
         */
        default Optional<Reason> cut() {
            return Optional.empty();
        }

        @Override
        default void close() {}
    }

    HeldPulls(Unpacking unpacking, Unpacking.Services services, UnpackReport report, MissingContent missing) {
        this.missing = missing;
        this.unpacking = unpacking;
        this.services = services;
        this.report = report;
        this.slots = new DownloadSlots(services.timeouts().clock());
    }

    /** Called for each request that does not resume a response. */
    public void requested(String userAgent) {
        if (isContainerd(userAgent)) {
            slots.requested();
        }
    }

    /**
     * Returns the hold for a request for a blob; empty if it needs none.
     *
     * @param isResume whether the client has the blob's beginning, from a response that was cut or from an interrupted pull
     * @param blobs gives this client the blob
     */
    public Optional<Hold> of(
            BlobRequest blob, boolean isResume, String userAgent, Optional<String> authorization, Blobs blobs) {
        if (!(blob.source().orElse(null) instanceof Repository repository)) {
            return Optional.empty();
        }
        Place place = new Place(repository, blob.digest());
        boolean isContainerd = isContainerd(userAgent);
        if (blob.kind() == ContentKind.MANIFEST) {
            if (!(isContainerd || userAgent.startsWith("docker/")) || !unpacking.isOn()) {
                return Optional.empty();
            }
            report.sawClient(!isContainerd);
            return isContainerd ? Optional.of(_ -> record(place, blobs)) : Optional.empty();
        }
        ConfigHold earlier = isContainerd && isResume ? cut.remove(place) : null;
        if (earlier != null && earlier.hasFailed()) {
            earlier.end(); // perhaps because containerd was restarted, and this is a new pull
        } else if (earlier != null) {
            return Optional.of(resume(earlier, authorization));
        }
        if (isContainerd) {
            cancelBypassed(place);
        }
        ImageLayers image = isContainerd ? configs.get(place) : null;
        return image != null && unpacking.isOn()
                ? Optional.of(new ConfigHold(
                        image,
                        new ClientToken(
                                authorization, !KEEPS_TOKEN.matcher(userAgent).matches()),
                        blobs,
                        !HAS_OWN_SLOTS.matcher(userAgent).matches(),
                        isResume))
                : Optional.empty();
    }

    /**
     * Continues the hold of a response that was cut.
     *
     * <p>Nothing in containerd's request identifies its pull, so a new token may be that of another pull with the same config. That
     * opens nothing: the config fixes the diffIDs, so the work makes only snapshots that the other pull would make itself, and
     * containerd shares snapshots among all pulls.
     */
    private Hold resume(ConfigHold earlier, Optional<String> authorization) {
        if (earlier.cutFor.equals(Optional.of(Reason.CHALLENGE))) {
            earlier.token.replace(authorization);
        }
        ConfigHold resumed =
                new ConfigHold(earlier.image, earlier.token, earlier.blobs, earlier.sharesSlots, earlier.looksStalled);
        resumed.startNanos = earlier.startNanos;
        resumed.run = earlier.run;
        resumed.spareBytes = earlier.spareBytes;
        return resumed;
    }

    /**
     * A client that requests a layer instead of a new token has received the config elsewhere. One that requests the config has started
     * again. After a cut for a download slot, a request for a layer is probably that of another pull.
     */
    private void cancelBypassed(Place blob) {
        cut.forEach((config, hold) -> {
            if (config.equals(blob)
                    || (hold.cutFor.equals(Optional.of(Reason.CHALLENGE))
                            && config.repository.equals(blob.repository)
                            && hold.image.layers().stream()
                                    .anyMatch(layer -> layer.digest().equals(blob.digest)))) {
                cancelIfCut(config, hold);
            }
        });
    }

    /** Whether the unpacker has made or found a snapshot of this layer within the last day. */
    public boolean isUnpacked(Digest layer) {
        return report.withSnapshots.contains(layer);
    }

    public static boolean isContainerd(String userAgent) {
        return userAgent.startsWith("containerd/");
    }

    private void cancelIfCut(Place config, ConfigHold hold) {
        if (cut.remove(config, hold)) {
            hold.end();
        }
    }

    private boolean record(Place place, Blobs blobs) throws InterruptedException {
        read(() -> Unpacking.parse(place.digest, reader(blobs).bytes(place.digest, place.repository)))
                .ifPresent(parsed -> record(place, parsed));
        return true;
    }

    private void record(Place place, ManifestJson.Parsed parsed) {
        Digest root = indexes.getOrDefault(place, place.digest);
        if (parsed instanceof ManifestJson.Parsed.Index(var children)) {
            // A policy checks the entries of an index only for this platform.
            children.stream()
                    .filter(child -> child.platform() != null && ImageLayers.runsHere(child.platform()))
                    .limit(IMAGES_MAX / 8)
                    .forEach(child -> indexes.put(new Place(place.repository, child.digest()), root));
        }
        ImageLayers.of(place.repository, root, place.digest, parsed)
                .ifPresent(image ->
                        configs.put(new Place(place.repository, image.config().digest()), image));
    }

    private ManifestReader reader(Blobs blobs) {
        return new ManifestReader(blobs, services.timeouts());
    }

    /** Any failure only means that the image is not unpacked. */
    private <T> Optional<T> read(Callable<Optional<T>> reading) throws InterruptedException {
        try {
            return Tasks.inTime(
                            "unpack-read", reading, _ -> {}, services.timeouts().nanos(Wait.UNPACK_READ))
                    .flatMap(found -> found);
        } catch (IllegalStateException e) {
            return Optional.empty();
        }
    }

    private final class ConfigHold implements Hold {
        private final ImageLayers image;
        private final ClientToken token;
        private final Blobs blobs;
        private final boolean sharesSlots;

        /**
         * containerd 2 counts no single bytes as progress. It ends a pull for that only if its ingest has bytes, which an interrupted pull
         * has left there.
         */
        private final boolean looksStalled;

        private long startNanos = services.timeouts().clock().getAsLong();
        private @Nullable ImageRun run;
        private Optional<Reason> cutFor = Optional.empty();

        /** The bytes of the config that early cuts may use up. The others keep the response alive. */
        private long spareBytes;

        ConfigHold(ImageLayers image, ClientToken token, Blobs blobs, boolean sharesSlots, boolean isRetry) {
            this.sharesSlots = sharesSlots;
            this.looksStalled = sharesSlots && isRetry;
            this.spareBytes = sharesSlots ? image.config().sizeBytes() / 2 : 0;
            this.image = image;
            this.token = token;
            this.blobs = blobs;
        }

        @Override
        public boolean await(Duration timeout) throws InterruptedException {
            if (run == null) {
                Digest config = image.config().digest();
                Optional<List<Digest>> diffIds =
                        read(() -> image.diffIds(reader(blobs).document(config, image.repository(), (int)
                                image.config().sizeBytes())));
                if (diffIds.isEmpty() || !slots.tryHold()) {
                    return true;
                }
                run = new ImageRun(
                                services,
                                report,
                                image,
                                diffIds.get(),
                                token,
                                services.timeouts().of(Wait.UNPACK_HELD_STALL),
                                missing::add)
                        .start(new UnpackerClient.Purpose.Pull(config));
            }
            if (looksStalled
                    && services.timeouts().clock().getAsLong() - startNanos
                            > services.timeouts().nanos(Wait.UNPACK_RETRY)) {
                run.abort(
                        new Decline(Outcome.STALLED, "containerd would cancel this repeated pull if it waited longer"));
            }
            for (long turns = Math.max(1, timeout.dividedBy(DownloadSlots.TURN)); turns > 0; turns--) {
                Optional<ImageRun.Result> result = run.await(DownloadSlots.TURN);
                if (result.isPresent()) {
                    report.pulled(result.get());
                    return true;
                }
                if (spareBytes > 0 && slots.areAwaited()) {
                    spareBytes--;
                    break;
                }
            }
            return false;
        }

        @Override
        public Optional<Reason> cut() {
            if (token.isAwaited()) {
                cutFor = Optional.of(Reason.CHALLENGE);
            } else if (sharesSlots && slots.areScarce()) {
                cutFor = Optional.of(Reason.OK);
            }
            return cutFor;
        }

        @Override
        public void close() {
            Place config = new Place(image.repository(), image.config().digest());
            if (looksStalled && cutFor.isEmpty() && isRunning()) {
                // containerd's timeout may be shorter than the default, and would end each further attempt too.
                configs.remove(config);
            } else {
                configs.put(config, image); // a repeated pull has the manifest, and does not request it again
            }
            if (cutFor.isPresent() && cut.putIfAbsent(config, this) == null) {
                cancelLater(config);
                watchForStall(config);
            } else {
                end();
            }
        }

        /** Other pulls may be waiting for this image's layers, so a stall must end its work although no response waits for that. */
        private void watchForStall(Place config) {
            CompletableFuture.delayedExecutor(STALL_POLL.toNanos(), TimeUnit.NANOSECONDS)
                    .execute(() -> {
                        if (equals(cut.get(config)) && isRunning()) {
                            watchForStall(config);
                        }
                    });
        }

        /** A client that waits for a download slot cannot be told from one that has gone, so the work for both continues. */
        private void cancelLater(Place config) {
            CompletableFuture.delayedExecutor(services.timeouts().nanos(Wait.UNPACK_STALL), TimeUnit.NANOSECONDS)
                    .execute(() -> {
                        if (cutFor.equals(Optional.of(Reason.OK)) && equals(cut.get(config)) && isRunning()) {
                            cancelLater(config);
                        } else {
                            cancelIfCut(config, this);
                        }
                    });
        }

        private boolean isRunning() {
            return run != null && run.result().isEmpty();
        }

        boolean hasFailed() {
            return run != null
                    && run.result()
                            .flatMap(ImageRun.Result::declined)
                            .filter(why -> why.outcome() == Outcome.UNAVAILABLE || why.outcome() == Outcome.FAILED)
                            .isPresent();
        }

        void end() {
            if (run != null) {
                run.close();
                slots.release();
            }
        }
    }
}
