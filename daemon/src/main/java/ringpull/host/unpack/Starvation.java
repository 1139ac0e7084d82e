package ringpull.host.unpack;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import ringpull.host.os.CpuMeter;
import ringpull.host.unpack.UnpackState.Decline;

/** Decides whether containerd would unpack an image sooner, because busy jobs leave the unpacker almost no CPU time. Not thread-safe. */
final class Starvation {
    private static final Duration WINDOW = Duration.ofSeconds(2);

    /** containerd has the weight of a system service, which gives it most of a core. It needs up to twice the unpacker's CPU time. */
    private static final double CORES_MAX = 0.25;

    /** If the unpacker's threads run at least this share as often as the host's others, the host is slow for containerd too. */
    private static final double FAIR_SHARE_MIN = 0.25;

    private final CpuMeter meter = new CpuMeter(Path.of("/proc"), WINDOW);

    /** Call it several times a second. */
    Optional<Decline> poll(Optional<Long> extractorPid) {
        List<String> processes =
                extractorPid.map(pid -> List.of(CpuMeter.SELF, pid.toString())).orElse(List.of(CpuMeter.SELF));
        return meter.poll(System.nanoTime(), processes)
                .filter(Starvation::isStarved)
                .map(use -> new Decline(
                        Outcome.STARVED,
                        String.format(Locale.ROOT, "the unpacker got only %.1f %% of a core", 100 * use.cores())));
    }

    static boolean isStarved(CpuMeter.Use use) {
        double othersRun = Math.min(1, use.hostCores() / use.hostRunnable());
        return use.wantsMore()
                && use.cores() < CORES_MAX
                && use.cores() / (use.cores() + use.waiting()) < FAIR_SHARE_MIN * othersRun;
    }
}
