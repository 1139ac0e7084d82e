package ringpull.jobs.load;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import ringpull.host.os.Pressure;

/** Decides whether this host is under lasting pressure. A peak, as when an image is unpacked, does not count. Used by one thread. */
final class PressureWatch {
    /** The share of time in which some task waits for the resource. These are estimates, not measured values. */
    private static final Map<String, Double> HIGH = new TreeMap<>(Map.of("cpu", 0.5, "io", 0.5, "memory", 0.1));

    /** The state changes after this many consecutive samples that contradict it. */
    private static final int SAMPLES = 3;

    private final Path directory;
    private Optional<String> resources = Optional.empty();
    private int contrary;

    PressureWatch(Path directory) {
        this.directory = directory;
    }

    /** Takes a sample. Returns the resources that are short, such as "cpu and io". */
    Optional<String> sample() {
        List<String> high = HIGH.entrySet().stream()
                .filter(limit -> new Pressure(directory.resolve(limit.getKey()))
                                .waiting()
                                .orElse(0)
                        >= limit.getValue())
                .map(Map.Entry::getKey)
                .toList();
        contrary = high.isEmpty() == resources.isEmpty() ? 0 : contrary + 1;
        if (contrary == SAMPLES) {
            contrary = 0;
            resources = high.isEmpty() ? Optional.empty() : Optional.of(String.join(" and ", high));
        }
        return resources;
    }
}
