package ringpull.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/**
 * Compares the download of a new version by nodes that have the previous one with a full download.
 *
 * <p>{@code seconds} runs from the start of {@code ringpull add} until the last {@code pull --wait} has the files in
 * its store, and {@code full_seconds} is the same for a version without a base. {@code moved_share} is the traffic of
 * the busiest link in one direction, with all headers, divided by the size. For {@code zstd-chunked}, it is the copies
 * of the layer that the registry sent. In {@code unrelated}, the weights are shifted against the previous version.
 */
final class Deltas {
    private static final List<String> CASES = List.of("checkpoint", "unrelated", ChunkedPulls.CASE);

    private final Run run;

    Deltas(Run run) {
        this.run = run;
    }

    /** @param movedShare the share of the bytes that crossed the busiest link or, for a layer, the registry's link */
    record Row(String name, long bytes, double movedShare, double seconds, double fullSeconds) {}

    String measure() throws IOException, InterruptedException {
        List<String> cases = run.has("--case") ? List.of(run.text("--case", "")) : CASES;
        if (!CASES.containsAll(cases)) {
            throw new IOException("--case takes one of " + CASES);
        }
        Lab lab = Lab.open(run);
        Weights weights = Weights.of(Path.of(run.text("--weights", System.getProperty("ringpull.bench.weights", ""))));
        List<Row> rows = new ArrayList<>(new CheckpointSteps(run, lab, weights).measure(cases));
        if (cases.contains(ChunkedPulls.CASE)) {
            rows.add(new ChunkedPulls(run, lab)
                    .measure(Path.of(run.text("--images", System.getProperty("ringpull.bench.images", "")))));
        }
        System.out.println("case              MiB    moved   seconds   whole, s   ratio");
        for (Row row : rows) {
            Bench.print(
                    "%-14s %6d %6.1f %% %9.2f %10.2f %7.2f",
                    row.name,
                    row.bytes >> 20,
                    100 * row.movedShare,
                    row.seconds,
                    row.fullSeconds,
                    row.seconds / row.fullSeconds);
        }
        return rows.stream()
                .map(row -> Bench.format(
                        "{\"case\":\"%s\",\"bytes\":%d,\"moved_share\":%.4f,\"seconds\":%.3f,\"full_seconds\":%.3f}",
                        row.name, row.bytes, row.movedShare, row.seconds, row.fullSeconds))
                .collect(Collectors.joining(
                        ",", "{\"weights\":\"" + weights.origin() + "\",\"change\":\"simulated\",\"rows\":[", "]}"));
    }
}
