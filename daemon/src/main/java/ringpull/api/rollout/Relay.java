package ringpull.api.rollout;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.FutureTask;
import org.jspecify.annotations.Nullable;
import ringpull.api.members.MissReason;
import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Tasks;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.StoreFull;
import ringpull.v1.TaskState;

/**
 * Downloads to the caller's node what the other nodes of one rollout can only copy. Content that does not fit passes through the store in
 * batches, each of which is pinned only while nodes copy it. Thread-safe.
 */
final class Relay implements AutoCloseable {
    private final TaskRunner runner;
    private final FileBlobStore store;
    private final PinOwner kept;

    /** Why this node cannot download a name, by the content's id. */
    private final Map<String, TaskFailed> failures = new ConcurrentHashMap<>();

    /** Guarded by the monitor, as are the fields of batches and loads. */
    private final List<Load> loads = new ArrayList<>();

    private final Map<String, NamedContent> wholeContents = new HashMap<>();

    Relay(TaskRunner runner) {
        this.runner = runner;
        this.store = runner.store();
        this.kept = pinOwner();
    }

    private PinOwner pinOwner() {
        PinOwner pins = store.pinOwner();
        pins.exempt();
        return pins;
    }

    Map<String, TaskFailed> failures() {
        return Map.copyOf(failures);
    }

    /** Returns one batch if all fits. Otherwise each takes half of the available space, or has a single blob. */
    synchronized List<Batch> divide(List<RolloutItem> items) throws TaskFailed {
        try {
            for (RolloutItem item : items) {
                kept.pin(item.irreplaceable());
                wholeContents.merge(item.content().id(), item.content(), NamedContent::and);
            }
        } catch (StoreFull e) {
            throw failure(e);
        }
        try (PinOwner trial = pinOwner()) {
            trial.pin(TaskRunner.sizes(items.stream().map(RolloutItem::content).toList()));
            return List.of(new Batch(items));
        } catch (StoreFull e) {
            long limitBytes = kept.availableBytes() / 2;
            return items.stream()
                    .flatMap(item -> divide(item, limitBytes).stream())
                    .toList();
        }
    }

    private List<Batch> divide(RolloutItem item, long limitBytes) {
        List<Set<Digest>> groups = new ArrayList<>();
        long bytes = 0;
        for (Map.Entry<Digest, Long> blob : item.sizes().entrySet()) {
            if (groups.isEmpty() || bytes + blob.getValue() > limitBytes) {
                groups.add(new HashSet<>());
                bytes = 0;
            }
            groups.getLast().add(blob.getKey());
            bytes += blob.getValue();
        }
        return groups.stream()
                .map(blobs -> new Batch(List.of(item.only(blobs))))
                .toList();
    }

    private TaskFailed failure(Throwable cause) {
        return new TaskFailed(
                MissReason.FAILED,
                runner.ring().self().name() + " must download the content for it, and cannot: "
                        + (cause instanceof TaskFailed failed
                                        && (failed.reason == MissReason.PAUSED || failed.reason == MissReason.DRAINED)
                                ? "it is " + failed.reason
                                : cause.getMessage()));
    }

    /** Blobs that this node stores at the same time. */
    final class Batch {
        final List<RolloutItem> items;
        private @Nullable Load load;
        private volatile boolean wasLoaded;

        private Batch(List<RolloutItem> items) {
            this.items = items;
        }

        boolean isHeldElsewhere() {
            return items.stream()
                    .flatMap(item -> item.sizes().keySet().stream())
                    .allMatch(blob -> runner.ring().holders(blob).stream()
                            .anyMatch(holder -> !holder.member()
                                    .id()
                                    .equals(runner.ring().self().id())));
        }

        /** Starts the download, unless another node has a lease. */
        Lease lease() {
            synchronized (Relay.this) {
                Load current = load;
                if (current == null || current.leases == 0) {
                    current = new Load(this);
                    load = current;
                    loads.add(current);
                    current.thread.start();
                }
                current.leases++;
                return new Lease(current);
            }
        }
    }

    /** Keeps a batch on this node for one other node. */
    final class Lease implements AutoCloseable {
        private final Load load;

        private Lease(Load load) {
            this.load = load;
        }

        /** Returns whether the batch is stored. */
        boolean await(Duration timeout) throws TaskFailed, InterruptedException {
            return Tasks.within(timeout, load.end, Relay.this::failure).isPresent();
        }

        @Override
        public void close() {
            synchronized (Relay.this) {
                if (--load.leases == 0) {
                    load.release();
                }
            }
        }
    }

    /** One download of a batch. */
    private final class Load {
        final Batch batch;
        final PinOwner pins = pinOwner();
        final TaskProgress progress = new TaskProgress();
        final FutureTask<Boolean> end = new FutureTask<>(this::run);
        final Thread thread = Thread.ofVirtual().name("rollout-relay").unstarted(end);
        int leases;
        boolean hasSpace;
        volatile boolean isReleased;

        Load(Batch batch) {
            this.batch = batch;
        }

        private boolean run() throws TaskFailed, PullFailed, StoreFull, IOException, InterruptedException {
            List<RolloutItem> affected = batch.items;
            try {
                List<NamedContent> contents =
                        batch.items.stream().map(RolloutItem::content).toList();
                boolean isStored = reserve(contents);
                for (RolloutItem item : batch.items) {
                    affected = List.of(item);
                    if (item.resolved().isPresent() && !(isStored && batch.wasLoaded)) {
                        runner.download(item.resolved().get(), progress);
                    }
                }
                batch.wasLoaded = true;
                return true;
            } catch (TaskFailed | PullFailed | StoreFull | IOException e) {
                if (!isReleased) {
                    affected.forEach(item -> failures.putIfAbsent(item.content().id(), failure(e)));
                }
                throw e;
            }
        }

        /** Waits while other batches take the space. Returns whether all blobs are stored. */
        private boolean reserve(List<NamedContent> contents)
                throws TaskFailed, StoreFull, IOException, InterruptedException {
            List<NamedContent> names;
            synchronized (Relay.this) {
                while (!isReleased && !hasSpace) {
                    try {
                        pins.pin(TaskRunner.sizes(contents));
                        hasSpace = true;
                    } catch (StoreFull e) {
                        if (loads.stream().noneMatch(other -> other.hasSpace)) {
                            throw e;
                        }
                        Relay.this.wait();
                    }
                }
                if (isReleased || contents.stream().anyMatch(content -> failures.containsKey(content.id()))) {
                    release();
                    throw new InterruptedException("its download was cancelled");
                }
                names = contents.stream()
                        .map(content -> Objects.requireNonNull(wholeContents.get(content.id())))
                        .toList();
            }
            boolean isStored = runner.expect(contents, progress).isEmpty();
            for (NamedContent whole : names) {
                store.names().record(whole);
            }
            return isStored;
        }

        void release() {
            synchronized (Relay.this) {
                isReleased = true;
                hasSpace = false;
                thread.interrupt();
                pins.close();
                Relay.this.notifyAll();
            }
        }
    }

    synchronized TaskState progress() {
        TaskState.Builder sum = TaskState.newBuilder();
        for (Load load : loads) {
            TaskState.Builder one = load.progress.state();
            sum.setDownloadedBytes(sum.getDownloadedBytes() + one.getDownloadedBytes());
            if (!load.end.isDone()) {
                sum.setTotalBytes(sum.getTotalBytes() + one.getTotalBytes())
                        .setMissingBytes(sum.getMissingBytes() + one.getMissingBytes());
            }
        }
        return sum.build();
    }

    /** Gives up the contents with these ids, and returns the threads that were downloading them. */
    synchronized List<Thread> cancel(Set<String> ids) {
        wholeContents.forEach((id, content) -> {
            if (ids.contains(id)) {
                failures.put(
                        id,
                        new TaskFailed(
                                MissReason.FAILED,
                                "rm has removed " + content.name() + " from "
                                        + runner.ring().self().name() + ", which must download it for the others"));
                content.parts().forEach(part -> kept.unpin(part.digest()));
            }
        });
        List<Load> cancelled = loads.stream()
                .filter(load -> load.batch.items.stream()
                        .anyMatch(item -> ids.contains(item.content().id())))
                .toList();
        cancelled.forEach(Load::release);
        return cancelled.stream().map(load -> load.thread).toList();
    }

    @Override
    public synchronized void close() {
        loads.forEach(Load::release);
        kept.close();
    }
}
