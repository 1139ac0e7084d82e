package ringpull.bench;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.ToDoubleFunction;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;

/**
 * One daemon pulls a blob that its neighbour holds, until it is proven, on disk and durable. Beside it, round by round on
 * the same bytes: curl from nginx to a file that is synced, the same and then sha256sum, and each part alone. The daemon
 * pulls one blob for a client that reads it, and another for {@code ringpull pull}.
 */
final class Pair {
    private static final Duration TIME = Duration.ofSeconds(170);
    private static final long BYTES = 2L << 30;

    /** Adds plain text in a ring with certificates, where each request is proven: the run takes half as long again. */
    private static final String ADMITTED = "--admitted";

    private final Run run;
    private final long bytes;

    Pair(Run run) throws IOException {
        this.run = run;
        this.bytes = run.number("--bytes", BYTES);
    }

    /** What one round measured, in seconds. */
    private record Round(
            Neighbours.Pull ringpull,
            CommandPull command,
            double rival,
            double sha256,
            double copy,
            double hash,
            double write,
            RivalCpu cpu) {
        double limit() {
            return Math.max(copy, Math.max(hash, write));
        }
    }

    /** A download for {@code ringpull pull}: its seconds, and the CPU seconds of the downloading daemon. */
    private record CommandPull(double seconds, double cpu) {}

    /** CPU seconds of the programs that do the same work in C: curl and sync, OpenSSL, and nginx. */
    private record RivalCpu(double write, double hash, double serve) {}

    /** Plain text or TLS: who is measured, and what. */
    private record Row(String data, Neighbours nodes, URI rival, List<Round> rounds) {}

    String measure() throws IOException, InterruptedException {
        BenchCertificates certificates = BenchCertificates.make(run);
        try (Nginx nginx = Nginx.start(run, certificates.of("origin"))) {
            Neighbours.Seed seed = Neighbours.Seed.make(run, nginx, bytes);
            List<Row> rows = new ArrayList<>();
            try (Closer nodes = new Closer(rows)) {
                rows.add(row("plain", seed, nginx.url(false), Optional.empty()));
                rows.add(row("tls", seed, nginx.url(true), Optional.of(certificates)));
                if (run.has(ADMITTED)) {
                    rows.add(row("admitted", seed, nginx.url(false), Optional.of(certificates), "data = \"plain\""));
                }
                Rounds rounds = run.rounds(Rounds.USUAL, TIME);
                while (rounds.next()) {
                    for (Row row : rows) {
                        if (rounds.warmUp()) {
                            row.nodes.pull(seed.blobs().getFirst());
                            commandPull(row, seed);
                        } else {
                            row.rounds.add(round(nginx, row, seed, rounds.turn() == 0));
                        }
                    }
                }
                return report(rows, rounds);
            }
        }
    }

    private record Closer(List<Row> rows) implements AutoCloseable {
        @Override
        public void close() {
            rows.forEach(row -> row.nodes.close());
        }
    }

    private Row row(
            String data, Neighbours.Seed seed, URI rival, Optional<BenchCertificates> certificates, String... peer)
            throws IOException, InterruptedException {
        return new Row(
                data, Neighbours.start(run, data, seed, bytes, "auto", certificates, peer), rival, new ArrayList<>());
    }

    /** @param rivalFirst in every other round: the disk is still busy with what was written before */
    private Round round(Nginx nginx, Row row, Neighbours.Seed seed, boolean rivalFirst)
            throws IOException, InterruptedException {
        String blob = seed.blobs().getFirst();
        Optional<Neighbours.Pull> first = rivalFirst ? Optional.empty() : Optional.of(row.nodes.pull(blob));
        String url = row.rival + "/" + RandomBlob.PATH + blob;
        String file = run.file("rival").toString();
        double cpuBefore = Measure.cpuSecondsOfChildren();
        double servedBefore = nginx.cpuSeconds();
        double rival = curl(url, file) + run.seconds("sync", file);
        double cpuWritten = Measure.cpuSecondsOfChildren();
        double hash = run.seconds("openssl", "dgst", "-sha256", file);
        RivalCpu cpu = new RivalCpu(
                cpuWritten - cpuBefore, Measure.cpuSecondsOfChildren() - cpuWritten, nginx.cpuSeconds() - servedBefore);
        double sum = run.seconds("sha256sum", file);
        double copy = curl(url, "/dev/null");
        Neighbours.Pull ringpull = first.isPresent() ? first.get() : row.nodes.pull(blob);
        Files.delete(Path.of(file));
        // A third write of the same bytes in a round took twice as long as this one, since the disk falls behind: so
        // the rival's own time stands for write + fsync, though its copy is in it.
        return new Round(ringpull, commandPull(row, seed), rival, rival + sum, copy, hash, rival, cpu);
    }

    /** Pulls the second blob, which evicts the first. */
    private static CommandPull commandPull(Row row, Neighbours.Seed seed) throws IOException, InterruptedException {
        BenchNode puller = row.nodes.puller();
        double before = puller.cpuSeconds();
        double seconds = puller.pullByCommand(seed.blobs().getLast(), 1);
        return new CommandPull(seconds, puller.cpuSeconds() - before);
    }

    private double curl(String url, String file) throws IOException, InterruptedException {
        return run.seconds("curl", "-sSf", "--cacert", run.file("ca.pem").toString(), "-o", file, url);
    }

    private String report(List<Row> rows, Rounds rounds) throws IOException {
        System.out.println(Bench.format(
                "%-8s %10s %10s %14s %10s %14s %10s   CPU s per GB: puller, holder, curl + openssl, curl, nginx   (%d"
                        + " rounds)",
                "data",
                "ringpull",
                "curl+sync",
                "+ sha256sum",
                "limit",
                "vs +sha256sum",
                "vs limit",
                rounds.measured()));
        List<String> json = new ArrayList<>();
        for (Row row : rows) {
            json.add(report(row, rows.getFirst(), rounds));
        }
        return "{\"rows\":[" + String.join(",", json) + "],\"rounds\":" + rounds.measured() + "}";
    }

    private Map<String, Double> figures(Row row, Row plain) throws IOException {
        double gb = bytes / 1e9;
        List<Round> measured = row.rounds;
        Map<String, Double> figures = new LinkedHashMap<>();
        figures.put("ringpull_s", median(measured, r -> r.ringpull.seconds()));
        figures.put("rival_s", median(measured, Round::rival));
        figures.put("rival_sha256_s", median(measured, Round::sha256));
        figures.put("ratio_vs_rival_sha256", median(measured, r -> r.ringpull.seconds() / r.sha256));
        figures.put(
                "ratio_vs_plain",
                median(IntStream.range(0, measured.size())
                        .mapToDouble(i -> measured.get(i).ringpull.seconds()
                                / plain.rounds.get(i).ringpull.seconds())));
        figures.put("limit_s", median(measured, Round::limit));
        figures.put("ratio_vs_limit", median(measured, r -> r.ringpull.seconds() / r.limit()));
        figures.put("proof_s", median(measured, r -> r.ringpull.proof()));
        figures.put("hash_s", median(measured, Round::hash));
        figures.put("copy_s", median(measured, Round::copy));
        figures.put("write_s", median(measured, Round::write));
        figures.put("cpu_s_per_gb_client", median(measured, r -> r.ringpull.client()) / gb);
        figures.put("cpu_s_per_gb_server", median(measured, r -> r.ringpull.server()) / gb);
        figures.put("cpu_s_per_gb_rival", median(measured, r -> r.cpu.write + r.cpu.hash) / gb);
        figures.put("cpu_s_per_gb_curl", median(measured, r -> r.cpu.write) / gb);
        figures.put("cpu_s_per_gb_nginx", median(measured, r -> r.cpu.serve) / gb);
        figures.put("cpu_ratio_client", median(measured, r -> r.ringpull.client() / (r.cpu.write + r.cpu.hash)));
        figures.put("pull_s", median(measured, r -> r.command.seconds));
        figures.put("cpu_s_per_gb_pull", median(measured, r -> r.command.cpu) / gb);
        figures.put("cpu_ratio_pull", median(measured, r -> r.command.cpu / (r.cpu.write + r.cpu.hash)));
        figures.put("rss_mib", row.nodes.puller().peakMib());
        return figures;
    }

    private String report(Row row, Row plain, Rounds rounds) throws IOException {
        Map<String, Double> figures = figures(row, plain);
        System.out.println(Bench.format(
                "%-8s %8.2f s %8.2f s %12.2f s %8.2f s %14.2f %10.2f %22.2f %7.2f %15.2f %5.2f %6.2f",
                row.data,
                figures.get("ringpull_s"),
                figures.get("rival_s"),
                figures.get("rival_sha256_s"),
                figures.get("limit_s"),
                figures.get("ratio_vs_rival_sha256"),
                figures.get("ratio_vs_limit"),
                figures.get("cpu_s_per_gb_client"),
                figures.get("cpu_s_per_gb_server"),
                figures.get("cpu_s_per_gb_rival"),
                figures.get("cpu_s_per_gb_curl"),
                figures.get("cpu_s_per_gb_nginx")));
        System.out.println(Bench.format(
                "%-8s puller's CPU / (curl + openssl): %.2f with a client, %.2f for ringpull pull, which takes %.2f s",
                "", figures.get("cpu_ratio_client"), figures.get("cpu_ratio_pull"), figures.get("pull_s")));
        boolean noisy = rounds.cutShort()
                || Measure.spread(row.rounds.stream().map(Round::rival).toList()) > Measure.NOISE;
        StringBuilder json = new StringBuilder("{\"data\":\"" + row.data + "\",\"bytes\":" + bytes);
        figures.forEach((key, value) -> json.append(Bench.format(",\"%s\":%.3f", key, value)));
        return json + ",\"rounds\":" + rounds.measured() + ",\"noisy\":" + noisy + "}";
    }

    private static double median(DoubleStream figures) {
        return Measure.median(figures.toArray());
    }

    private static double median(List<Round> rounds, ToDoubleFunction<Round> figure) {
        return Measure.median(rounds.stream().mapToDouble(figure).toArray());
    }
}
