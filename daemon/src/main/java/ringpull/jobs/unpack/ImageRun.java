package ringpull.jobs.unpack;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Tasks;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.Platform;
import ringpull.core.text.Quantities;
import ringpull.host.helper.HelperClient;
import ringpull.host.os.Descriptor;
import ringpull.host.unpack.ChainIds;
import ringpull.host.unpack.Outcome;
import ringpull.host.unpack.UnpackState;
import ringpull.host.unpack.UnpackState.Decline;
import ringpull.host.unpack.UnpackerClient;
import ringpull.jobs.unpack.LayerDownloads.Result.Failed;
import ringpull.jobs.unpack.LayerDownloads.Result.Stored;
import ringpull.store.Capacity;

/**
 * Takes one image through the unpacker, on a thread of its own. The caller's thread only waits, so an unpacker that hangs cannot keep
 * it for longer than the stall timeout. A slow origin, disk or CPU is no stall, because containerd would wait for the same.
 */
final class ImageRun implements AutoCloseable {
    private static final FoldedLog log = FoldedLog.of(ImageRun.class);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(200);

    private static final Decline SMALL = new Decline(Outcome.SMALL, "less than [unpack] min_size is missing");

    private final Unpacking.Services services;
    private final UnpackReport report;
    private final ImageLayers image;
    private final List<Digest> diffIds;
    private final List<Digest> chain;
    private final ClientToken token;
    private final Duration stallMax;
    private final Consumer<MissingContent.Layer> onSkipped;
    private final CompletableFuture<Result> result = new CompletableFuture<>();

    /** The following maps belong to the run's thread. */
    private final Map<Integer, Path> downloaded = new HashMap<>();

    private final NavigableMap<Integer, Stored> waiting = new TreeMap<>();
    private final NavigableMap<Integer, Decline> notPassed = new TreeMap<>();

    private volatile long progressNanos;
    private volatile int present;
    private volatile int snapshots;
    private @Nullable Thread thread;
    private volatile @Nullable UnpackerClient client;

    /**
     * @param present the number of layers that had a snapshot before
     * @param snapshots the number of layers that have one now
     */
    record Result(int present, int snapshots, Optional<Decline> declined) {}

    /** @param onSkipped receives each layer of a held pull that containerd will not download, because this run has unpacked it */
    ImageRun(
            Unpacking.Services services,
            UnpackReport report,
            ImageLayers image,
            List<Digest> diffIds,
            ClientToken token,
            Duration stallMax,
            Consumer<MissingContent.Layer> onSkipped) {
        this.onSkipped = onSkipped;
        this.services = services;
        this.report = report;
        this.image = image;
        this.diffIds = diffIds;
        this.chain = ChainIds.of(diffIds);
        this.token = token;
        this.stallMax = stallMax;
    }

    ImageRun start(UnpackerClient.Purpose purpose) {
        thread = Thread.ofPlatform().daemon().name("unpack").start(() -> run(purpose));
        return this;
    }

    /** Returns empty if the run continues after the timeout. Ends a run that has stalled. */
    Optional<Result> await(Duration timeout) throws InterruptedException {
        long dueNanos = System.nanoTime() + timeout.toNanos();
        while (result().isEmpty()) {
            long leftNanos = dueNanos - System.nanoTime();
            if (leftNanos <= 0) {
                return Optional.empty();
            }
            var _ = Tasks.tryWithin(Duration.ofNanos(Math.clamp(nanosUntilStall(), 0, leftNanos)), result);
        }
        return result();
    }

    /** Empty while the run continues. Ends a run that has stalled. */
    Optional<Result> result() {
        if (nanosUntilStall() <= 0) {
            abort(new Decline(Outcome.STALLED, "the unpacker has not worked for " + stallMax.toSeconds() + " s"));
        }
        return result.isDone() ? Optional.of(result.resultNow()) : Optional.empty();
    }

    private long nanosUntilStall() {
        return stallMax.toNanos()
                - (client == null ? 0 : services.timeouts().clock().getAsLong() - progressNanos);
    }

    private void advance() {
        progressNanos = services.timeouts().clock().getAsLong();
    }

    private void run(UnpackerClient.Purpose purpose) {
        boolean mayShareLayers = report.bases.add(chain.getFirst(), 1) > 0;
        try {
            if (isSmall(purpose) && !mayShareLayers) {
                end(Optional.of(SMALL));
                return;
            }
            // Other images were verified for their download, with credentials that this node may not have.
            if (purpose instanceof UnpackerClient.Purpose.Pull
                    && services.signatures().isPresent()) {
                ImageName name = new ImageName(image.repository(), image.root().toString());
                services.signatures().get().admit(name, image.root(), Optional.of(Platform.host()), token.current());
            }
            try (UnpackerClient unpacker = UnpackerClient.connect(services.socket())) {
                advance();
                client = unpacker;
                end(result.isDone() ? Optional.empty() : unpack(unpacker, purpose));
            }
        } catch (PullFailed e) {
            end(Optional.of(new Decline(Outcome.UNSIGNED, String.valueOf(e.getMessage()))));
        } catch (IOException e) {
            end(Optional.of(new Decline(Outcome.UNAVAILABLE, String.valueOf(e.getMessage()))));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (RuntimeException e) {
            log.error("internal error while unpacking {}", image.root(), e);
            end(Optional.of(new Decline(Outcome.FAILED, e.toString())));
        } finally {
            report.bases.remove(chain.getFirst());
        }
    }

    /** Starting an extractor takes a second, which a waiting pull must regain. */
    private boolean isSmall(UnpackerClient.Purpose purpose) {
        return purpose instanceof UnpackerClient.Purpose.Pull
                && image.layers().stream()
                                .skip(present)
                                .mapToLong(ContentPart::sizeBytes)
                                .sum()
                        < services.bytesMin();
    }

    private Optional<Decline> unpack(UnpackerClient unpacker, UnpackerClient.Purpose purpose)
            throws IOException, InterruptedException {
        UnpackState state = unpacker.begin(purpose, diffIds);
        if (state.declined().isEmpty()) {
            state = awaitOtherPulls(unpacker);
        }
        if (state.snapshots() == diffIds.size()
                && !(purpose instanceof UnpackerClient.Purpose.Pull)
                && !purpose.isRepeat()) {
            while (!unpacker.sync()) {
                advance();
            }
        }
        present = Math.clamp(state.snapshots(), 0, diffIds.size());
        snapshots = present;
        advance();
        if (state.declined().isPresent() || present == diffIds.size()) {
            return state.declined();
        }
        int end = firstKnownDecline();
        if (end == present || isSmall(purpose)) {
            return Optional.of(notPassed.getOrDefault(present, SMALL));
        }
        DiskBudget disk =
                new DiskBudget(unpacker, services.store(), image.layers().subList(0, end), present);
        if (!disk.makeSpace()) {
            evictOlderPulls(unpacker, disk);
            if (!disk.makeSpace() && disk.isBinding()) {
                return Optional.of(disk.refusal());
            }
        }
        state = unpacker.start();
        if (state.declined().isPresent()) {
            return state.declined();
        }
        try (LayerDownloads downloads = new LayerDownloads(services, image, token)) {
            downloads.start(present, end);
            while (snapshots < diffIds.size() && state.declined().isEmpty() && !notPassed.containsKey(snapshots)) {
                collect(downloads, disk);
                passWaiting(unpacker, disk, purpose);
                long before = state.progress();
                state = unpacker.state();
                if (state.progress() != before) {
                    advance();
                }
                for (int layer = snapshots; layer < state.snapshots(); layer++) {
                    committed(layer, unpacker.extraction(layer));
                    downloads.release(layer);
                    disk.committed(layer);
                    if (purpose instanceof UnpackerClient.Purpose.Pull) {
                        delivered(layer, unpacker);
                    }
                }
            }
        }
        return state.declined().or(() -> Optional.ofNullable(notPassed.get(snapshots)));
    }

    private void delivered(int layer, UnpackerClient unpacker) throws IOException {
        ContentPart part = image.layers().get(layer);
        report.delivered(part);
        String namespace = unpacker.namespace();
        Path file = downloaded.get(layer);
        if (file != null) {
            onSkipped.accept(new MissingContent.Layer(namespace, image.manifest(), part, file));
        }
    }

    private void evictOlderPulls(UnpackerClient unpacker, DiskBudget disk) throws IOException, InterruptedException {
        while (!unpacker.evictFor(disk.neededBytes())) {
            Thread.sleep(POLL_INTERVAL);
            advance();
        }
    }

    /** Returns when the layers that this image shares with earlier pulls have snapshots, or those pulls have ended. */
    private UnpackState awaitOtherPulls(UnpackerClient unpacker) throws IOException, InterruptedException {
        advance();
        Optional<UnpackState> claimed = unpacker.claim();
        if (claimed.isEmpty()) {
            report.waits(image);
        }
        while (claimed.isEmpty()) {
            Thread.sleep(POLL_INTERVAL);
            advance();
            claimed = unpacker.claim();
        }
        return claimed.get();
    }

    /** Returns the number of layers if none is known to be declined. */
    private int firstKnownDecline() {
        Capacity store = services.store().capacity();
        int end = present;
        for (; end < diffIds.size(); end++) {
            ContentPart layer = image.layers().get(end);
            Optional<Decline> known =
                    layer.sizeBytes() > store.bytes() && !services.blobs().isStored(layer.digest())
                            ? Optional.of(exceedsStore(layer, store))
                            : report.knownDecline(layer, chain.get(end));
            if (known.isPresent()) {
                notPassed.put(end, known.get());
                break;
            }
        }
        return end;
    }

    private static Decline exceedsStore(ContentPart layer, Capacity store) {
        return new Decline(
                Outcome.STORE_FULL,
                "not enough space in the store for a layer of " + Quantities.bytes(layer.sizeBytes()) + ": "
                        + store.advice(layer.sizeBytes()));
    }

    private void collect(LayerDownloads downloads, DiskBudget disk) throws IOException {
        for (var next = downloads.poll(); next.isPresent(); next = downloads.poll()) {
            switch (next.get()) {
                case Stored stored -> {
                    waiting.put(stored.layer(), stored);
                    downloaded.put(stored.layer(), stored.file());
                    disk.downloaded(stored.layer(), stored.unpackedBytes());
                }
                case Failed(int layer, Decline why) -> notPassed.put(layer, why);
            }
        }
        if (!downloaded.containsKey(snapshots) && downloads.hasStalled()) {
            notPassed.putIfAbsent(snapshots, new Decline(Outcome.STALLED, "the download does not advance"));
        }
    }

    /** If the layers turn out too large together, they are passed one by one, so that each that is written is also committed. */
    private void passWaiting(UnpackerClient unpacker, DiskBudget disk, UnpackerClient.Purpose purpose)
            throws IOException, InterruptedException {
        while (!waiting.isEmpty() && notPassed.floorKey(waiting.firstKey()) == null) {
            int layer = waiting.firstKey();
            if (layer == snapshots && !disk.reserveAll()) {
                evictOlderPulls(unpacker, disk);
            }
            if (disk.reserveAll() || !disk.isBinding() || (layer == snapshots && disk.reserveOnly(layer))) {
                if (purpose instanceof UnpackerClient.Purpose.Pull) {
                    unpacker.skipped(layer, image.layers().get(layer).digest());
                }
                pass(unpacker, layer, waiting.pollFirstEntry().getValue());
            } else if (layer == snapshots) {
                notPassed.put(layer, disk.refusal());
            } else {
                return;
            }
        }
    }

    private void pass(UnpackerClient unpacker, int layer, Stored stored) throws IOException {
        Optional<Descriptor> blob = open(stored.file());
        if (blob.isEmpty()) {
            notPassed.put(layer, new Decline(Outcome.NOT_DOWNLOADED, "it was evicted from the store"));
            return;
        }

        try (Descriptor file = blob.get()) {

            unpacker.layer(layer, file);
        } catch (HelperClient.Refused e) {
            // The unpacker has declined a lower layer meanwhile, and the next state says why.
            notPassed.put(layer, new Decline(Outcome.FAILED, String.valueOf(e.getMessage())));
        }
    }

    private static Optional<Descriptor> open(Path file) {
        try {
            return Optional.of(Descriptor.open(file));
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    private synchronized void committed(int layer, UnpackerClient.Extraction extraction) {
        ContentPart part = image.layers().get(layer);

        if (!result.isDone()) {
            report.unpacked(part, extraction);
            snapshots = layer + 1;
            advance();
        }
    }

    /** Returns false if the run had ended already. */
    private synchronized boolean end(Optional<Decline> declined) {
        if (result.isDone()) {
            return false;
        }
        Result end = new Result(present, snapshots, snapshots < diffIds.size() ? declined : Optional.empty());
        report.ended(image, chain, end);
        return result.complete(end);
    }

    void abort(Decline why) {
        if (end(Optional.of(why))) {
            Optional.ofNullable(thread).ifPresent(Thread::interrupt);
            Optional.ofNullable(client).ifPresent(UnpackerClient::close);
        }
    }

    /** Ends a run that is still going on. */
    @Override
    public void close() {
        abort(new Decline(Outcome.CANCELLED, "the client has disconnected"));
    }
}
