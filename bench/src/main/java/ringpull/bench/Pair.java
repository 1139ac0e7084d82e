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
import java.util.stream.IntStream;

/**
 * One daemon pulls a blob from a peer, until it is verified, written and synced. Each round also times baselines on the same bytes:
 * curl from nginx to a synced file, the same followed by sha256sum, and each step alone. The daemon pulls one blob for a client that
 * reads it, and another for {@code ringpull pull}.
 *
 * <p>{@code rival_s} is the time of curl to a file, followed by {@code sync}. {@code rival_sha256_s} adds {@code
 * sha256sum}. {@code copy_s} (curl without output), {@code hash_s} (one pass of OpenSSL's SHA-256) and {@code write_s}
 * (the same as {@code rival_s}) are the individual steps, and {@code limit_s} is the slowest of them. {@code proof_s}
 * is the verification time after the last byte arrived. CPU seconds per GB are reported for the downloading node, for
 * the serving node, and for curl plus OpenSSL ({@code cpu_s_per_gb_rival}), which do the same work as the downloading
 * node. In these figures a client reads the blob from the downloading node. {@code pull_s} and {@code
 * cpu_s_per_gb_pull} are for {@code ringpull pull}, where none does; the CPU time is the daemon's, without that of the
 * command, but {@code pull_s} includes the command's startup. {@code cpu_ratio_client} and {@code cpu_ratio_pull}
 * divide the daemon's CPU time by that of curl plus OpenSSL.
 */
final class Pair {
    private static final Duration TIME = Duration.ofSeconds(170);
    private static final long BYTES = 2L << 30;

    /** Adds a row for unencrypted data in a ring with certificates, where each request is authenticated. The run takes 50 % longer. */
    private static final String ADMITTED = "--admitted";

    private final Run run;
    private final long bytes;

    Pair(Run run) throws IOException {
        this.run = run;
        this.bytes = run.number("--bytes", BYTES);
    }

    /** The results of one round, in seconds. */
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

    /** The daemons, the baseline's URL and the results for one kind of connection. */
    private record Row(String data, Neighbours nodes, URI rival, List<Round> rounds) {}

    String measure() throws IOException, InterruptedException {
        BenchCertificates certificates = BenchCertificates.make(run);
        try (Nginx nginx = Nginx.start(run, certificates.of("origin"))) {
            Neighbours.Seed seed = Neighbours.Seed.make(run, nginx, bytes);
            List<Row> rows = new ArrayList<>();
            try (Started started = new Started()) {
                rows.add(row(started, "plain", seed, nginx.url(false), Optional.empty()));
                rows.add(row(started, "tls", seed, nginx.url(true), Optional.of(certificates)));
                if (run.has(ADMITTED)) {
                    rows.add(row(
                            started,
                            "admitted",
                            seed,
                            nginx.url(false),
                            Optional.of(certificates),
                            "data = \"plain\""));
                }
                Rounds rounds = run.rounds(Rounds.DEFAULT, TIME);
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

    private Row row(
            Started started,
            String data,
            Neighbours.Seed seed,
            URI rival,
            Optional<BenchCertificates> certificates,
            String... peer)
            throws IOException, InterruptedException {
        return new Row(
                data,
                started.add(Neighbours.start(run, data, seed, bytes, "auto", certificates, peer)),
                rival,
                new ArrayList<>());
    }

    /** @param rivalFirst true in every other round, because the disk is still busy with earlier writes for whichever runs second */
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
        // The baseline's time also serves as that of write + fsync, although it includes the transfer. A separate,
        // third write of the same bytes took twice as long, because the disk falls behind.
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
        Bench.print(
                "%-8s %10s %10s %14s %10s %14s %10s   CPU s per GB: puller, holder, curl + openssl, curl, nginx   (%d"
                        + " rounds)",
                "data",
                "ringpull",
                "curl+sync",
                "+ sha256sum",
                "limit",
                "vs +sha256sum",
                "vs limit",
                rounds.measured());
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
        figures.put("ringpull_s", Measure.median(measured, r -> r.ringpull.seconds()));
        figures.put("rival_s", Measure.median(measured, Round::rival));
        figures.put("rival_sha256_s", Measure.median(measured, Round::sha256));
        figures.put("ratio_vs_rival_sha256", Measure.median(measured, r -> r.ringpull.seconds() / r.sha256));
        figures.put(
                "ratio_vs_plain",
                Measure.median(IntStream.range(0, measured.size())
                        .mapToDouble(i -> measured.get(i).ringpull.seconds()
                                / plain.rounds.get(i).ringpull.seconds())
                        .toArray()));
        figures.put("limit_s", Measure.median(measured, Round::limit));
        figures.put("ratio_vs_limit", Measure.median(measured, r -> r.ringpull.seconds() / r.limit()));
        figures.put("proof_s", Measure.median(measured, r -> r.ringpull.verification()));
        figures.put("hash_s", Measure.median(measured, Round::hash));
        figures.put("copy_s", Measure.median(measured, Round::copy));
        figures.put("write_s", Measure.median(measured, Round::write));
        figures.put("cpu_s_per_gb_client", Measure.median(measured, r -> r.ringpull.client()) / gb);
        figures.put("cpu_s_per_gb_server", Measure.median(measured, r -> r.ringpull.server()) / gb);
        figures.put("cpu_s_per_gb_rival", Measure.median(measured, r -> r.cpu.write + r.cpu.hash) / gb);
        figures.put("cpu_s_per_gb_curl", Measure.median(measured, r -> r.cpu.write) / gb);
        figures.put("cpu_s_per_gb_nginx", Measure.median(measured, r -> r.cpu.serve) / gb);
        figures.put(
                "cpu_ratio_client", Measure.median(measured, r -> r.ringpull.client() / (r.cpu.write + r.cpu.hash)));
        figures.put("pull_s", Measure.median(measured, r -> r.command.seconds));
        figures.put("cpu_s_per_gb_pull", Measure.median(measured, r -> r.command.cpu) / gb);
        figures.put("cpu_ratio_pull", Measure.median(measured, r -> r.command.cpu / (r.cpu.write + r.cpu.hash)));
        figures.put("rss_mib", row.nodes.puller().peakMib());
        return figures;
    }

    private String report(Row row, Row plain, Rounds rounds) throws IOException {
        Map<String, Double> figures = figures(row, plain);
        Bench.print(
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
                figures.get("cpu_s_per_gb_nginx"));
        Bench.print(
                "%-8s puller's CPU / (curl + openssl): %.2f with a client, %.2f for ringpull pull, which takes %.2f s",
                "", figures.get("cpu_ratio_client"), figures.get("cpu_ratio_pull"), figures.get("pull_s"));
        boolean noisy = rounds.cutShort()
                || Measure.spread(row.rounds.stream().map(Round::rival).toList()) > Measure.NOISE;
        StringBuilder json = new StringBuilder("{\"data\":\"" + row.data + "\",\"bytes\":" + bytes);
        figures.forEach((key, value) -> json.append(Bench.format(",\"%s\":%.3f", key, value)));
        return json + ",\"rounds\":" + rounds.measured() + ",\"noisy\":" + noisy + "}";
    }
}
