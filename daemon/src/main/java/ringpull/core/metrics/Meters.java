package ringpull.core.metrics;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.DistributionSummary;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.ToDoubleFunction;

/** Where the daemon counts. What there is to count, and what it is called, is in the enum {@link Metric}. */
public final class Meters {
    /** 30 s is the goal for nine pulls of ten. */
    private static final double[] PULL_SECONDS = {1, 2, 5, 10, 20, 30, 45, 60, 120, 300, 600, 1800};

    private final MeterRegistry registry;
    private final PullTimes pulls;

    /** The registry takes long to find a counter, and some are counted for each piece of a blob. */
    private final Map<Labelled, Counter> counters = new ConcurrentHashMap<>();

    private record Labelled(Metric metric, List<String> labels) {}

    public Meters(MeterRegistry registry) {
        this.registry = registry;
        this.pulls = new PullTimes(
                seconds -> pullSeconds().record(seconds),
                CompletableFuture.delayedExecutor(PullTimes.QUIET.toMillis(), TimeUnit.MILLISECONDS),
                System::nanoTime);
    }

    /** How long clients take for an image. */
    public PullTimes pulls() {
        return pulls;
    }

    private DistributionSummary pullSeconds() {
        return DistributionSummary.builder(Metric.PULL.id())
                .description(Metric.PULL.meaning())
                .serviceLevelObjectives(PULL_SECONDS)
                .register(registry);
    }

    /**
     * Makes counters appear before their first event, so that the first one is an increase. Those whose labels nobody knows
     * beforehand appear with it: reasons of answers, and addresses on RDMA networks.
     */
    void startAtZero() {
        answered(0, 200, "ok");
        List.of("refused", "replaced", "no_memory").forEach(reason -> count(Metric.DROPPED, 0, reason));
        sent(0);
        pullSeconds();
        for (Source source : Source.values()) {
            received(source, 0);
            count(Metric.PROOF_FAILURES, 0, source.label);
        }
        for (String transport : List.of("tcp", "inline")) {
            carried(transport, "", 0);
            served(transport, 0);
        }
        carried("nvmeof", "", 0);
        count(Metric.FALLBACKS, 0, "rdma", "tcp");
        count(Metric.FALLBACKS, 0, "nvmeof", "tcp");
        waitedForProof(0);
        verified(0, 0);
        keptAlive(0);
        count(Metric.HANDOFF_WRONG, 0);
    }

    /** Bytes that arrived, by where from. */
    public void received(Source source, long bytes) {
        count(Metric.RECEIVED, (double) bytes, source.label);
    }

    /** Bytes that other members sent, by how; the rail is our address on that network, "" where it does not matter. */
    public void carried(String transport, String rail, long bytes) {
        count(Metric.TRANSPORT_RECEIVED, (double) bytes, transport, rail);
    }

    /** Bytes that went to other members, by how. */
    public void served(String transport, long bytes) {
        served(transport, "", bytes);
    }

    /** As above; the rail is our address on that network. */
    public void served(String transport, String rail, long bytes) {
        count(Metric.TRANSPORT_SERVED, (double) bytes, transport, rail);
        count(Metric.SERVED, (double) bytes);
    }

    /** A range that one transport gave up and another took over. */
    public void fellBack(String from, String to) {
        count(Metric.FALLBACKS, 1, from, to);
    }

    /** One answer of the mirror: its status and, in one word, why. */
    public void answered(int status, String reason) {
        answered(1, status, reason);
    }

    private void answered(int times, int status, String reason) {
        count(Metric.ANSWERS, times, Integer.toString(status), reason);
    }

    /** A client's connection was closed at a limit. */
    public void dropped(String reason) {
        count(Metric.DROPPED, 1, reason);
    }

    /** Blob bytes that clients got. */
    public void sent(long bytes) {
        count(Metric.SENT, (double) bytes);
    }

    /** A whole digest did not prove; from peers or from the origin. */
    public void proofFailed(Source source) {
        count(Metric.PROOF_FAILURES, 1, source.label);
    }

    /** For how long a blob whose every byte was present waited for the rest of its proof. */
    public void waitedForProof(long nanos) {
        count(Metric.PROOF_WAIT, nanos / 1e9);
    }

    /** Bytes of stored blobs that were proven again, and chunks among them that did not hold. */
    public void verified(long bytes, int damagedChunks) {
        count(Metric.STORE_VERIFIED, (double) bytes);
        count(Metric.STORE_DAMAGED, damagedChunks);
    }

    /** Bytes that came from an origin to keep clients alive while a proof is pending. */
    public void keptAlive(long bytes) {
        count(Metric.HANDOFF_KEEPALIVE, (double) bytes);
    }

    /** A client was given bytes that are not its blob's. */
    public void wrongBytesLeft() {
        count(Metric.HANDOFF_WRONG, 1);
    }

    /**
     * A figure that is read when the metrics are.
     *
     * @throws IllegalArgumentException if {@link Metric} has no gauge of this name
     */
    public <T> void gauge(String name, T of, ToDoubleFunction<T> value) {
        Metric metric = Metric.named(name, Metric.Kind.GAUGE);
        Gauge.builder(metric.id(), of, value).description(metric.meaning()).register(registry);
    }

    /**
     * A count that only grows and is kept elsewhere; read when the metrics are.
     *
     * @throws IllegalArgumentException if {@link Metric} has no counter of this name
     */
    public <T> void counter(String name, T of, ToDoubleFunction<T> value) {
        Metric metric = Metric.named(name, Metric.Kind.COUNTER);
        FunctionCounter.builder(metric.id(), of, value)
                .description(metric.meaning())
                .register(registry);
    }

    /** @param labels values, in the order in which the metric names its labels */
    private void count(Metric metric, double amount, String... labels) {
        counters.computeIfAbsent(new Labelled(metric, List.of(labels)), _ -> register(metric, labels))
                .increment(amount);
    }

    private Counter register(Metric metric, String... labels) {
        List<Tag> tags = new ArrayList<>(labels.length);
        for (int i = 0; i < labels.length; i++) {
            tags.add(Tag.of(metric.labels().get(i), labels[i]));
        }
        return Counter.builder(metric.id())
                .description(metric.meaning())
                .tags(tags)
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
