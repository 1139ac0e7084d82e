package ringpull.bench;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import ringpull.bench.SerialStages.Sampled;
import ringpull.bench.SerialStages.Stage;

/** Samples the threads and the memory of a process and of its descendants, which may end before the sampling does. */
final class ProcessSamples {
    private static final long SAMPLE_MILLIS = 50;

    private final ProcessHandle root;
    private final ThreadTimes before;
    private final Map<Long, Seen> seen = new HashMap<>();
    private final FutureTask<Void> sampling = new FutureTask<>(this::sample);
    private volatile boolean stopped;

    /** The last readings of one process. */
    private static final class Seen {
        final Map<Path, ThreadTimes.Task> threads = new HashMap<>();
        final PoolWidths widths;
        double seconds;
        double peakMib;

        Seen(long pid) {
            widths = PoolWidths.start(pid);
        }
    }

    /** @param peakMib the sum of the peaks of all processes */
    record Result(List<Stage> stages, double peakMib) {}

    private ProcessSamples(long pid) throws IOException {
        root = ProcessHandle.of(pid).orElseThrow();
        before = ThreadTimes.of(pid);
    }

    static ProcessSamples start(long pid) throws IOException {
        ProcessSamples samples = new ProcessSamples(pid);
        Thread.ofPlatform().daemon().start(samples.sampling);
        return samples;
    }

    private Void sample() throws InterruptedException {
        while (!stopped) {
            Thread.sleep(SAMPLE_MILLIS);
            read(root.pid());
            root.descendants().forEach(child -> read(child.pid()));
        }
        return null;
    }

    private void read(long pid) {
        try {
            ThreadTimes times = ThreadTimes.of(pid);
            Seen process = seen.computeIfAbsent(pid, Seen::new);
            times.threads().forEach(thread -> process.threads.put(thread.directory(), thread));
            process.seconds = times.seconds();
            process.peakMib = Math.max(process.peakMib, Measure.mib(pid, "VmHWM"));
        } catch (IOException | UncheckedIOException e) {
            // The process has ended.
        }
    }

    /** The stages have these names as a prefix. */
    Result stop(String name, String childName) throws IOException, InterruptedException {
        stopped = true;
        try {
            sampling.get();
        } catch (ExecutionException e) {
            throw new IOException("cannot sample process " + root.pid(), e.getCause());
        }
        List<Stage> stages = new ArrayList<>();
        double peakMib = 0;
        for (Map.Entry<Long, Seen> entry : seen.entrySet()) {
            Seen process = entry.getValue();
            boolean isRoot = entry.getKey() == root.pid();
            ThreadTimes times = new ThreadTimes(process.seconds, List.copyOf(process.threads.values()));
            Sampled widths = new Sampled(process.widths.stop(), Map.of());
            for (Stage stage : SerialStages.of(List.of(isRoot ? times.since(before) : times), widths)) {
                stages.add(new Stage((isRoot ? name : childName) + ": " + stage.name(), stage.seconds()));
            }
            peakMib += process.peakMib;
        }
        return new Result(stages, peakMib);
    }
}
