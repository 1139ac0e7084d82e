package ringpull.bench;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import ringpull.core.blob.ImageName;
import ringpull.demo.Containerd;
import ringpull.demo.CountingRegistry;
import ringpull.demo.SampleImage;
import ringpull.e2e.Podman;
import ringpull.e2e.Skopeo;

/**
 * Real clients pull an image of ten layers: directly from a registry with TLS, and through daemons that get it from the registry, from
 * a peer or from their own store. The pulls are repeated with the registry's link limited to a quarter of the peer's rate.
 *
 * <p>The registry uses TLS.
 *
 * <ul>
 *   <li>{@code direct_s}: a pull from the registry
 *   <li>{@code cold_s}: a pull through a daemon when no node has the image
 *   <li>{@code warm_s}: a pull through a daemon when another node has the image
 *   <li>{@code local_s}: a pull on the node that has the image
 *   <li>{@code unpack_s}: the time that remains after all bytes are on the host. skopeo only copies, and does not
 *       unpack
 *   <li>{@code shaped_…}: the registry's link is limited to one image in 8 s, and the link to the other node to four
 *       times that rate
 *   <li>{@code down_ms}: the extra time for each of the pull's {@code requests} when the daemon is down
 *   <li>{@code lazy_…}: what stargz-snapshotter requests before it can read the first file of a layer
 *   <li>{@code verifier_…}: the time of containerd's image verifier, from its start to its exit, for an image that is
 *       new to this node and whose signature another node has: the median, the slowest tenth, and the first check after
 *       the daemon's start; and the median for an image that no policy covers
 * </ul>
 */
final class Clients {
    private static final long BYTES = 1L << 30;
    private static final int MINUTES = 3;

    /** The minimum duration of a pull over the registry's limited link. */
    private static final int SLOW_SECONDS = 8;

    private static final ImageName SMALL = ImageName.parse(BenchNode.REGISTRY + "/bench/small:v1");
    private static final SampleImage.Layer SMALL_LAYER = new SampleImage.Layer(64 << 10, SampleImage.Compression.GZIP);

    private final Run run;
    private final long bytes;
    private final URI unreachable = URI.create("http://127.0.0.1:" + Run.freePort());

    Clients(Run run) throws IOException {
        this.run = run;
        this.bytes = run.number("--bytes", BYTES);
    }

    private enum Variant {
        DIRECT("direct"),
        COLD("cold"),
        WARM("warm"),
        LOCAL("local"),
        UNPACK("unpack"),
        SHAPED_DIRECT("shaped_direct"),
        SHAPED_COLD("shaped_cold"),
        SHAPED_WARM("shaped_warm");

        private final String key;

        Variant(String key) {
            this.key = key;
        }
    }

    /** The results of one client, with the seconds of each round. */
    private record Row(PullingClient client, int requests, double downMillis, Map<Variant, List<Double>> seconds) {
        void add(Variant variant, double elapsed) {
            seconds.computeIfAbsent(variant, _ -> new ArrayList<>()).add(elapsed);
        }

        List<Double> of(Variant variant) {
            return seconds.getOrDefault(variant, List.of());
        }

        double median(Variant variant) {
            return Measure.median(of(variant));
        }

        /** Returns the median of each round's ratio. */
        double ratio(Variant variant, Variant to) {
            List<Double> ratios = new ArrayList<>();
            for (int i = 0; i < of(variant).size(); i++) {
                ratios.add(of(variant).get(i) / of(to).get(i));
            }
            return Measure.median(ratios);
        }
    }

    String measure() throws IOException, InterruptedException {
        return switch (run.text("--client", "")) {
            case "verifier" -> "{" + new VerifierTime(run).measure() + "}";
            case "" -> "{" + new VerifierTime(run).measure() + "," + pulls().substring(1);
            default -> pulls();
        };
    }

    private String pulls() throws IOException, InterruptedException {
        BenchCertificates certificates = BenchCertificates.make(run);
        // Makes all clients trust the registry. The mount is visible only in the run's namespace.
        run.seconds("mount", "--bind", run.file("ca.pem").toString(), "/etc/ssl/certs/ca-certificates.crt");
        // Podman requires a path of at most 50 characters.
        Path shortPath = Files.createDirectories(Path.of(System.getProperty("java.io.tmpdir"), "podman"));
        try (Nginx nginx = Nginx.start(run, certificates.of("origin"));
                Containerd containerd = Containerd.start(run.file("c"))) {
            List<Row> rows = new ArrayList<>();
            String only = run.text("--client", "");
            for (PullingClient client : List.of(
                    new PullingClient.OfContainerd(containerd),
                    new PullingClient.OfSkopeo(new Skopeo(folder("skopeo")), folder("copy")),
                    new PullingClient.OfPodman(new Podman(shortPath, "overlay")))) {
                if (only.isEmpty() || only.equals(client.name())) {
                    rows.add(small(client));
                }
            }
            if (rows.isEmpty()) {
                throw new IOException("--client takes containerd, skopeo, podman or verifier");
            }
            List<ServedImage> images = List.of(
                    ServedImage.write(run, nginx.www(), 1, bytes), ServedImage.write(run, nginx.www(), 2, bytes));
            ServedImage unheld = ServedImage.write(run, nginx.www(), 3, bytes);
            try (PullNodes nodes = PullNodes.start(run, certificates, nginx.url(true), images, bytes)) {
                return measure(rows, images, unheld, nodes, nginx.url(true));
            }
        }
    }

    private Path folder(String name) throws IOException {
        return Files.createDirectories(run.file(name));
    }

    /** Counts a pull's requests, and measures the delay that an unreachable mirror adds to each. */
    private Row small(PullingClient client) throws IOException, InterruptedException {
        Path layout = run.file("small-" + client.name());
        SampleImage image =
                SampleImage.write(layout, SMALL.reference(), 1, Collections.nCopies(ServedImage.LAYERS, SMALL_LAYER));
        List<Double> added = new ArrayList<>();
        int requests = 0;
        try (CountingRegistry registry = CountingRegistry.start()) {
            registry.add(SMALL.repository().path(), SMALL.reference(), image);
            long rounds = run.number("--rounds", Rounds.DEFAULT);
            for (int round = 0; round <= rounds; round++) {
                int before = registry.requests().size();
                double direct = seconds(client, SMALL, registry.endpoint(), Optional.empty());
                requests = registry.requests().size() - before;
                double down = seconds(client, SMALL, registry.endpoint(), Optional.of(unreachable));
                if (round > 0) {
                    added.add((down - direct) * 1e3 / requests);
                }
            }
        }
        return new Row(client, requests, Measure.median(added), new EnumMap<>(Variant.class));
    }

    /** @param images are pulled alternately */
    private String measure(List<Row> rows, List<ServedImage> images, ServedImage unheld, PullNodes nodes, URI registry)
            throws IOException, InterruptedException {
        LazyReads lazy = new LazyReads(run, nodes.cold(), registry);
        Duration time = Duration.ofMinutes(run.number("--minutes", MINUTES)).minusSeconds(10);
        Rounds rounds = run.rounds(Rounds.DEFAULT, time);
        // Each pulling daemon has space for one image, so the next image is never in its store.
        int turn = 0;
        while (rounds.next()) {
            ServedImage next = images.get(turn % images.size());
            lazy.round(next.layers().get(rounds.measured() % ServedImage.LAYERS), !rounds.warmUp());
            if (rounds.warmUp()) {
                // One client is enough to warm up the daemons' JIT compiler.
                through(new Row(rows.getFirst().client, 0, 0, new EnumMap<>(Variant.class)), next, nodes);
                turn++;
                continue;
            }
            for (Row row : rows) {
                round(row, images.get(turn % images.size()), unheld, nodes, registry);
                turn++;
            }
        }
        return report(rows, rounds, lazy);
    }

    private void round(Row row, ServedImage image, ServedImage unheld, PullNodes nodes, URI registry)
            throws IOException, InterruptedException {
        PullingClient client = row.client;
        row.add(Variant.DIRECT, seconds(client, image.name(), registry, Optional.empty()));
        through(row, image, nodes);
        client.download(image.name(), registry);
        long start = System.nanoTime();
        client.unpack(image.name(), image.layout());
        row.add(Variant.UNPACK, Measure.secondsSince(start));
        client.removeImage(image.name());
        SlowLinks links = SlowLinks.make(run, registry.getPort(), PullNodes.HOLDER, slowMbit());
        row.add(Variant.SHAPED_DIRECT, seconds(client, image.name(), registry, Optional.empty()));
        row.add(
                Variant.SHAPED_COLD,
                seconds(
                        client,
                        unheld.name(),
                        unreachable,
                        Optional.of(nodes.cold().mirror())));
        row.add(
                Variant.SHAPED_WARM,
                seconds(
                        client,
                        image.name(),
                        unreachable,
                        Optional.of(nodes.slow().mirror())));
        links.remove();
    }

    /** Pulls with an unreachable registry address, so that the client cannot bypass the daemons. */
    private void through(Row row, ServedImage image, PullNodes nodes) throws IOException, InterruptedException {
        row.add(
                Variant.COLD,
                seconds(
                        row.client,
                        image.name(),
                        unreachable,
                        Optional.of(nodes.cold().mirror())));
        row.add(
                Variant.WARM,
                seconds(
                        row.client,
                        image.name(),
                        unreachable,
                        Optional.of(nodes.warm().mirror())));
        row.add(
                Variant.LOCAL,
                seconds(
                        row.client,
                        image.name(),
                        unreachable,
                        Optional.of(nodes.holder().mirror())));
    }

    private long slowMbit() {
        return Math.max(1, bytes * 8 / SLOW_SECONDS / 1_000_000);
    }

    /** Syncs the disk, times one pull, and removes the image from the client. */
    private double seconds(PullingClient client, ImageName image, URI registry, Optional<URI> mirror)
            throws IOException, InterruptedException {
        run.seconds("sync");
        long start = System.nanoTime();
        client.pull(image, registry, mirror);
        double elapsed = Measure.secondsSince(start);
        client.removeImage(image);
        return elapsed;
    }

    private String report(List<Row> rows, Rounds rounds, LazyReads lazy) {
        Bench.print(
                "%-11s %8s %8s %10s %10s %8s | %d Mbit/s: %8s %8s %10s | %8s %10s  (%d rounds)",
                "seconds",
                "direct",
                "cold",
                "neighbour",
                "this node",
                "unpack",
                slowMbit(),
                "direct",
                "cold",
                "neighbour",
                "requests",
                "down, ms",
                rounds.measured());
        List<String> json = new ArrayList<>();
        boolean noisy = rounds.cutShort();
        for (Row row : rows) {
            Bench.print(
                    "%-11s %8.2f %8.2f %10.2f %10.2f %8.2f | %20.2f %8.2f %10.2f | %8d %10.2f",
                    row.client.name(),
                    row.median(Variant.DIRECT),
                    row.median(Variant.COLD),
                    row.median(Variant.WARM),
                    row.median(Variant.LOCAL),
                    row.median(Variant.UNPACK),
                    row.median(Variant.SHAPED_DIRECT),
                    row.median(Variant.SHAPED_COLD),
                    row.median(Variant.SHAPED_WARM),
                    row.requests,
                    row.downMillis);
            noisy |= Measure.spread(row.of(Variant.DIRECT)) > Measure.NOISE;
            json.add(json(row));
        }
        return "{\"rows\":[" + String.join(",", json) + "]," + lazy.report()
                + Bench.format(
                        ",\"bytes\":%d,\"shaped_mbit\":%d,\"rounds\":%d,\"noisy\":%b}",
                        bytes, slowMbit(), rounds.measured(), noisy);
    }

    private static String json(Row row) {
        StringBuilder json = new StringBuilder("{\"client\":\"" + row.client.name() + "\"");
        for (Variant variant : Variant.values()) {
            json.append(Bench.format(",\"%s_s\":%.3f", variant.key, row.median(variant)));
        }
        return json
                + Bench.format(
                        ",\"cold_over_direct\":%.3f,\"warm_over_direct\":%.3f,"
                                + "\"shaped_cold_over_direct\":%.3f,\"shaped_warm_over_direct\":%.3f,"
                                + "\"requests\":%d,\"down_ms\":%.3f}",
                        row.ratio(Variant.COLD, Variant.DIRECT),
                        row.ratio(Variant.WARM, Variant.DIRECT),
                        row.ratio(Variant.SHAPED_COLD, Variant.SHAPED_DIRECT),
                        row.ratio(Variant.SHAPED_WARM, Variant.SHAPED_DIRECT),
                        row.requests,
                        row.downMillis);
    }

    /** Limits the rate at which a registry sends on loopback, and that of a peer to four times as much. */
    private static final class SlowLinks {
        private static final int PEER_FACTOR = 4;

        private final Run run;

        private SlowLinks(Run run) {
            this.run = run;
        }

        /**
         * @param port the registry's port
         * @param neighbour an address that only the peer uses
         */
        static SlowLinks make(Run run, int port, String neighbour, long mbitPerSecond)
                throws IOException, InterruptedException {
            SlowLinks links = new SlowLinks(run);
            // Traffic that matches no filter is not limited.
            links.tc("qdisc add dev lo root handle 1: htb");
            links.link(1, "sport " + port + " 0xffff", mbitPerSecond);
            links.link(2, "src " + neighbour + "/32", PEER_FACTOR * mbitPerSecond);
            return links;
        }

        private void link(int number, String match, long mbitPerSecond) throws IOException, InterruptedException {
            tc("class add dev lo parent 1: classid 1:" + number + " htb burst 256kb rate " + mbitPerSecond + "mbit");
            tc("filter add dev lo parent 1: protocol ip prio 1 u32 match ip " + match + " flowid 1:" + number);
        }

        private void tc(String arguments) throws IOException, InterruptedException {
            run.seconds(("tc " + arguments).split(" ", -1));
        }

        void remove() throws IOException, InterruptedException {
            tc("qdisc del dev lo root");
        }
    }
}
