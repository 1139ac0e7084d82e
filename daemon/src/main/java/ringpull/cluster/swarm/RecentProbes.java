package ringpull.cluster.swarm;

import java.util.Map;
import org.jspecify.annotations.Nullable;
import ringpull.core.limits.Caches;

/** Remembers what the probes of each repository showed, because that is likely to hold for the other blobs of an image or model. */
final class RecentProbes {
    private static final long VALID_NANOS = 120 * SwarmLimits.SECONDS;
    private static final int SOURCES_MAX = 64;

    private final Map<String, Result> bySource = Caches.map(SOURCES_MAX);
    private final Map<String, Long> leftAtNanos = Caches.map(SOURCES_MAX);

    /** @param slowBytesPerSecond the members' rate below which the origin may be worth using after all */
    record Probe(int bytes, double slowBytesPerSecond, long startedAtNanos, long endedAtNanos) {}

    /** @param isConfirmed whether it followed another probe, which has opened a connection */
    private record Result(Probe probe, boolean isConfirmed) {}

    void showedNoGain(String source, Probe probe) {
        Result before = valid(source, probe.endedAtNanos);
        boolean isConfirmed =
                before != null && (before.isConfirmed || before.probe.endedAtNanos <= probe.startedAtNanos);
        bySource.put(source, new Result(probe, isConfirmed));
    }

    void showedGain(String source) {
        bySource.remove(source);
    }

    /** Ends a confirmed result, because the conditions have changed. Two new probes are then needed. */
    void probing(String source) {
        bySource.computeIfPresent(source, (_, result) -> result.isConfirmed ? null : result);
    }

    void leftHolders(String source, long nowNanos) {
        leftAtNanos.put(source, nowNanos);
    }

    /** Returns whether this node has recently left the holders of another blob for the origin. */
    boolean hadSlowHolders(String source, long nowNanos) {
        return nowNanos - leftAtNanos.getOrDefault(source, -SwarmLimits.NEVER) < VALID_NANOS;
    }

    /** Returns whether the origin is known to be no alternative to members of this rate. A much smaller probe may have measured only latency. */
    boolean ruleOutGain(String source, int probeBytes, double bytesPerSecond, long nowNanos) {
        Result latest = valid(source, nowNanos);
        return latest != null
                && latest.isConfirmed
                && !hadSlowHolders(source, nowNanos)
                && probeBytes <= 2 * latest.probe.bytes
                && bytesPerSecond >= latest.probe.slowBytesPerSecond;
    }

    private @Nullable Result valid(String source, long nowNanos) {
        Result latest = bySource.get(source);
        return latest != null && nowNanos - latest.probe.endedAtNanos < VALID_NANOS ? latest : null;
    }
}
