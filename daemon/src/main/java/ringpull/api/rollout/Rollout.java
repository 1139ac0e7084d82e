package ringpull.api.rollout;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.api.members.MissReason;
import ringpull.api.members.OtherMembers;
import ringpull.api.members.Selection;
import ringpull.cluster.ring.Member;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.v1.MissedNode;
import ringpull.v1.RolloutEvent;
import ringpull.v1.TakeRecordsRequest;
import ringpull.v1.TaskState;

/**
 * Runs one rollout: it starts a task on each selected node, and polls it until it ends. Each node has a thread of its own, so none waits
 * for another. They share a limited number of connections. A finished node holds the content while it is polled, and confirms at
 * the end that it still has it.
 */
final class Rollout {
    private static final Logger log = LoggerFactory.getLogger(Rollout.class);

    private static final Duration REPORT_EVERY = Duration.ofMillis(500);
    private static final int SLOWEST_NAMED = 3;

    /** A hold is renewed this many times before it would expire. */
    private static final int RENEWALS = 4;

    /** No node's figure counts for more, so that sums cannot overflow. */
    private static final long BYTES_MAX = 1L << 48;

    private final Selection selection;
    private final Timeouts timeouts;
    private final Content content;
    private final boolean isDryRun;
    private final List<Node> nodes = new ArrayList<>();
    private final String ownName;
    private final long command = ThreadLocalRandom.current().nextLong() | 1;
    private final CountDownLatch ending = new CountDownLatch(1);
    private volatile boolean isOver;

    /** What is rolled out. */
    interface Content {
        List<RolloutEvent.Content> describe();

        boolean isDryRun();

        /** Whether the {@link #plan} depends on the node's platform. */
        boolean needsPlatform(boolean copiesAll);

        /**
         * Returns the tasks for a node.
         *
         * @param platform empty if it is unknown
         * @param copiesAll whether the node copies also what others download from the origin
         */
        TaskPlan plan(String platform, boolean copiesAll) throws TaskFailed, InterruptedException;

        /** What the names resolve to. Each request is encoded when it is sent, because it has the records' ages. */
        List<Supplier<TakeRecordsRequest>> records();

        /** The progress of this node's downloads for the copies. */
        TaskState relayed();
    }

    Rollout(Selection selection, OtherMembers others, NodeTasks local, Timeouts timeouts, Content content) {
        this.selection = selection;
        this.timeouts = timeouts;
        this.content = content;
        this.ownName = others.ownName();
        this.isDryRun = content.isDryRun();
        if (selection.includesSelf()) {
            nodes.add(new Node(new TaskLink.Local(ownName, local)));
        }
        Semaphore connections = new Semaphore(OtherMembers.CALLS_AT_ONCE, true);
        for (Member member : selection.others()) {
            nodes.add(new Node(new RemoteLink(member, selection, others, connections, timeouts)));
        }
    }

    /** Returns the final event. */
    RolloutEvent run(Optional<Duration> timeout, Consumer<RolloutEvent> progress) throws InterruptedException {
        long startNanos = System.nanoTime();
        long limitNanos = timeout.map(Duration::toNanos).orElse(Long.MAX_VALUE);
        CountDownLatch running = new CountDownLatch(nodes.size());
        try (ExecutorService threads = Executors.newThreadPerTaskExecutor(
                Thread.ofVirtual().name("rollout-", 0).factory())) {
            Map<Node, Future<?>> work = new HashMap<>();
            long lastNanos = timeouts.nanos(Wait.ROLLOUT_END);
            try {
                nodes.forEach(node -> work.put(node, threads.submit(() -> node.run(running))));
                long leftNanos = limitNanos;
                while (leftNanos > 0 && running.getCount() > 0) {
                    progress.accept(event().build());
                    var _ = running.await(Math.min(leftNanos, REPORT_EVERY.toNanos()), TimeUnit.NANOSECONDS);
                    leftNanos = limitNanos - (System.nanoTime() - startNanos);
                }
                lastNanos = Math.max(lastNanos, leftNanos);
            } finally {
                end(threads, work, lastNanos);
            }
        }
        return result();
    }

    /** Stops waiting for the unfinished nodes, and lets the others confirm and release their content. */
    private void end(ExecutorService threads, Map<Node, Future<?>> work, long nanos) throws InterruptedException {
        try {
            isOver = true;
            work.forEach((node, thread) -> {
                if (!node.isHolding) {
                    thread.cancel(true);
                }
            });
            ending.countDown();
            threads.shutdown();
            var _ = threads.awaitTermination(nanos, TimeUnit.NANOSECONDS);
        } finally {
            threads.shutdownNow();
        }
    }

    private RolloutEvent.Builder event() {
        RolloutEvent.Builder event = RolloutEvent.newBuilder().addAllContents(content.describe());
        long sizeBytes = event.getContentsList().stream()
                .mapToLong(RolloutEvent.Content::getSizeBytes)
                .sum();
        TaskState source = content.relayed();
        List<RolloutEvent.Progress> unfinished = new ArrayList<>();
        int selected = selection.missed().size();
        long missingBytes = source.getMissingBytes();
        long downloadedBytes = source.getDownloadedBytes();
        for (Node node : nodes) {
            TaskState state = node.tasks.state();
            boolean hasFailed = node.failure.isPresent();
            selected += node.isSelected || hasFailed ? 1 : 0;
            downloadedBytes += Math.clamp(state.getDownloadedBytes(), 0, BYTES_MAX);
            if (node.isSelected && !hasFailed) {
                if (state.getPhase() != TaskState.Phase.DONE) {
                    unfinished.add(progress(node.name, state));
                    missingBytes += state.getTotalBytes() == 0 ? sizeBytes : missingBytes(state);
                } else if (isDryRun && missingBytes(state) > 0) {
                    missingBytes += missingBytes(state);
                } else {
                    event.setDone(event.getDone() + 1);
                }
            }
        }
        if (source.getMissingBytes() > 0) {
            unfinished = List.of(progress(ownName, source)); // others wait for it
        }
        unfinished.stream()
                .sorted(Comparator.comparingInt(RolloutEvent.Progress::getPercent))
                .limit(SLOWEST_NAMED)
                .forEach(event::addSlowest);
        return event.setSelected(selected).setMissingBytes(missingBytes).setDownloadedBytes(downloadedBytes);
    }

    private static long missingBytes(TaskState state) {
        return Math.clamp(state.getMissingBytes(), 0, BYTES_MAX);
    }

    private static RolloutEvent.Progress progress(String node, TaskState state) {
        double share = state.getTotalBytes() <= 0 ? 0 : 1 - (double) missingBytes(state) / state.getTotalBytes();
        return RolloutEvent.Progress.newBuilder()
                .setNode(node)
                .setIsUnpacking(state.getUnpacks())
                .setPercent((int) Math.clamp(100 * share, 0, 100))
                .build();
    }

    private RolloutEvent result() {
        RolloutEvent.Builder event = event().setFinal(true).clearSlowest().addAllLeft(selection.left());
        List<MissedNode> missed = new ArrayList<>(selection.missed());
        for (Node node :
                nodes.stream().sorted(Comparator.comparing(one -> one.name)).toList()) {
            TaskState state = node.tasks.state();
            if (!node.hasEnded) {
                missed.add(OtherMembers.missed(
                        node.name,
                        MissReason.TIMEOUT,
                        node.link.hasAnswered() && !node.isHolding
                                ? "it had " + progress(node.name, state).getPercent() + " % when the time ran out"
                                : "it had not answered when the time ran out"));
            } else if (node.failure.isPresent()) {
                TaskFailed why = node.failure.get();
                missed.add(OtherMembers.missed(node.name, why.shownReason(), String.valueOf(why.getMessage())));
            } else if (node.isSelected && isDryRun && missingBytes(state) > 0) {
                event.addLacking(node.name);
            } else if (node.isSelected) {
                event.addNodes(node.name);
            }
        }
        missed.sort(Comparator.comparing(MissedNode::getNode));
        int selected = event.getNodesCount() + event.getLackingCount() + missed.size();
        selection.requireAny(selected);
        return event.setSelected(selected)
                .setDone(event.getNodesCount())
                .addAllMissed(missed)
                .build();
    }

    /** The number of nodes that have failed because an image is not made for them. */
    long withoutPlatform() {
        return nodes.stream()
                .flatMap(node -> node.failure.stream())
                .filter(why -> why.reason == MissReason.PLATFORM)
                .count();
    }

    /** One node's part. Its own thread writes the fields. */
    private final class Node {
        final String name;
        final TaskLink link;
        final NodeRollout tasks;
        volatile boolean isSelected;
        volatile boolean isHolding;
        volatile boolean hasEnded;
        volatile Optional<TaskFailed> failure = Optional.empty();

        Node(TaskLink link) {
            this.name = link.name();
            this.link = link;
            this.tasks = new NodeRollout(link, content, command);
        }

        void run(CountDownLatch running) {
            try {
                isSelected = link.isSelected();
                if (isSelected) {
                    SentTask task = tasks.download();
                    if (!isDryRun) {
                        isHolding = true;
                        running.countDown();
                        hold(task);
                        tasks.confirm(task);
                    }
                }
                hasEnded = true;
            } catch (TaskFailed e) {
                // The interrupt at the timeout may cause a failure.
                if (isHolding || !isOver) {
                    failure = Optional.of(e);
                    hasEnded = true;
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            } catch (RuntimeException e) {
                log.error("a rollout failed unexpectedly", e);
            } finally {
                if (!isHolding) {
                    running.countDown();
                }
            }
        }

        private void hold(SentTask task) throws TaskFailed, InterruptedException {
            while (!ending.await(timeouts.nanos(Wait.ROLLOUT_POLL) / RENEWALS, TimeUnit.NANOSECONDS)) {
                try {
                    tasks.renew(task);
                } catch (TaskFailed e) {
                    // After any other failure, the node may be back before the end.
                    if (e.reason == MissReason.REMOVED) {
                        throw e;
                    }
                }
            }
        }
    }
}
