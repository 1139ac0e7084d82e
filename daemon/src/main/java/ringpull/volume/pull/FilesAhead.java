package ringpull.volume.pull;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Consumer;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.api.client.PullStream;
import ringpull.core.limits.Pools;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ResolveRequest;

/**
 * Downloads the files of buckets and shared folders in parallel, as far as the store has space, while the command reports them in order.
 * Used by one thread.
 */
public final class FilesAhead implements AutoCloseable {

    /** Until a volume has its turn, it must leave the daemon's queue to others. */
    private static final int QUEUED_MAX = 2;

    private static final int PLACES_OF_LARGE_FILE = Pools.SMALL_FILES_AT_ONCE / Pools.FILES_AT_ONCE;

    private final ControlClient daemon;
    private final List<PullTarget> targets;
    private final long availableBytes;
    private final ResolveRequest options;
    private final Map<Integer, Download> started = new HashMap<>();

    private final ExecutorService threads = Pools.platform("pull-ahead", Pools.SMALL_FILES_AT_ONCE);
    private int index = -1;

    /** The targets before this one have been started or passed over. */
    private int considered;

    private Receiver receiver = new Receiver() {};

    /** Takes part in the downloads. */
    public interface Receiver {
        /** Whether a file is to be downloaded before its turn. */
        default boolean needs(PullTarget file) {
            return true;
        }

        /** Runs on the download's thread, when the file is in the store. */
        default void arrived(PullTarget file, PullReport report) throws InterruptedException {}
    }

    private FilesAhead(ControlClient daemon, List<PullTarget> targets, long availableBytes, ResolveRequest options) {
        this.options = options;
        this.daemon = daemon;
        this.targets = targets;
        this.availableBytes = availableBytes;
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

    public void passTo(Receiver next) {
        receiver = next;
    }

    /** Whether the current target is being downloaded already. */
    public boolean hasStarted() {
        return started.containsKey(index);
    }

    /** Moves on to the next target. */
    public void advance() {
        index++;
    }

    /**
     * Waits for the current target, and passes on its events. Returns false if it is not in the store. The caller then pulls it in the
     * ordinary way, which reports the reason or bypasses the store.
     */
    public boolean await(Consumer<ImagePullEvent> listener) throws CommandFailed {
        startMore();
        Download download = started.get(index);
        try {
            return download != null && download.await(listener.andThen(_ -> startMore()));
        } catch (InterruptedException e) {
            throw new CommandFailed(
                    ExitCode.FAILED, "interrupted: run the command again for the files that are missing");
        } finally {
            started.remove(index);
        }
    }

    private void startMore() {
        long freeBytes = availableBytes;
        boolean mayQueue =
                options.hasTenantDockerConfig() && started.values().stream().noneMatch(download -> download.hasTurn);
        int end = Math.min(targets.size(), index + (mayQueue ? QUEUED_MAX : Pools.SMALL_FILES_AT_ONCE));
        int places = 0;
        for (int i = index; i < end; i++) {
            PullTarget next = targets.get(i);
            // The daemon has no separate queue for the small files of volumes.
            boolean isSmall = !options.hasTenantDockerConfig()
                    && next.listed().filter(ListedFile::isSmall).isPresent();
            places += isSmall ? 1 : PLACES_OF_LARGE_FILE;
            if (places > Pools.SMALL_FILES_AT_ONCE) {
                break;
            }
            if (i < considered && !started.containsKey(i)) {
                continue;
            }
            if (next.listedBytes().isEmpty() || next.listedBytes().get() > freeBytes) {
                break;
            }
            if (i < considered || receiver.needs(next)) {
                freeBytes -= next.listedBytes().get();
                started.computeIfAbsent(i, _ -> new Download(next, receiver));
            }
            considered = Math.max(considered, i + 1);
        }
    }

    @Override
    public void close() {
        threads.shutdownNow();
    }

    /** Has a thread of its own, because the daemon may ask for a new URL at any time. */
    private final class Download {
        /** Ends with an empty element. */
        private final BlockingQueue<Optional<ImagePullEvent>> events = new LinkedBlockingQueue<>();

        private volatile boolean arrived;
        private volatile boolean hasTurn;

        Download(PullTarget target, Receiver receiver) {
            threads.execute(() -> run(target, receiver));
        }

        private void run(PullTarget target, Receiver receiver) {
            List<ImagePullEvent> outcome = new ArrayList<>();
            Consumer<ImagePullEvent> listener = event -> {
                if (event.hasTurn()) {
                    hasTurn = true;
                    events.add(Optional.of(event));
                } else if (!event.hasQueued() && event.getBlob().getState() != ImagePullEvent.State.RUNNING) {
                    outcome.add(event);
                } else if (events.isEmpty()) {
                    events.add(Optional.of(event));
                }
            };
            try (PullStream call = target.fetch(daemon, target.resolve(daemon, options, listener), false, listener)) {
                call.checkArrived();
                outcome.forEach(event -> events.add(Optional.of(event)));
                arrived = true;
                PullReport report = new PullReport();
                outcome.forEach(report::add);
                receiver.arrived(target, report);
            } catch (CommandFailed | InterruptedException e) {
                // The file is pulled again.
            } finally {
                hasTurn = false;
                events.add(Optional.empty());
            }
        }

        boolean await(Consumer<ImagePullEvent> listener) throws InterruptedException {
            events.removeIf(event -> event.filter(ImagePullEvent::hasQueued).isPresent()); // outdated
            for (Optional<ImagePullEvent> event = events.take(); event.isPresent(); event = events.take()) {
                listener.accept(event.get());
            }
            return arrived;
        }
    }
}
