package ringpull.host.unpack;

import static ringpull.host.unpack.UnpackerConnection.require;

import com.google.common.math.LongMath;
import com.google.common.util.concurrent.Uninterruptibles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Digest;
import ringpull.core.layer.Declined;
import ringpull.host.containerd.Snapshotter;
import ringpull.host.extract.ExtractedLayer;
import ringpull.host.extract.Extractor;
import ringpull.host.os.Descriptor;
import ringpull.host.unpack.UnpackState.Decline;

/**
 * Extracts the layers of one image in any order, and commits them from the bottom until one is declined. The methods are called by
 * the connection's thread.
 */
final class ImageCommit implements AutoCloseable {
    private static final long CHANGE_WAIT_MILLIS = 50;

    /** An unfinished snapshot of containerd that is older may be abandoned, so no pull waits for it. */
    private static final Duration EXTRACTION_AGE_MAX = Duration.ofMinutes(1);

    private final UnpackerServer.Settings settings;
    private final Snapshotter containerd;
    private final Snapshotter.Lease lease;
    private final List<Digest> diffIds;
    private final List<Digest> chain;
    private final Path staging;
    private final List<CompletableFuture<ExtractedLayer>> extracted = new ArrayList<>();

    private final Map<Integer, Thread> extracting = new ConcurrentHashMap<>();
    private final Map<Integer, Digest> skipped = new ConcurrentHashMap<>();
    private final CompletableFuture<Extractor> extractor = new CompletableFuture<>();
    private final Semaphore changes = new Semaphore(0);
    private final Claims.Claim claim;
    private final AtomicInteger lowestFailed = new AtomicInteger(Integer.MAX_VALUE);
    private volatile Optional<Extractor> launched = Optional.empty();
    private @Nullable FutureTask<Boolean> sync;
    private boolean needsAmpleSpace;
    private long progress;
    private int present;
    private @Nullable Thread committer;
    private volatile int snapshots;
    private volatile Optional<Decline> declined = Optional.empty();

    ImageCommit(
            UnpackerServer.Settings settings,
            Snapshotter containerd,
            Snapshotter.Lease lease,
            List<Digest> diffIds,
            Path staging,
            Claims.Claim claim) {
        this.claim = claim;
        this.staging = staging;
        this.settings = settings;
        this.containerd = containerd;
        this.lease = lease;
        this.diffIds = List.copyOf(diffIds);
        this.chain = ChainIds.of(diffIds);
        diffIds.forEach(_ -> extracted.add(new CompletableFuture<>()));
    }

    /** Leases the snapshots that exist. */
    UnpackState retain() throws IOException {
        int found = chain.size();
        while (found > 0 && !containerd.retain(lease, chain.get(found - 1))) {
            found--;
        }
        present = found;
        snapshots = found;
        return state();
    }

    /** See {@link UnpackerClient#claim}. containerd's own pulls wait for each other in the same way. */
    Optional<UnpackState> claim() throws IOException {
        require(committer == null && declined.isEmpty(), "nothing is left to claim");
        while (present < chain.size()) {
            Digest next = chain.get(present);
            boolean isOwn = claim.takeSnapshots(chain.subList(present, chain.size()));
            Optional<Instant> since = isOwn ? containerd.extractionStart(lease.namespace(), next) : Optional.empty();
            if (containerd.retain(lease, next)) { // last, because the other pull may just have ended
                snapshots = ++present;
            } else if (!isOwn
                    || since.filter(Instant.now().minus(EXTRACTION_AGE_MAX)::isBefore)
                            .isPresent()) {
                return Optional.empty();
            } else {
                since.ifPresent(_ -> decline(Outcome.BUSY, "containerd is unpacking " + next + " for another pull"));
                break;
            }
        }
        return Optional.of(state());
    }

    boolean reserve(long bytes) throws IOException {
        require(bytes >= 0, "a size is negative");
        return claim.reserve(bytes, disk().getUsableSpace() - freeBytesMin());
    }

    /** The space that must be freed before this much can be reserved. */
    long lackingBytes(long bytes) throws IOException {
        require(bytes >= 0, "a size is negative");
        return LongMath.saturatedAdd(bytes, claim.othersBytes() + freeBytesMin() - disk().getUsableSpace());
    }

    /** Raises the space that must stay free to {@link UnpackerServer.Settings#ampleBytes}. */
    void requireAmpleSpace() {
        needsAmpleSpace = true;
    }

    /** Writes the existing snapshots to disk, which their own pull may not have done. Returns false until that has ended. */
    boolean sync() throws IOException {
        if (sync == null) {
            sync = new FutureTask<>(() -> {
                syncFileSystem(staging.resolveSibling(""));
                return true;
            });
            Thread.ofPlatform().daemon().name("sync").start(sync);
        }
        try {
            var _ = Uninterruptibles.getUninterruptibly(sync, CHANGE_WAIT_MILLIS, TimeUnit.MILLISECONDS);
            return true;
        } catch (TimeoutException e) {
            return false;
        } catch (ExecutionException e) {
            throw new IOException("cannot sync containerd's file system: " + e.getCause(), e);
        }
    }

    private static void syncFileSystem(Path folder) throws IOException {
        try (Descriptor open = Descriptor.openFolderItself(folder)) {
            open.syncFileSystem();
        }
    }

    String namespace() {
        return lease.namespace();
    }

    /** The snapshot of the last layer, which may not exist yet. */
    Digest last() {
        return chain.getLast();
    }

    /** The device number of the snapshots' file system. */
    long device() throws IOException {
        return (Long) Files.getAttribute(staging.resolveSibling(""), "unix:dev");
    }

    /** The topmost snapshot that exists. */
    Optional<Digest> top() {
        return snapshots == 0 ? Optional.empty() : Optional.of(chain.get(snapshots - 1));
    }

    boolean isFull() throws IOException {
        return disk().getUsableSpace() <= settings.freeBytesMin(disk());
    }

    private long freeBytesMin() throws IOException {
        return needsAmpleSpace ? settings.ampleBytes(disk()) : settings.freeBytesMin(disk());
    }

    private FileStore disk() throws IOException {
        return Files.getFileStore(staging.resolveSibling(""));
    }

    /**
     * Starts an extractor for the other layers.
     *
     * @param syncs whether each layer is on disk before its commit, which containerd makes durable at once
     * @param keepsReserve false if the image may use all free space
     */
    UnpackState start(boolean syncs, boolean keepsReserve) throws IOException {
        require(committer == null && declined.isEmpty() && snapshots < chain.size(), "nothing is left to start");
        long freeBytesMin = keepsReserve ? freeBytesMin() : 0;
        if (keepsReserve && isFull()) {
            decline(Outcome.NO_SPACE, "containerd's file system is nearly full");
        } else if (!claim.takeExtractor()) {
            decline(Outcome.BUSY, "the unpacker is working on other images");
        } else {
            committer = Thread.ofPlatform().daemon().name("commit").start(() -> commitAll(freeBytesMin, syncs));
        }
        return state();
    }

    /** See {@link UnpackerClient#skipped}. */
    void skipped(int layer, Digest blob) {
        require(layer >= 0 && layer < chain.size(), "this layer is not expected");
        skipped.put(layer, blob);
    }

    /** Takes ownership of the descriptor, unless it throws. */
    void layer(int layer, Descriptor blob) {
        check(layer, blob);

        extracting.put(layer, Thread.ofPlatform().daemon().name("extract").start(() -> {
            try (blob) {
                Extractor ready = extractor.get();
                if (layer < lowestFailed.get()) {
                    extracted.get(layer).complete(ready.extract(blob, diffIds.get(layer), layer == 0));
                }
            } catch (IOException | ExecutionException | InterruptedException | RuntimeException e) {
                extracted.get(layer).completeExceptionally(e);
                cancelAbove(layer);
            }
        }));
    }

    /** containerd will unpack these layers anyway, so every further byte would be written twice. */
    private void cancelAbove(int failed) {
        lowestFailed.accumulateAndGet(failed, Math::min);
        extracting.forEach((layer, thread) -> {
            if (layer > failed) {
                thread.interrupt();
            }
        });
    }

    private void check(int layer, Descriptor file) {
        if (committer == null || layer < present || layer >= chain.size() || extracting.containsKey(layer)) {
            throw new IllegalArgumentException("this layer is not expected");
        }
        require(file.isFile() && isReadable(file), "a regular file that is open for reading is needed");
    }

    /** A descriptor from O_PATH needs no permission, so it must not lead root to a file that the daemon cannot read. */
    private static boolean isReadable(Descriptor file) {
        try {
            return file.read(ByteBuffer.allocateDirect(1), 0) >= 0;
        } catch (IOException e) {
            return false;
        }
    }

    /** Also starts the extractor, so that the daemon can download meanwhile. */
    private void commitAll(long freeBytesMin, boolean syncs) {
        try {
            extractor.complete(Extractor.start(staging, freeBytesMin, process -> launched = Optional.of(process)));
            for (int layer = present; layer < chain.size(); layer++) {
                ExtractedLayer files = extracted.get(layer).get();

                Optional<Digest> parent = layer == 0 ? Optional.empty() : Optional.of(chain.get(layer - 1));
                containerd.create(
                        lease, chain.get(layer), parent, Optional.ofNullable(skipped.get(layer)), (folder, lower) -> {
                            files.complete(lower);
                            Files.move(files.folder(), folder, StandardCopyOption.ATOMIC_MOVE);
                            if (syncs) {
                                syncFileSystem(folder);
                            }
                        });
                snapshots = layer + 1;
                changes.release();
            }
        } catch (ExecutionException e) {
            decline(e.getCause() == null ? e : e.getCause());
        } catch (IOException | InterruptedException | RuntimeException e) {
            decline(e);
        } finally {
            extractor.cancel(false); // unless it has started
        }
    }

    private Optional<Extractor> started() {
        return extractor.state() == Future.State.SUCCESS ? Optional.of(extractor.resultNow()) : Optional.empty();
    }

    private void decline(Throwable failure) {
        Outcome outcome = switch (failure) {
            case Declined layer -> Outcome.valueOf(layer.kind().name());
            case Snapshotter.Unsupported _ -> Outcome.OTHER_SETUP;
            default -> Outcome.FAILED;
        };
        decline(outcome, failure instanceof IOException ? String.valueOf(failure.getMessage()) : failure.toString());
    }

    private void decline(Outcome outcome, String why) {
        declined = Optional.of(new Decline(outcome, why));
        changes.release();
    }

    Optional<Long> extractorPid() {
        return launched.map(Extractor::pid);
    }

    UnpackState awaitChange() {
        var _ = Uninterruptibles.tryAcquireUninterruptibly(changes, CHANGE_WAIT_MILLIS, TimeUnit.MILLISECONDS);
        if (declined.filter(why -> why.outcome() == Outcome.NO_SPACE).isPresent()) {
            stop(); // containerd will need the space as soon as the daemon knows
        }
        return state();
    }

    private UnpackState state() {
        Optional<Decline> why = declined; // first, because no snapshot is added after it
        // A commit waits only for the disk and for containerd, as a pull without the unpacker would.
        if (launched.map(Extractor::isHealthy).orElse(true)) {
            progress++;
        }
        return new UnpackState(snapshots, progress, why);
    }

    /** Describes a committed layer. */
    String extraction(int layer) throws IOException {
        require(layer >= present && layer < snapshots, "this layer was not extracted");
        ExtractedLayer files = extracted.get(layer).resultNow();
        return files.tarBytes() + " " + files.wasParallel();
    }

    /** A commit that has begun ends first: deleting the staging folder under it could commit part of a layer. */
    private void stop() {
        Thread ending = committer;
        if (ending == null) {
            return;
        }
        committer = null;
        extracted.forEach(layer -> layer.cancel(false));
        launched.ifPresent(Extractor::kill);
        Uninterruptibles.joinUninterruptibly(ending);
        started().ifPresent(Extractor::close);
    }

    @Override
    public void close() {
        try (claim) {
            stop();
        }
    }
}
