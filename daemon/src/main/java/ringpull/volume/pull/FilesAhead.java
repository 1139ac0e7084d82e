package ringpull.volume.pull;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.core.limits.Pools;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ResolveRequest;

/**
 * Downloads the files of buckets and shared folders in parallel, as far as the store has space, while the command takes them in order.
 * Used by one thread.
 */
public final class FilesAhead implements AutoCloseable {
    /** Until a volume has its turn, it must leave the daemon's queue to others. */
    private static final int QUEUED_MAX = 2;

    /** Each call takes some places until its last file is taken: a large file two, and a batch one for each file, up to half of them. */
    private static final int PLACES = Pools.SMALL_FILES_AT_ONCE;

    private static final int PLACES_OF_LARGE_FILE = PLACES / Pools.FILES_AT_ONCE;

    private final ControlClient daemon;
    private final List<PullTarget> targets;
    private final long availableBytes;
    private final ResolveRequest options;
    private final ObjectBatches batches;
    private final Map<Integer, DownloadAhead> started = new HashMap<>();

    /** The places of each call, by the index of its last file. */
    private final NavigableMap<Integer, Integer> places = new TreeMap<>();

    private final ExecutorService threads = Pools.platform("pull-ahead", PLACES);

    /** The size of the files that are started, skipped or held. */
    private final AtomicLong usedBytes = new AtomicLong();

    private int index = -1;

    /** The targets before this one have been started or passed over. */
    private int next;

    private FilesAhead(ControlClient daemon, List<PullTarget> targets, long availableBytes, ResolveRequest options) {
        this.options = options;
        this.daemon = daemon;
        this.targets = targets;
        this.availableBytes = availableBytes;
        batches = new ObjectBatches(daemon, options);
    }

    /**
     * @param copies whether each file is released when it has been written
     * @throws CommandFailed if not, and the files of the folders do not fit into the store together
     */
    public static FilesAhead of(ControlClient daemon, List<PullTarget> targets, boolean copies, ResolveRequest options)
            throws CommandFailed {
        List<Long> sizes = targets.stream()
                .flatMap(target -> target.listedBytes().stream())
                .toList();
        long neededBytes =
                copies ? 0 : sizes.stream().mapToLong(Long::longValue).sum();
        return new FilesAhead(daemon, targets, sizes.size() > 1 ? daemon.availableBytes(neededBytes) : -1, options);
    }

    /** Moves on to the next target. If the current one was not awaited, its space stays taken. */
    public void advance() {
        started.remove(index++);
        places.headMap(index).clear();
    }

    /** Counts the space of a file that was awaited, until the result is run. That may happen on any thread. */
    Runnable hold(long bytes) {
        usedBytes.addAndGet(bytes);
        return () -> usedBytes.addAndGet(-bytes);
    }

    /** Whether the current target is being downloaded, because the store has space for it beside the held files. */
    boolean hasSpace() {
        startMore();
        return started.containsKey(index);
    }

    /**
     * Waits for the current target, and passes on its events. Returns false if it is not in the store. The caller then pulls it in the
     * ordinary way, which reports the reason or bypasses the store.
     */
    public boolean await(Consumer<ImagePullEvent> listener) throws CommandFailed {
        startMore();
        DownloadAhead download = started.get(index);
        if (download == null) {
            return false;
        }
        try {
            return download.await(listener.andThen(_ -> startMore()));
        } catch (InterruptedException e) {
            throw new CommandFailed(
                    ExitCode.FAILED, "interrupted: run the command again for the files that are missing");
        } finally {
            started.remove(index);
            usedBytes.addAndGet(-download.target.listedBytes().orElseThrow());
        }
    }

    private void startMore() {
        next = Math.max(next, index);
        boolean isVolume = options.hasTenantDockerConfig();
        int end = isVolume && started.values().stream().noneMatch(DownloadAhead::hasTurn)
                ? Math.min(targets.size(), index + QUEUED_MAX)
                : targets.size();
        while (next < end) {
            int free = PLACES
                    - places.values().stream().mapToInt(Integer::intValue).sum();
            // The daemon has no separate queue for the small files of volumes.
            boolean isBatch =
                    !isVolume && ObjectBatches.object(targets.get(next)).isPresent();
            int count = free == 0 ? 0 : countFitting(isBatch ? ObjectBatches.OBJECTS_MAX : 1);
            int needed = isBatch ? Math.min(count, PLACES / 2) : PLACES_OF_LARGE_FILE;
            if (count == 0 || needed > free) {
                return;
            }
            start(count, isBatch);
            places.put(next - 1, needed);
        }
    }

    /** The number of next targets that fit into the store and into one call. */
    private int countFitting(int countMax) {
        long freeBytes = availableBytes - usedBytes.get();
        int count = 0;
        for (PullTarget target : targets.subList(next, Math.min(targets.size(), next + countMax))) {
            freeBytes -= target.listedBytes().orElse(0L);
            if (target.listed().isEmpty()
                    || freeBytes < 0
                    || (count > 0 && ObjectBatches.object(target).isEmpty())) {
                break;
            }
            count++;
        }
        return count;
    }

    private void start(int count, boolean isBatch) {
        List<DownloadAhead> files = targets.subList(next, next + count).stream()
                .map(DownloadAhead::new)
                .toList();
        for (DownloadAhead file : files) {
            started.put(next++, file);
            usedBytes.addAndGet(file.target.listedBytes().orElseThrow());
        }
        threads.execute(
                isBatch ? () -> batches.run(files) : () -> files.getFirst().run(daemon, options));
    }

    @Override
    public void close() {
        threads.shutdownNow();
    }
}
