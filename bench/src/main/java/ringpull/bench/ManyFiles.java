package ringpull.bench;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import ringpull.cli.TestKubelet;
import ringpull.core.pki.RingSecret;
import ringpull.demo.NodeConfig;

/**
 * Times each command with many small files that are blobs of their own: those of a model, a bucket and a share. The baseline of a
 * download is curl with 16 connections, and that of everything else is a local {@code rsync -a} of as many files.
 *
 * <p>The files have random bytes, and most have a few KiB. Two new daemons share the run's loopback, and the hub and the public bucket
 * are 40 ms away. The first node downloads each source, and the second then gets it from the first. A share's small files are the
 * exception, because each command copies them itself. curl neither verifies nor syncs single files. Each step runs once, and ends with
 * a sync of the file system.
 */
final class ManyFiles {
    private static final int FILE_BYTES_MAX = 100 << 10;
    private static final int FILES_PER_FOLDER = 200;

    private final Run run;
    private final int count;
    private final ObjectNode result = new ObjectMapper().createObjectNode();
    private final ArrayNode rows = result.putArray("rows");
    private final List<BenchNode> nodes = new ArrayList<>();
    private final NodeConfig.Certificates certificate;
    private final List<String> environment;
    private final FarHub hub = new FarHub();

    private interface Action {
        void run() throws IOException, InterruptedException;
    }

    ManyFiles(Run run) throws IOException, InterruptedException {
        this.run = run;
        count = (int) run.number("--files", 10_000);
        List<String> names =
                Stream.concat(FarHub.HOSTS.stream(), Stream.of(FarBucket.HOST)).toList();
        Lab.open(run).nameOwnAddress(names);
        certificate = BenchCertificates.make(run).of("origin", names);
        environment = List.of(
                "env",
                "-i",
                "PATH=" + System.getenv("PATH"),
                "HOME=" + run.directory(),
                "XDG_CACHE_HOME=" + run.directory(),
                "SSL_CERT_FILE=" + certificate.ca(),
                "AWS_ENDPOINT_URL=" + FarBucket.ENDPOINT,
                "AWS_EC2_METADATA_DISABLED=true");
    }

    String measure() throws IOException, InterruptedException {
        List<String> parts = run.choice("--case", List.of("share", "model", "bucket"));
        FarBucket bucket = new FarBucket(files(1));
        Path share = run.file("share");
        write(files(2), share);
        try (Started started = new Started()) {
            started.add(new FarServer(
                    certificate,
                    request -> request.host().equals(FarBucket.HOST) ? bucket.answer(request) : hub.answer(request)));
            double rsync = seconds(() ->
                    run.seconds("rsync", "-a", share + "/", run.file("rsync").toString()));
            for (String part : parts) {
                // Each source has a new ring, so that a command for all blobs covers as many as its baseline.
                try (Started ring = new Started()) {
                    startRing(part, share, ring);
                    measure(part, share, bucket, rsync);
                } finally {
                    nodes.clear();
                }
            }
        }
        return result.put("files", count).toString();
    }

    private void measure(String part, Path share, FarBucket bucket, double rsync)
            throws IOException, InterruptedException {
        switch (part) {
            case "share" -> pull("share", "file://" + share, share, rsync);
            case "bucket" ->
                pull("bucket", FarBucket.NAME, run.file("curl-bucket"), curl("bucket", bucket.files(), FarBucket::url));
            default -> {
                NavigableMap<String, Content> files = files(3);
                String model = hub.publish(files, 0, 0);
                double curl = curl("model", files, file -> FarHub.URL + "/" + model + "/resolve/main/" + file);
                pull("model", "hf://" + model, run.file("curl-model"), curl);
                stored(model, rsync);
            }
        }
    }

    /** Most have a few KiB. */
    private NavigableMap<String, Content> files(long seed) {
        Random random = new Random(seed);
        NavigableMap<String, Content> files = new TreeMap<>();
        for (int i = 0; i < count; i++) {
            int bytes = (int) Math.min(FILE_BYTES_MAX, 200 + Math.exp(random.nextGaussian(8, 1.2)));
            files.put(Bench.format("part-%03d/file-%06d.json", i / FILES_PER_FOLDER, i), Content.random(bytes, bytes));
        }
        return files;
    }

    private static void write(Map<String, Content> files, Path top) throws IOException {
        for (Map.Entry<String, Content> file : files.entrySet()) {
            Path path = top.resolve(file.getKey());
            Files.createDirectories(path.resolveSibling("."));
            Files.write(path, file.getValue().pieces().getFirst());
        }
    }

    private void startRing(String source, Path share, Started started) throws IOException, InterruptedException {
        Path secret = run.file("secret-" + source);
        RingSecret.create().write(secret);
        for (String name : List.of("first", "second")) {
            NodeConfig config = NodeConfig.first(run.file(name + "-" + source), name, List.of())
                    .joining(nodes.stream().map(BenchNode::control).toArray(String[]::new))
                    .peer("address = '127.0.0.1'", "secret_file = '" + secret + "'")
                    .quota("8 GiB")
                    .more("[limits]\nback_off = false\n[hub]\nendpoints = ['" + FarHub.URL + "']\n[[share]]\npath = '"
                            + share + "'");
            nodes.add(started.add(BenchNode.start(run, config, environment)));
        }
        for (BenchNode node : nodes) {
            node.awaitMembers(nodes.size());
        }
    }

    private double curl(String source, Map<String, Content> files, UnaryOperator<String> url)
            throws IOException, InterruptedException {
        Path list = Files.write(
                run.file("urls"),
                files.keySet().stream()
                        .map(file -> "url = " + url.apply(file) + "\noutput = "
                                + run.file("curl-" + source).resolve(file))
                        .toList());
        return seconds(() -> run.seconds(
                "curl",
                "-sSfL",
                "--parallel",
                "--parallel-max",
                "16",
                "--create-dirs",
                "--cacert",
                certificate.ca().toString(),
                "--config",
                list.toString()));
    }

    /** The first node downloads the files, and the second then gets them from the first. */
    private void pull(String source, String name, Path original, double baseline)
            throws IOException, InterruptedException {
        for (BenchNode node : nodes) {
            String copy = run.file(source + "-" + node.name()).toString();
            time(source + ", " + node.name() + " node", baseline, () -> command(node, "pull", "--to", copy, name));
            run.seconds("diff", "-rq", original.toString(), copy);
        }
    }

    /** The commands for a model that the first node has. */
    private void stored(String model, double rsync) throws IOException, InterruptedException {
        BenchNode node = nodes.getFirst();
        String name = "hf://" + model;
        String point = run.file("mount").toString();
        time("mount", rsync, () -> command(node, "mount", name, point));
        run.seconds("diff", "-rq", run.file("curl-model").toString(), point);
        time("unmount", rsync, () -> command(node, "unmount", point));
        try (TestKubelet kubelet = new TestKubelet(run.file("k"))) {
            Process driver = VolumeBench.startDriver(
                    run, node, run.file(node.name() + "-model").resolve("state"));
            try {
                time(
                        "volume",
                        rsync,
                        () -> VolumeBench.publish(
                                kubelet, kubelet.volume("pod", "hf://" + model), Duration.ofMinutes(5)));
                run.seconds(
                        "diff",
                        "-rq",
                        run.file("curl-model").toString(),
                        kubelet.target("pod").toString());
                kubelet.unpublish("pod");
            } finally {
                driver.destroy();
            }
        }
        time("pin", rsync, () -> command(node, "pin", name));
        time("ls", rsync, () -> command(node, "ls"));
        time("verify", rsync, () -> command(node, "verify", "--all"));
        command(nodes.getLast(), "rm", name);
        time("drain", rsync, () -> command(node, "drain"));
    }

    /** Uses the launcher, for the flags and the cache that a user's command has. */
    private void command(BenchNode node, String... arguments) throws IOException, InterruptedException {
        run.seconds(
                Stream.of(environment, List.of("./ringpull"), List.of(arguments), List.of("--socket=" + node.socket()))
                        .flatMap(List::stream)
                        .toArray(String[]::new));
    }

    private void time(String name, double baseline, Action action) throws IOException, InterruptedException {
        double daemonsBefore = daemonsCpuSeconds();
        double commandBefore = Measure.cpuSecondsOfChildren();
        double seconds = seconds(action);
        double daemons = daemonsCpuSeconds() - daemonsBefore;
        double command = Measure.cpuSecondsOfChildren() - commandBefore;
        Bench.print(
                "%-20s %7.2f s, %6.2f of the baseline's %6.2f s. CPU: daemons %5.1f s, command %5.1f s",
                name, seconds, seconds / baseline, baseline, daemons, command);
        rows.addObject()
                .put("name", name)
                .put("seconds", seconds)
                .put("baseline_s", baseline)
                .put("daemons_cpu_s", daemons)
                .put("command_cpu_s", command);
    }

    /** Includes a sync of the file system, so that both sides leave the same on disk. */
    private double seconds(Action action) throws IOException, InterruptedException {
        String[] sync = {"sync", "-f", run.directory().toString()};
        run.seconds(sync);
        long start = System.nanoTime();
        action.run();
        run.seconds(sync);
        return Measure.secondsSince(start);
    }

    private double daemonsCpuSeconds() throws IOException {
        double seconds = 0;
        for (BenchNode node : nodes) {
            seconds += node.cpuSeconds();
        }
        return seconds;
    }
}
