package ringpull.cluster.swarm;

import java.util.Map;
import org.jspecify.annotations.Nullable;
import ringpull.core.limits.Caches;

/** Remembers the probes of each repository that showed no gain, so that a node does not repeat them for every blob of an image or model. */
final class RecentProbes {
    private static final long VALID_NANOS = 120 * SwarmLimits.SECONDS;
    private static final int SOURCES_MAX = 64;

    private final Map<String, Result> bySource = Caches.map(SOURCES_MAX);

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

    /** Returns whether the origin is known to be no alternative to members of this rate. A much smaller probe may have measured only latency. */
    boolean ruleOutGain(String source, int probeBytes, double bytesPerSecond, long nowNanos) {
        Result latest = valid(source, nowNanos);
        return latest != null
                && latest.isConfirmed
                && probeBytes <= 2 * latest.probe.bytes
                && bytesPerSecond >= latest.probe.slowBytesPerSecond;
    }

    private @Nullable Result valid(String source, long nowNanos) {
        Result latest = bySource.get(source);
        return latest != null && nowNanos - latest.probe.endedAtNanos < VALID_NANOS ? latest : null;
    }
}
