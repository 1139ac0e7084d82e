package ringpull.bench;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.ToDoubleFunction;
import ringpull.bench.EverydayRing.Comparison;
import ringpull.bench.Timeline.Pull;

/**
 * One node pulls ordinary images and models from a distant origin, without and with Ringpull.
 *
 * <p>These are the rows. Unless a row names another, its baseline is the same pull from the origin.
 *
 * <ul>
 *   <li>{@code small}: an image of 5 MB in three layers, which no node has
 *   <li>{@code ordinary}: an image of 176 MB in 15 layers, which no node has
 *   <li>{@code ordinary-held}: that image, when three other nodes have it
 *   <li>{@code private}, {@code private-held}: the small image with a Pod's login, when no node has it and when three
 *       have it
 *   <li>{@code large}: an image with one layer of 1 GB, which no node has
 *   <li>{@code small-model}: a model with nine small files and 20 MB of weights, which no node has
 *   <li>{@code shards}: such a model with four shards of 64 MB
 *   <li>{@code beside-model}: an image of 5 MB in seven layers, while the node downloads 384 MB of a model. Both have
 *       one holder, which sends 400 Mbit/s. The baseline is such an image from that holder, before the model's download
 *   <li>{@code new-daemon}: a small image that another node has, on a sixth node, at the moment when its mirror opens.
 *       The daemon has not joined the ring yet. It starts from the AOT cache, and containerd is new too. The baseline
 *       is that node's second pull of such an image
 *   <li>{@code joined-daemon}: the same, as soon as the daemon has joined the ring, which is when Kubernetes sees it as
 *       ready
 * </ul>
 *
 * <p>Each row has these keys:
 *
 * <ul>
 *   <li>{@code seconds}, {@code ratio}: the time of the pull, and that time divided by the baseline's
 *   <li>{@code trips}: the longest chain of round trips to the origin that do not overlap, from all nodes. It is an
 *       upper bound of the pull's waits, because a large blob requests further ranges while it receives others
 *   <li>{@code requests}, {@code origin_bytes}: the requests of all nodes to the origin, and the bytes of the
 *       responses' bodies
 *   <li>{@code spread}: the largest deviation of a round's time from the median, relative to the median
 *   <li>{@code direct_…}: the same figures for the baseline
 *   <li>{@code unpacked_layers}: the layers that the unpacker took, in the round with the fewest
 *   <li>{@code fallbacks}: the number of rounds in which containerd sent a request to the registry although it had a
 *       mirror. Such a round does not measure Ringpull alone
 * </ul>
 *
 * <p>With {@code --installed}, one of the five nodes has the guide's installation: the unpacker and the sharing of
 * containerd's images, both with their defaults. That node repeats each image's pull right after the mirror alone, with
 * other content of the same size. For {@code new-daemon} and {@code joined-daemon}, a new node with that installation
 * does so. These rows end in {@code -installed}, and their baseline is the mirror alone. Only {@code ordinary}, {@code
 * ordinary-held} and {@code large} are large enough to be unpacked. Their layers are not compressed, which is the worst
 * case for the unpacker. The holders do not share containerd's files, and the image is removed before its layers would
 * be written into containerd's content store.
 *
 * <p>The run is marked noisy if a baseline varies by more than 20%, or if the time limit ends it early. A line of
 * {@code --timeline} has the start of a round trip and the end of its response, in milliseconds since the start of the
 * pull, and the node's address. The pulling node is 10.77.0.10 for content that no node has, 10.77.0.14 for content on
 * other nodes, 10.77.0.13 with the guide's installation, and a higher address for a new daemon.
 */
final class Everyday {
    private static final int ROUNDS = 3;
    private static final int MINUTES = 9;
    private static final int INSTALLED_MINUTES = 14;

    private final Run run;
    private final List<String> rows;

    Everyday(Run run) throws IOException {
        this.run = run;
        this.rows = run.choice("--rows", EverydayRing.ROWS);
        if (run.number("--rounds", ROUNDS) < 1) {
            throw new IOException("--rounds takes at least 1");
        }
    }

    String measure() throws IOException, InterruptedException {
        String version = run.measured(List.of("containerd", "--version")).split(" +", -1)[2];
        long minutes = run.number("--minutes", run.has("--installed") ? INSTALLED_MINUTES : MINUTES);
        Rounds rounds = run.rounds(ROUNDS, Duration.ofMinutes(minutes));
        List<Map<String, Comparison>> measured = new ArrayList<>();
        try (Started started = new Started()) {
            EverydayRing ring = new EverydayRing(run, rows, started);
            while (rounds.next()) {
                long start = System.nanoTime();
                if (rounds.warmUp()) {
                    ring.warmUp();
                } else {
                    measured.add(ring.round());
                    measured.getLast().forEach(this::printTimelines);
                }
                String round = rounds.warmUp() ? "the warm-up" : "round " + rounds.measured();
                Bench.print("%s took %.0f s", round, Measure.secondsSince(start));
            }
        }
        Bench.print(
                "containerd %s, medians of %d rounds; each pair is the baseline and Ringpull",
                version, measured.size());
        if (run.has("--installed")) {
            System.out.println("in the rows that end in -installed, the baseline is the mirror alone");
        }
        System.out.println(
                "row                           seconds   ratio    spread %       trips    requests   ratio of each"
                        + " round");
        List<String> json = new ArrayList<>();
        boolean isNoisy = rounds.cutShort();
        for (String row : measured.getFirst().keySet()) {
            List<Comparison> all = measured.stream()
                    .map(round -> Objects.requireNonNull(round.get(row)))
                    .toList();
            json.add(report(row, all));
            isNoisy |= baselineSpread(all) > Measure.NOISE;
        }
        return Bench.format(
                "{\"rows\":[%s],\"containerd\":\"%s\",\"rounds\":%d,\"noisy\":%b}",
                String.join(",", json), version, measured.size(), isNoisy);
    }

    private void printTimelines(String row, Comparison comparison) {
        if (run.has("--timeline")) {
            printTimeline(row + ", baseline", comparison.baseline());
            printTimeline(row, comparison.pull());
        }
    }

    private static void printTimeline(String name, Pull pull) {
        Bench.print("%s: %.2f s, %d serial round trips", name, pull.seconds(), pull.trips());
        pull.lines().forEach(System.out::println);
    }

    private static double baselineSpread(List<Comparison> rounds) {
        return Measure.spread(
                rounds.stream().map(round -> round.baseline().seconds()).toList());
    }

    private static String report(String row, List<Comparison> rounds) {
        List<Double> ratios = rounds.stream()
                .map(round -> round.pull().seconds() / round.baseline().seconds())
                .toList();
        Medians seconds = Medians.of(rounds, Pull::seconds);
        Medians trips = Medians.of(rounds, Pull::trips);
        Medians requests = Medians.of(rounds, Pull::requests);
        Medians bytes = Medians.of(rounds, Pull::bytes);
        double spread = Measure.spread(
                rounds.stream().map(round -> round.pull().seconds()).toList());
        double baselineSpread = baselineSpread(rounds);
        double unpacked =
                rounds.stream().mapToDouble(Comparison::unpacked).min().orElseThrow();
        long fallbacks = rounds.stream()
                .filter(round -> round.pull().containerdRequests() > 0)
                .count();
        Bench.print(
                "%-23s %6.2f %6.2f %7.2f %6.0f %4.0f %6.0f %4.0f %6.0f %4.0f   %s%s%s",
                row,
                seconds.baseline,
                seconds.pull,
                Measure.median(ratios),
                100 * baselineSpread,
                100 * spread,
                trips.baseline,
                trips.pull,
                requests.baseline,
                requests.pull,
                String.join(
                        " ",
                        ratios.stream()
                                .map(ratio -> Bench.format("%.2f", ratio))
                                .toList()),
                unpacked == 0 ? "" : Bench.format("; unpacked layers: %.0f", unpacked),
                fallbacks == 0 ? "" : "; containerd fell back to the registry in " + fallbacks);
        return Bench.format(
                "{\"name\":\"%s\",%s,\"ratio\":%.3f,\"spread\":%.3f,\"direct_spread\":%.3f,%s,%s,%s,"
                        + "\"unpacked_layers\":%.0f,\"fallbacks\":%d}",
                row,
                seconds.json("seconds", "%.3f"),
                Measure.median(ratios),
                spread,
                baselineSpread,
                trips.json("trips", "%.0f"),
                requests.json("requests", "%.0f"),
                bytes.json("origin_bytes", "%.0f"),
                unpacked,
                fallbacks);
    }

    private record Medians(double baseline, double pull) {
        static Medians of(List<Comparison> rounds, ToDoubleFunction<Pull> figure) {
            return new Medians(
                    Measure.median(rounds, round -> figure.applyAsDouble(round.baseline())),
                    Measure.median(rounds, round -> figure.applyAsDouble(round.pull())));
        }

        String json(String key, String format) {
            return Bench.format("\"%s\":" + format + ",\"direct_%s\":" + format, key, pull, key, baseline);
        }
    }
}
