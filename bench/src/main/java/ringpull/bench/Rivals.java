package ringpull.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

/**
 * containerd pulls the same images through Ringpull and through its rivals. Each round has a new image, which no mirror has cached.
 *
 * <p>The image has ten layers and 256 MiB, or 48 MiB for scale-out. The run measures as many rounds as fit into nine
 * minutes. Each round has a new image, and starts with the next system. Each system has its own containerd on every
 * node, so none sees another's pulls. Only Ringpull has a warm-up round, because the others have no JIT compiler. The
 * pull without a mirror is measured once, and its ratios are to the first round.
 *
 * <ul>
 *   <li>{@code seconds}: the time of the slowest node, including unpacking
 *   <li>{@code ratio_vs_spegel}, {@code ratio_vs_dragonfly}: the ratio of the pull times
 *   <li>{@code egress}: the data that the registry sent, in copies of the image
 *   <li>{@code holder_egress}: the same for the node that has the image. It is counted on the node's link, and so
 *       includes headers and retransmissions
 *   <li>{@code cpu_s_per_gb}: the CPU time of all of a system's processes, except containerd, per GB that the pulling
 *       nodes received
 *   <li>{@code rss_mib}: the memory of one pulling node's mirror
 *   <li>{@code central_rss_mib}: the memory of Dragonfly's scheduler and seed peer together
 *   <li>{@code host_busy}: the share of time that the host's CPUs were busy. A cold or scale-out run is marked noisy
 *       above 80%
 * </ul>
 *
 * <p>The everyday case has the registry and the images of {@code everyday}, no limit on the links, and fifteen minutes.
 * {@code ctr} pulls by tag. In the rows that end in {@code -held}, the second node pulls 1.2 s after the first has
 * finished, and {@code egress} shows what the system did not share. Dragonfly's seed peer then has the larger layers
 * too.
 *
 * <p>BitTorrent distributes the layers as one file, which the warm node seeds. Its time includes no unpacking, and its
 * CPU time and memory are those of aria2.
 */
final class Rivals {
    /** When the warm case ends, if the cold one follows it. */
    private static final Duration WARM_END = Duration.ofMinutes(4);

    private static final Duration END = Duration.ofMinutes(9);
    private static final Duration EVERYDAY_END = Duration.ofMinutes(15);

    private final Run run;
    private final List<RivalsCase> cases;
    private final long bytes;
    private final boolean onlyRingpull;
    private final RivalsReport report = new RivalsReport();
    private int images;

    Rivals(Run run) throws IOException {
        this.run = run;
        this.cases = RivalsCase.parse(run.text("--case", ""));
        this.bytes = run.number("--bytes", cases.getFirst().defaultBytes);
        this.onlyRingpull = run.has("--no-direct");
    }

    String measure() throws IOException, InterruptedException {
        if (cases.contains(RivalsCase.REAL)) {
            return new RivalsReal(run).measure();
        }
        long mbit = run.mbit("--rate", cases.getFirst().defaultRate);
        boolean tls = run.has("--tls");
        try (Started started = new Started()) {
            boolean isEveryday = cases.contains(RivalsCase.EVERYDAY);
            Testbed testbed = new Testbed(run, started, cases.getFirst(), mbit);
            List<Contender> contenders = onlyRingpull ? new ArrayList<>() : startRivals(testbed);
            contenders.addFirst(RingpullContender.start(testbed, bytes, tls));
            for (Contender contender : contenders) {
                contender.awaitReady();
            }
            List<Rounds> rounds = new ArrayList<>();
            for (RivalsCase pulls : cases) {
                rounds.add(isEveryday ? everyday(testbed, contenders) : measure(pulls, testbed, contenders));
            }
            Bench.print("%d nodes, %s between Ringpull's nodes", testbed.nodes.size(), tls ? "TLS" : "no TLS");
            if (!isEveryday) {
                Bench.print("%d MiB; links and registry at %d Mbit/s, except in the warm case", bytes >> 20, mbit);
            }
            return Bench.format(
                    "{\"rows\":%s,\"bytes\":%d,\"tls\":%b,\"rounds\":%d,\"noisy\":%b}",
                    report.table(),
                    bytes,
                    tls,
                    rounds.stream().mapToInt(Rounds::measured).min().orElseThrow(),
                    rounds.stream().anyMatch(Rounds::cutShort) || report.isNoisy());
        }
    }

    /** Dragonfly starts first, because it takes longest to become ready. */
    private List<Contender> startRivals(Testbed testbed) throws IOException, InterruptedException {
        List<Contender> rivals = new ArrayList<>();
        if (run.has("--dragonfly")) {
            rivals.add(new DragonflyContender(
                    testbed, Path.of(run.text("--dragonfly", "")).toAbsolutePath(), bytes));
        }
        Optional<String> spegel = run.argument();
        if (spegel.isPresent()) {
            rivals.add(new SpegelContender(testbed, Path.of(spegel.get()).toAbsolutePath()));
        }
        return rivals;
    }

    /** The rivals have no JIT compiler, and so skip the warm-up. */
    static List<Contender> inOrder(List<Contender> contenders, Rounds rounds) {
        List<Contender> order = new ArrayList<>(contenders);
        if (rounds.warmUp()) {
            order.removeIf(contender -> !(contender instanceof RingpullContender));
        }
        Collections.rotate(order, 1 - rounds.measured()); // each round starts with the next system
        return order;
    }

    private Rounds everyday(Testbed testbed, List<Contender> contenders) throws IOException, InterruptedException {
        RivalsEveryday everyday = new RivalsEveryday(testbed);
        Rounds rounds = run.rounds(Rounds.DEFAULT, EVERYDAY_END);
        while (rounds.next()) {
            System.out.println(rounds.warmUp() ? "the warm-up:" : "round " + rounds.measured() + ":");
            everyday.round(inOrder(contenders, rounds), rounds.warmUp() ? new RivalsReport() : report);
        }
        return rounds;
    }

    private Rounds measure(RivalsCase pulls, Testbed testbed, List<Contender> contenders)
            throws IOException, InterruptedException {
        Rounds rounds = run.rounds(Rounds.DEFAULT, pulls == cases.getLast() ? END : WARM_END);
        while (rounds.next()) {
            ServedImage image = ServedImage.write(run, testbed.origin.www(), ++images, bytes);
            List<Contender> order = inOrder(contenders, rounds);
            if (pulls.holders > 0) {
                for (Contender contender : order) {
                    contender.preload(image);
                }
            }
            if (pulls != RivalsCase.WARM) {
                testbed.shape();
            }
            for (Contender contender : order) {
                RivalsReport.Sample sample = contender.pull(pulls, image, bytes);
                if (rounds.warmUp()) {
                    RivalsReport.print("warm-up", contender.name, sample);
                } else {
                    report.add(pulls.toString(), contender.name, sample);
                }
            }
            if (!onlyRingpull) {
                measureBaseline(pulls, testbed, image, rounds);
            }
            if (pulls != RivalsCase.WARM) {
                testbed.unshape();
            }
        }
        return rounds;
    }

    /** The registry's link alone determines the time without a mirror. That long pull runs only once, which leaves time for more rounds. */
    private void measureBaseline(RivalsCase pulls, Testbed testbed, ServedImage image, Rounds rounds)
            throws IOException, InterruptedException {
        if (pulls == RivalsCase.COLD && rounds.warmUp()) {
            Contender direct = new Contender(Contender.DIRECT, testbed);
            report.add(pulls.toString(), direct.name, direct.pull(pulls, image, bytes));
        } else if (pulls == RivalsCase.SCALE_OUT && !rounds.warmUp()) {
            report.add(pulls.toString(), "bittorrent", torrent(pulls, testbed, image));
        }
    }

    /** Distributes the layers as one file. Nothing is unpacked, and the registry takes no part. */
    private RivalsReport.Sample torrent(RivalsCase pulls, Testbed testbed, ServedImage image)
            throws IOException, InterruptedException {
        Path layers = image.concatenate(run.file("layers"));
        testbed.sync();
        BitTorrent.Outcome outcome = BitTorrent.distribute(
                run, testbed.nodes.subList(0, pulls.holders), pulls.pulling(testbed.nodes), layers);
        double cpuPerGb = outcome.cpuSeconds() * 1e9 / (bytes * pulls.pullers);
        return new RivalsReport.Sample(
                outcome.last(), 0, outcome.seedEgress(), cpuPerGb, outcome.residentMib(), 0, outcome.busy());
    }
}
