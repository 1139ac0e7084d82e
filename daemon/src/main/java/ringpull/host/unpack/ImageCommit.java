package ringpull.host.unpack;

import static ringpull.host.unpack.UnpackerConnection.require;

import com.google.common.util.concurrent.Uninterruptibles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Digest;
import ringpull.core.layer.Declined;
import ringpull.host.containerd.Snapshotter;
import ringpull.host.extract.ExtractedLayer;
import ringpull.host.extract.Extractor;
import ringpull.host.os.Descriptor;
import ringpull.host.os.UnixSocket.Message;
import ringpull.host.unpack.UnpackState.Decline;

/**
 * Extracts the layers of one image in any order, and commits them from the bottom until one is declined. The methods are called by
 * the connection's thread.
 */
final class ImageCommit implements AutoCloseable {
    private static final long CHANGE_WAIT_MILLIS = 50;

    private final UnpackerServer.Settings settings;
    private final Snapshotter containerd;
    private final Snapshotter.Lease lease;
    private final List<Digest> diffIds;
    private final List<Digest> chain;
    private final Path staging;
    private final List<CompletableFuture<ExtractedLayer>> extracted = new ArrayList<>();
    private final Map<Integer, Descriptor> points = new HashMap<>();
    private final Map<Integer, Thread> extracting = new HashMap<>();
    private final CompletableFuture<Extractor> extractor = new CompletableFuture<>();
    private final Semaphore changes = new Semaphore(0);
    private final Sync sync = new Sync();
    private int present;
    private @Nullable Running running;
    private volatile int snapshots;
    private volatile Optional<Decline> declined = Optional.empty();

    private record Running(Thread committer, Semaphore permits) {}

    ImageCommit(
            UnpackerServer.Settings settings,
            Snapshotter containerd,
            Snapshotter.Lease lease,
            List<Digest> diffIds,
            Path staging) {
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

    /** The topmost snapshot that exists. */
    Optional<Digest> top() {
        return snapshots == 0 ? Optional.empty() : Optional.of(chain.get(snapshots - 1));
    }

    boolean isFull() throws IOException {
        return disk().getUsableSpace() <= freeBytesMin();
    }

    private long freeBytesMin() throws IOException {
        return (long) (disk().getTotalSpace() * settings.freeShare());
    }

    private FileStore disk() throws IOException {
        return Files.getFileStore(staging.resolveSibling(""));
    }

    /** Starts an extractor for the other layers. */
    UnpackState start(Semaphore permits) throws IOException {
        require(running == null && declined.isEmpty() && snapshots < chain.size(), "nothing is left to start");
        long freeBytesMin = freeBytesMin();
        if (isFull()) {
            decline(Outcome.NO_SPACE, "containerd's file system is nearly full");
        } else if (!permits.tryAcquire()) {
            decline(Outcome.BUSY, "the unpacker is working on other images");
        } else {
            running = new Running(
                    Thread.ofPlatform().daemon().name("commit").start(() -> commitAll(freeBytesMin)), permits);
        }
        return state();
    }

    /** Takes ownership of the descriptor, unless it throws. */
    void points(int layer, Descriptor file) {
        check(layer, file);
        require(points.putIfAbsent(layer, file) == null, "the layer has points already");
    }

    /** Takes ownership of the descriptor, unless it throws. */
    void layer(int layer, Descriptor blob) {
        check(layer, blob);
        Optional<Descriptor> restarts = Optional.ofNullable(points.remove(layer));
        extracting.put(layer, Thread.ofPlatform().daemon().name("extract").start(() -> {
            try (blob) {
                extracted.get(layer).complete(extractor.get().extract(blob, diffIds.get(layer), layer == 0, restarts));
            } catch (IOException | ExecutionException | InterruptedException | RuntimeException e) {
                extracted.get(layer).completeExceptionally(e);
            } finally {
                restarts.ifPresent(Descriptor::close);
            }
        }));
    }

    private void check(int layer, Descriptor file) {
        if (running == null || layer < present || layer >= chain.size() || extracting.containsKey(layer)) {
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
    private void commitAll(long freeBytesMin) {
        try {
            extractor.complete(Extractor.start(staging, freeBytesMin));
            boolean syncs = settings.syncs().getAsBoolean();
            for (int layer = present; layer < chain.size(); layer++) {
                ExtractedLayer files = extracted.get(layer).get();
                Optional<Digest> parent = layer == 0 ? Optional.empty() : Optional.of(chain.get(layer - 1));
                containerd.create(lease, chain.get(layer), parent, (folder, lower) -> {
                    files.complete(lower);
                    Files.move(files.folder(), folder, StandardCopyOption.ATOMIC_MOVE);
                    if (syncs) {
                        sync.fileSystemOf(folder);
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

    UnpackState awaitChange() {
        var _ = Uninterruptibles.tryAcquireUninterruptibly(changes, CHANGE_WAIT_MILLIS, TimeUnit.MILLISECONDS);
        if (declined.filter(why -> why.outcome() == Outcome.NO_SPACE).isPresent()) {
            stop(); // containerd will need the space as soon as the daemon knows
        }
        return state();
    }

    private UnpackState state() {
        Optional<Decline> why = declined; // first, because no snapshot is added after it
        long progress = started().map(Extractor::progress).orElse(0L) + sync.progress();
        return new UnpackState(snapshots, progress, why);
    }

    /** Describes a committed layer, and passes on the points that were recorded. */
    Message extraction(int layer) throws IOException {
        require(layer >= present && layer < snapshots, "this layer was not extracted");
        ExtractedLayer files = extracted.get(layer).resultNow();
        Optional<Descriptor> recorded = Optional.empty();
        if (running != null && files.recordedPoints().isPresent()) {
            recorded = Optional.of(openForDaemon(files.recordedPoints().get()));
        }
        return new Message("ok " + files.tarBytes() + " " + files.usedPoints(), recorded);
    }

    /** The daemon reopens the descriptor, for which it needs the permission. */
    private static Descriptor openForDaemon(Path path) throws IOException {
        Descriptor file = Descriptor.openItself(path);
        try {
            require(file.isFile(), "the points are not a regular file");
            Files.setPosixFilePermissions(file.path(), PosixFilePermissions.fromString("r--r--r--"));
            return file;
        } catch (IOException | RuntimeException e) {
            file.close();
            throw e;
        }
    }

    /** A commit that has begun ends first: deleting the staging folder under it could commit part of a layer. */
    private void stop() {
        Running ending = running;
        if (ending == null) {
            return;
        }
        running = null;
        extracted.forEach(layer -> layer.cancel(false));
        Uninterruptibles.joinUninterruptibly(ending.committer);
        try {
            started().ifPresent(Extractor::close);
        } finally {
            ending.permits.release();
        }
    }

    @Override
    public void close() {
        stop();
        points.values().forEach(Descriptor::close);
    }

    /** Syncs a file system, and measures the progress of that by the kernel's unwritten memory. */
    private static final class Sync {
        private volatile boolean isRunning;
        private volatile long lowestKib;
        private long steps;

        void fileSystemOf(Path folder) throws IOException {
            lowestKib = Long.MAX_VALUE;
            isRunning = true;
            try (Descriptor open = Descriptor.openFolderItself(folder)) {
                open.syncFileSystem();
            } finally {
                isRunning = false;
            }
        }

        long progress() {
            long kib = isRunning ? unwrittenKib() : Long.MAX_VALUE;
            if (kib < lowestKib) {
                lowestKib = kib;
                steps++;
            }
            return steps;
        }

        private static long unwrittenKib() {
            try {
                return Files.readAllLines(Path.of("/proc/meminfo")).stream()
                        .filter(line -> line.startsWith("Dirty:") || line.startsWith("Writeback:"))
                        .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
                        .sum();
            } catch (IOException e) {
                return Long.MAX_VALUE;
            }
        }
    }
}
