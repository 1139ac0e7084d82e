package ringpull.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import ringpull.bench.FloorRing.Case;
import ringpull.bench.SerialStages.Sampled;
import ringpull.bench.SerialStages.Stage;

/**
 * Compares the daemons' CPU time for one blob with that of bench/floor/floor.c, round by round, and finds their busiest serial
 * stage. The daemons have the pools of a large node.
 *
 * <p>{@code floor/floor.c} receives, verifies and stores the blob with direct I/O, in the same rounds as the daemons.
 * The figures are the whole process's CPU time. It measures as many rounds as fit into five minutes.
 *
 * <ul>
 *   <li>{@code pull}: downloads; one node runs {@code ringpull pull}
 *   <li>{@code client}: also sends each buffer to a client; a client reads from one node's mirror
 *   <li>{@code relay}: also sends it to a peer; four nodes with a client each. The time of all five daemons is divided
 *       by four
 * </ul>
 *
 * <p>A <em>serial stage</em> is a thread, a virtual thread, the time under one lock, or a pool's time divided by its
 * width. The width is the number of its threads that have work at once in a further, sampled round. It is a lower
 * bound: a pool that waits for another stage, or for a processor of an overloaded host, looks narrower than it is. The
 * goal for a stage is a quarter of the floor's {@code pull}.
 */
final class Floor {
    /** The scenario may take 400 s. The remainder is for the sampled round. */
    private static final Duration TIME = Duration.ofSeconds(290);

    private static final int CORES = 32;
    private static final int STAGES_PRINTED = 4;

    /** The goal for a serial stage, as a share of the floor's pull. */
    private static final double SERIAL_SHARE = 0.25;

    private final Run run;
    private final long bytes;
    private final List<Case> cases;
    private final List<String> connections;

    Floor(Run run) throws IOException {
        this.run = run;
        this.bytes = run.number("--bytes", 1L << 30);
        this.cases = run.choice("--case", List.of("pull", "client", "relay")).stream()
                .map(name -> Case.valueOf(name.toUpperCase(Locale.ROOT)))
                .toList();
        this.connections = run.choice("--data", List.of("plain", "tls"));
        if (bytes < 2 << 20 || run.number("--rounds", 1) < 1) {
            throw new IOException("--bytes must be at least 2097152, and --rounds at least 1");
        }
    }

    /** The output of floor.c, in CPU seconds per GB. */
    private record FloorCpu(double node, double holder) {}

    /** @param daemons the CPU time of the holder, and then of each puller */
    private record Round(FloorCpu floor, FloorCpu floorOfPull, List<ThreadTimes> daemons, double seconds) {}

    /** @param sampled the samples of the holder and of the first puller, which represents all pullers */
    private record Row(Case kind, String data, FloorRing ring, List<Round> rounds, List<Sampled> sampled) {
        String name() {
            return kind.name().toLowerCase(Locale.ROOT);
        }
    }

    String measure() throws IOException, InterruptedException {
        run.seconds("sh", "-c", "exec ${CC:-cc} -O2 -o \"$0\" bench/floor/floor.c -lssl -lcrypto", program());
        BenchCertificates certificates = BenchCertificates.make(run);
        try (Started started = new Started()) {
            Nginx origin = started.add(Nginx.start(run, certificates.of("origin")));
            String blob = RandomBlob.write(origin.www(), 1, bytes);
            run.seconds("sync", origin.file(blob).toString());
            FloorRing.Setup setup = new FloorRing.Setup(
                    run, started, origin, blob, cases.getLast().pullers, run.number("--cores", CORES));
            List<Row> rows = new ArrayList<>();
            for (String data : connections) {
                FloorRing ring =
                        FloorRing.start(setup, data, data.equals("tls") ? Optional.of(certificates) : Optional.empty());
                cases.forEach(kind -> rows.add(new Row(kind, data, ring, new ArrayList<>(), new ArrayList<>())));
            }
            Rounds rounds = run.rounds(Rounds.DEFAULT, TIME);
            while (rounds.next()) {
                round(rows, origin.file(blob), rounds.warmUp());
            }
            for (Row row : rows) {
                row.sampled.addAll(run.has("--no-sampling") ? List.of(Sampled.NOTHING, Sampled.NOTHING) : sample(row));
            }
            return report(rows, rounds);
        }
    }

    private String program() {
        return run.file("floor").toString();
    }

    private void round(List<Row> rows, Path blob, boolean isWarmUp) throws IOException, InterruptedException {
        FloorCpu pull = null;
        for (Row row : rows) {
            List<BenchNode> nodes = row.ring.nodes(row.kind);
            List<ThreadTimes> daemons = new ArrayList<>();
            for (BenchNode node : nodes) {
                daemons.add(ThreadTimes.of(node.pid()));
            }
            long start = System.nanoTime();
            row.ring.transfer(row.kind);
            double seconds = Measure.secondsSince(start);
            for (int i = 0; i < nodes.size(); i++) {
                daemons.set(i, ThreadTimes.of(nodes.get(i).pid()).since(daemons.get(i)));
            }
            row.ring.reset(row.kind);
            if (!isWarmUp) {
                pull = row.kind == cases.getFirst() ? floor(blob, "pull", row.data) : pull;
                FloorCpu floor = row.kind == Case.PULL ? pull : floor(blob, row.name(), row.data);
                row.rounds.add(new Round(floor, pull, daemons, seconds));
            }
        }
    }

    private FloorCpu floor(Path blob, String kind, String data) throws IOException, InterruptedException {
        String[] figures =
                run.measured(List.of(program(), blob.toString(), kind, data)).split(" ");
        return new FloorCpu(Double.parseDouble(figures[0]), Double.parseDouble(figures[1]));
    }

    /** Sampling costs CPU time, so it has a round of its own, after the others. */
    private List<Sampled> sample(Row row) throws IOException, InterruptedException {
        long holder = row.ring.holder().pid();
        long puller = row.ring.pullers().getFirst().pid();
        List<StackSamples> stacks = List.of(StackSamples.start(run, holder), StackSamples.start(run, puller));
        List<PoolWidths> pools = List.of(PoolWidths.start(holder), PoolWidths.start(puller));
        row.ring.transfer(row.kind);
        var widths = List.of(pools.getFirst().stop(), pools.getLast().stop());
        List<Sampled> sampled = List.of(
                new Sampled(widths.getFirst(), stacks.getFirst().stop()),
                new Sampled(widths.getLast(), stacks.getLast().stop()));
        row.ring.reset(row.kind);
        return sampled;
    }

    private String report(List<Row> rows, Rounds rounds) {
        Bench.print("CPU seconds per GB; %d MiB, medians of %d rounds after a warm-up", bytes >> 20, rounds.measured());
        System.out.println(
                "case    data   daemon  floor  ratio  goal   holder  floor   serial   goal  seconds  busiest serial"
                        + " stages");
        List<String> json = rows.stream().map(row -> report(row, rounds)).toList();
        return Bench.format(
                "{\"rows\":[%s],\"bytes\":%d,\"rounds\":%d,\"sampled\":%b}",
                String.join(",", json), bytes, rounds.measured(), !run.has("--no-sampling"));
    }

    private String report(Row row, Rounds rounds) {
        double gb = bytes / 1e9;
        double cpu = Measure.median(row.rounds, round -> cpu(row.kind, round) / gb);
        double floor = Measure.median(row.rounds, round -> round.floor.node);
        double ratio = Measure.median(row.rounds, round -> cpu(row.kind, round) / gb / round.floor.node);
        double holder =
                Measure.median(row.rounds, round -> round.daemons.getFirst().seconds() / gb);
        double holderFloor = Measure.median(row.rounds, round -> round.floor.holder);
        double serialGoal = SERIAL_SHARE * Measure.median(row.rounds, round -> round.floorOfPull.node);
        double seconds = Measure.median(row.rounds, Round::seconds);
        List<Stage> ofHolder = stages(row, 0);
        List<Stage> ofPuller = IntStream.rangeClosed(1, row.kind.pullers)
                .mapToObj(puller -> stages(row, puller))
                .max(Comparator.comparingDouble(stages -> stages.getFirst().seconds()))
                .orElseThrow();
        boolean isHolder = ofHolder.getFirst().seconds() > ofPuller.getFirst().seconds();
        Stage busiest = (isHolder ? ofHolder : ofPuller).getFirst();
        double serial = busiest.seconds() / gb;
        Bench.print(
                "%-7s %-5s %7.2f %6.2f %6.2f %5s %8.2f %6.2f %8.3f %6.3f %8.1f  puller: %s%n%77sholder: %s",
                row.name(),
                row.data,
                cpu,
                floor,
                ratio,
                goal(row),
                holder,
                holderFloor,
                serial,
                serialGoal,
                seconds,
                describe(ofPuller),
                "",
                describe(ofHolder));
        boolean noisy = rounds.cutShort()
                || Measure.spread(row.rounds.stream()
                                .map(round -> round.floor.node)
                                .toList())
                        > Measure.NOISE;
        return Bench.format(
                "{\"case\":\"%s\",\"data\":\"%s\",\"cpu_s_per_gb\":%.3f,\"floor_cpu_s_per_gb\":%.3f,\"ratio\":%.3f,"
                        + "\"holder_cpu_s_per_gb\":%.3f,\"holder_floor_cpu_s_per_gb\":%.3f,\"serial_s_per_gb\":%.3f,"
                        + "\"serial_goal_s_per_gb\":%.3f,\"serial_stage\":\"%s\",\"seconds\":%.3f,\"noisy\":%b}",
                row.name(),
                row.data,
                cpu,
                floor,
                ratio,
                holder,
                holderFloor,
                serial,
                serialGoal,
                (isHolder ? "holder: " : "puller: ") + busiest.name(),
                seconds,
                noisy);
    }

    /** The floor's relay sends one copy for each that it receives. A swarm does so only together with its holder. */
    private static double cpu(Case kind, Round round) {
        return kind == Case.RELAY
                ? round.daemons.stream().mapToDouble(ThreadTimes::seconds).sum() / kind.pullers
                : round.daemons.getLast().seconds();
    }

    private static List<Stage> stages(Row row, int node) {
        return SerialStages.of(
                row.rounds.stream().map(round -> round.daemons.get(node)).toList(), row.sampled.get(Math.min(node, 1)));
    }

    private String describe(List<Stage> stages) {
        return stages.stream()
                .limit(run.has("--all-stages") ? stages.size() : STAGES_PRINTED)
                .filter(stage -> stage.seconds() * 1e9 / bytes >= 0.001)
                .map(stage -> Bench.format("%s %.3f", stage.name(), stage.seconds() * 1e9 / bytes))
                .collect(Collectors.joining(", "));
    }

    private static String goal(Row row) {
        boolean isTls = row.data.equals("tls");
        return switch (row.kind) {
            case PULL -> isTls ? "1.25" : "1.50";
            case CLIENT -> isTls ? "1.25" : "1.70";
            case RELAY -> isTls ? "1.70" : "";
        };
    }
}
