package ringpull.core.metrics;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.DistributionSummary;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.ToDoubleFunction;
import ringpull.core.blob.OriginReason;
import ringpull.core.limits.Caches;

/** Records the metrics that {@link Metric} defines. */
public final class Meters {
    /** Histogram buckets. The alert on the 90th percentile needs a boundary at 30 s. */
    private static final double[] PULL_SECONDS = {1, 2, 5, 10, 20, 30, 45, 60, 120, 300, 600, 1800};

    private final MeterRegistry registry;
    private final PullTimes pulls;
    private final Set<String> bypassing = Caches.set(1_000, Duration.ofMinutes(1), System::nanoTime);
    private final Traffic traffic = new Traffic(InstantSource.system());
    private final RecentTransfers recent = new RecentTransfers(System::nanoTime);
    private final Deliveries deliveries = new Deliveries(this::delivered);
    private final ProblemList problems = new ProblemList();
    private final AtomicInteger tasks = new AtomicInteger();

    /** A cache, because registry lookups are slow and some counters are incremented for every piece of a blob. */
    private final Map<Labelled, Counter> counters = new ConcurrentHashMap<>();

    private record Labelled(Metric metric, List<String> labels) {}

    public Meters(MeterRegistry registry) {
        this.registry = registry;
        this.pulls = new PullTimes(
                seconds -> pullSeconds().record(seconds),
                CompletableFuture.delayedExecutor(PullTimes.QUIET.toMillis(), TimeUnit.MILLISECONDS),
                System::nanoTime);
    }

    /** The figures from which {@code status} computes what was saved. */
    public Traffic traffic() {
        return traffic;
    }

    /** Counts what clients, commands and mounts receive. */
    public Deliveries deliveries() {
        return deliveries;
    }

    /** Work that is counted in {@link Metric#TASKS_RUNNING} until it is closed, which must happen exactly once. */
    public interface Task extends AutoCloseable {
        @Override
        void close();
    }

    /** Must be called before the task that causes this one ends, so that the count does not drop to zero between them. */
    public Task beginTask() {
        tasks.incrementAndGet();
        return tasks::decrementAndGet;
    }

    public int runningTasks() {
        return tasks.get();
    }

    /** Measures image download times. */
    public PullTimes pulls() {
        return pulls;
    }

    /** The daemon's list of problems. */
    public ProblemList problems() {
        return problems;
    }

    private DistributionSummary pullSeconds() {
        return DistributionSummary.builder(Metric.PULL.id())
                .description(Metric.PULL.meaning())
                .serviceLevelObjectives(PULL_SECONDS)
                .register(registry);
    }

    /**
     * Registers counters at zero, so that Prometheus sees the first event as an increase. Series whose labels are not known in
     * advance (response reasons and RDMA addresses) appear with their first event.
     */
    void startAtZero() {
        answered(0, 200, "ok");
        List.of(
                        "denied",
                        "forbidden",
                        "unreachable",
                        "busy",
                        "malformed",
                        "too_large",
                        "origin_inconsistent",
                        "unproven",
                        "stalled",
                        "overloaded",
                        "store_full",
                        "store_failed",
                        "damaged",
                        "defect",
                        "xet")
                .forEach(reason -> count(Metric.BYPASSED, 0, reason));
        List.of("refused", "replaced", "no_memory").forEach(reason -> count(Metric.DROPPED, 0, reason));
        sent(0);
        delivered(0);
        pullSeconds();
        fromPeer(0);
        for (OriginReason reason : OriginReason.values()) {
            fromOrigin(reason, 0);
        }
        for (Source source : Source.values()) {
            count(Metric.VERIFICATION_FAILURES, 0, source.label);
        }
        for (String transport : List.of("tcp", "inline")) {
            carried(transport, "", 0);
            served(transport, 0);
        }
        carried("nvmeof", "", 0);
        count(Metric.FALLBACKS, 0, "rdma", "tcp");
        count(Metric.FALLBACKS, 0, "nvmeof", "tcp");
        checkedSignatures(0, "image", "enforce", "verified");
        waitedForVerification(0);
        verified(0, 0);
        keptAlive(0);
        reused(0);
        count(Metric.HANDOFF_WRONG, 0);
        for (ProblemList.Kind kind : ProblemList.Kind.values()) {
            Gauge.builder(Metric.PROBLEMS.id(), problems, list -> list.of(kind).size())
                    .description(Metric.PROBLEMS.meaning())
                    .tag("kind", kind.label())
                    .register(registry);
        }
    }

    /** Counts bytes downloaded from other members. */
    public void fromPeer(long bytes) {
        count(Metric.RECEIVED, (double) bytes, Source.PEER.label);
    }

    /** Counts bytes downloaded from an origin. */
    public void fromOrigin(OriginReason reason, long bytes) {
        count(Metric.RECEIVED, (double) bytes, Source.ORIGIN.label);
        count(Metric.ORIGIN, (double) bytes, reason.label());
        traffic.fromOrigin(bytes);
    }

    /** Counts bytes that were taken from an older blob. */
    public void reused(long bytes) {
        count(Metric.REUSED, (double) bytes);
    }

    /** Counts bytes received from members. The rail is this node's RDMA address, or "" for other transports. */
    public void carried(String transport, String rail, long bytes) {
        count(Metric.TRANSPORT_RECEIVED, (double) bytes, transport, rail);
        recent.add(transport, bytes);
    }

    /** Returns the bytes received from members in the last hour, by transport. */
    public Map<String, Long> recentlyCarried() {
        return recent.bytes();
    }

    /** Counts bytes sent to members. */
    public void served(String transport, long bytes) {
        served(transport, "", bytes);
    }

    /** Counts bytes sent to members from the RDMA address {@code rail}. */
    public void served(String transport, String rail, long bytes) {
        count(Metric.TRANSPORT_SERVED, (double) bytes, transport, rail);
        count(Metric.SERVED, (double) bytes);
    }

    /** Counts a read that fell back to another transport. */
    public void fellBack(String from, String to) {
        count(Metric.FALLBACKS, 1, from, to);
    }

    /** Counts a response of the mirror. */
    public void answered(int status, String reason) {
        answered(1, status, reason);
    }

    private void answered(int times, int status, String reason) {
        count(Metric.ANSWERS, times, Integer.toString(status), reason);
    }

    /** A client must get a part of an image or a model from its origin. It requests several parts, which count as one pull. */
    public void bypassed(String repository, String reason) {
        if (bypassing.add(repository)) {
            count(Metric.BYPASSED, 1, reason);
        }
    }

    /** A client's connection was closed at a limit. */
    public void dropped(String reason) {
        count(Metric.DROPPED, 1, reason);
    }

    /** Counts blob bytes sent to clients. */
    public void sent(long bytes) {
        count(Metric.SENT, (double) bytes);
    }

    private void delivered(long bytes) {
        count(Metric.DELIVERED, (double) bytes);
        traffic.served(bytes);
    }

    /** Counts signature checks. */
    public void checkedSignatures(int times, String kind, String mode, String verdict) {
        count(Metric.SIGNATURES, times, kind, mode, verdict);
    }

    /** Counts a download that did not match its digest. */
    public void verificationFailed(Source source) {
        count(Metric.VERIFICATION_FAILURES, 1, source.label);
    }

    /** Records how long a fully downloaded blob waited for verification. */
    public void waitedForVerification(long nanos) {
        count(Metric.VERIFICATION_WAIT, nanos / 1e9);
    }

    /** Counts stored bytes that were verified again, and the corrupt chunks among them. */
    public void verified(long bytes, int damagedChunks) {
        count(Metric.STORE_VERIFIED, (double) bytes);
        count(Metric.STORE_DAMAGED, damagedChunks);
    }

    /** Counts bytes downloaded from an origin to prevent client timeouts during verification. */
    public void keptAlive(long bytes) {
        count(Metric.HANDOFF_KEEPALIVE, (double) bytes);
    }

    /** Counts a blob for which a client received corrupt data. */
    public void wrongBytesLeft() {
        count(Metric.HANDOFF_WRONG, 1);
    }

    /**
     * Registers a gauge that is read on each scrape.
     *
     * @throws IllegalArgumentException if {@link Metric} has no gauge of this name
     */
    public <T> void gauge(String name, T of, ToDoubleFunction<T> value, String... labels) {
        Metric metric = Metric.named(name, Metric.Kind.GAUGE);
        Gauge.builder(metric.id(), of, value)
                .description(metric.meaning())
                .tags(tags(metric, labels))
                .register(registry);
    }

    /**
     * Registers a counter that the caller maintains. It is read on each scrape.
     *
     * @throws IllegalArgumentException if {@link Metric} has no counter of this name
     */
    public <T> void counter(String name, T of, ToDoubleFunction<T> value, String... labels) {
        Metric metric = Metric.named(name, Metric.Kind.COUNTER);
        FunctionCounter.builder(metric.id(), of, value)
                .tags(tags(metric, labels))
                .description(metric.meaning())
                .register(registry);
    }

    /** @param labels values, in the order in which the metric names its labels */
    private void count(Metric metric, double amount, String... labels) {
        counters.computeIfAbsent(new Labelled(metric, List.of(labels)), _ -> register(metric, labels))
                .increment(amount);
    }

    private static List<Tag> tags(Metric metric, String... labels) {
        List<Tag> tags = new ArrayList<>(labels.length);
        for (int i = 0; i < labels.length; i++) {
            tags.add(Tag.of(metric.labels().get(i), labels[i]));
        }
        return tags;
    }

    private Counter register(Metric metric, String... labels) {
        return Counter.builder(metric.id())
                .description(metric.meaning())
                .tags(tags(metric, labels))
                .register(registry);
    }

    /** Where bytes came from. */
    public enum Source {
        PEER("peer"),
        ORIGIN("origin");

        private final String label;

        Source(String label) {
            this.label = label;
        }
    }
}
