package ringpull.bench;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.ToDoubleFunction;
import java.util.stream.IntStream;

/** Collects the samples of {@link Rivals}, and turns them into a table and JSON. */
final class RivalsReport {
    private static final List<String> SHAPED = List.of(RivalsCase.COLD.toString(), RivalsCase.SCALE_OUT.toString());

    private final Map<Row, List<Sample>> rows = new LinkedHashMap<>();

    /** The results of one system in one round. The egress of the registry and of the holder is in copies of the image. */
    record Sample(
            double seconds,
            double egress,
            double holderEgress,
            double cpuPerGb,
            double residentMib,
            double centralMib,
            double busy) {}

    private record Row(String pulls, String system) {}

    /** @param pulls the name of a case, or of an everyday row */
    void add(String pulls, String system, Sample sample) {
        rows.computeIfAbsent(new Row(pulls, system), row -> new ArrayList<>()).add(sample);
        print(pulls + " round", system, sample);
    }

    static void print(String round, String system, Sample sample) {
        Bench.print(
                "%s, %s: %.2f s, %.2f copies from the registry, %.1f CPU s per GB, CPUs %.0f%% busy",
                round, system, sample.seconds, sample.egress, sample.cpuPerGb, 100 * sample.busy);
    }

    /** Whether a baseline's times vary too much, or the CPUs limited a case in which the links should. */
    boolean isNoisy() {
        return rows.entrySet().stream().anyMatch(row -> isNoisy(row.getKey(), row.getValue()));
    }

    private static boolean isNoisy(Row row, List<Sample> samples) {
        double spread = Measure.spread(samples.stream().map(Sample::seconds).toList());
        return (!row.system.equals(RingpullContender.NAME) && spread > Measure.NOISE)
                || (SHAPED.contains(row.pulls) && Measure.median(samples, Sample::busy) > Measure.BUSY_MAX);
    }

    /** Prints the table, and returns its rows as a JSON array. */
    String table() {
        System.out.println(
                "case          system      seconds  vs spegel  vs dragonfly  registry, copies  warm node, copies"
                        + "  CPU s per GB   MiB  central MiB  CPUs busy  rounds");
        List<String> json = new ArrayList<>();
        rows.forEach((row, samples) -> json.add(line(row, samples)));
        return "[" + String.join(",", json) + "]";
    }

    private String line(Row row, List<Sample> samples) {
        Object[] figures = {
            row.pulls,
            row.system,
            Measure.median(samples, Sample::seconds),
            ratio(samples, new Row(row.pulls, SpegelContender.NAME)),
            ratio(samples, new Row(row.pulls, DragonflyContender.NAME)),
            Measure.median(samples, Sample::egress),
            Measure.median(samples, Sample::holderEgress),
            Measure.median(samples, Sample::cpuPerGb),
            Measure.median(samples, Sample::residentMib),
            Measure.median(samples, Sample::centralMib),
            Measure.median(samples, Sample::busy),
            samples.size()
        };
        Bench.print("%-13s %-10s %8.2f %10s %13s %17.2f %18.2f %13.2f %5.0f %12.0f %10.2f %7d", figures);
        return Bench.format(
                "{\"case\":\"%s\",\"system\":\"%s\",\"seconds\":%.3f,\"ratio_vs_spegel\":%s,\"ratio_vs_dragonfly\":%s,"
                        + "\"egress\":%.3f,\"holder_egress\":%.3f,\"cpu_s_per_gb\":%.3f,\"rss_mib\":%.0f,"
                        + "\"central_rss_mib\":%.0f,\"host_busy\":%.2f,\"rounds\":%d}",
                figures);
    }

    private String ratio(List<Sample> samples, Row rival) {
        return ratio(samples, rows.getOrDefault(rival, List.of()), Sample::seconds);
    }

    /** Returns the median of each round's ratio of the times, or "null" if the other system was not measured. */
    static <T> String ratio(List<T> own, List<T> other, ToDoubleFunction<T> seconds) {
        if (other.isEmpty()) {
            return "null";
        }
        return Bench.format(
                "%.2f",
                Measure.median(IntStream.range(0, own.size())
                        .mapToDouble(round ->
                                seconds.applyAsDouble(own.get(round)) / seconds.applyAsDouble(other.get(round)))
                        .toArray()));
    }
}
