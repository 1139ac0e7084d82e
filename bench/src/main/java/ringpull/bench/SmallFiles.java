package ringpull.bench;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.ToDoubleFunction;
import java.util.stream.IntStream;
import ringpull.core.blob.Digest;
import ringpull.demo.NodeConfig;

/**
 * Brings a real tree of small files to other nodes. The baseline is {@code rsync -a} from its daemon. Each round has new daemons with TLS,
 * and each step ends with a sync of the file system, so that both sides leave the same on disk.
 */
final class SmallFiles {
    private static final int CROWD_NODES = 6;

    /** By default the crowd's links carry one copy in this time, so that they limit it and the CPUs do not. */
    private static final int COPY_SECONDS = 8;

    private final Run run;
    private final ObjectMapper json = new ObjectMapper();
    private final ObjectNode result = json.createObjectNode();
    private final ArrayNode rows = result.putArray("rows");
    private final List<Lab.Host> hosts = new ArrayList<>();
    private final Lab lab;
    private final BenchCertificates certificates;
    private int rings;

    private enum Step {
        RSYNC(1),
        ADD(2),
        PULL(2.5),
        AGAIN(0.5),
        RM(0.5),
        ARCHIVE(2.5),
        CROWD(0.4);

        /** The time that the step should take at most, relative to rsync's first copy. */
        private final double goal;

        Step(double goal) {
            this.goal = goal;
        }
    }

    /**
     * @param cpuSeconds of the commands, the daemons and rsync's server
     * @param daemonsSeconds the daemons' part of that
     */
    private record Cost(double seconds, double cpuSeconds, double daemonsSeconds) {}

    private record Servers(CountedOrigin registry, Process rsync) {}

    private interface Action {
        void run() throws IOException, InterruptedException;
    }

    SmallFiles(Run run) throws IOException, InterruptedException {
        this.run = run;
        this.lab = Lab.open(run);
        this.certificates = BenchCertificates.make(run);
    }

    String measure() throws IOException, InterruptedException {
        List<String> parts = run.choice("--case", List.of("steps", "crowd"));
        long copies = run.number("--repeat", 1);
        if (copies < 1 || run.number("--rounds", 1) < 1) {
            throw new IOException("--repeat and --rounds must be at least 1");
        }
        FileTree tree = FileTree.write(run, copies);
        Bench.print("%d files, %.0f MiB", tree.files(), tree.bytes() / (double) (1 << 20));
        result.put("files", tree.files()).put("bytes", tree.bytes()).put("repeat", copies);
        result.putNull("seconds").putNull("rsync_s").putNull("cpu_ratio_tenfold");
        try (Started started = new Started()) {
            Servers servers = serve(started);
            if (parts.contains("steps")) {
                steps(servers, tree, copies);
            }
            if (parts.contains("crowd")) {
                crowd(servers, tree);
            }
        }
        return result.toString();
    }

    private Servers serve(Started started) throws IOException, InterruptedException {
        while (hosts.size() <= CROWD_NODES) {
            hosts.add(lab.host());
        }
        Path config = Files.writeString(
                run.file("rsyncd.conf"),
                "reverse lookup = no\nuse chroot = no\n[run]\nuid = 0\ngid = 0\npath = " + run.directory() + "\n");
        Process rsync = run.start(hosts.getFirst().command("rsync", "--daemon", "--no-detach", "--config=" + config));
        started.<AutoCloseable>add(rsync::destroy);
        String[] list =
                hosts.get(1).command("rsync", "rsync://" + hosts.getFirst().address());
        run.await("rsync's server", () -> run.start(list).waitFor() == 0);
        return new Servers(started.add(CountedOrigin.start(run, lab.host())), rsync);
    }

    /** A repeated tree alternates with the single one, which shows how the cost grows. */
    private void steps(Servers servers, FileTree tree, long copies) throws IOException, InterruptedException {
        FileTree single = copies == 1 ? tree : FileTree.write(run, 1);
        String singleArtifact = single.serveAsArtifact(run, servers.registry);
        String artifact = copies == 1 ? singleArtifact : tree.serveAsArtifact(run, servers.registry);
        List<Map<Step, Cost>> singles = new ArrayList<>();
        List<Map<Step, Cost>> rounds = new ArrayList<>();
        while (rounds.size() < run.number("--rounds", 3)) {
            singles.add(stepsRound(servers, single, singleArtifact));
            rounds.add(copies == 1 ? singles.getLast() : stepsRound(servers, tree, artifact));
        }
        for (Step step : rounds.getFirst().keySet()) {
            ObjectNode row = report(step, rounds);
            if (copies > 1) {
                double growth = growth(step, rounds, singles, Cost::seconds);
                double cpuGrowth = growth(step, rounds, singles, Cost::cpuSeconds);
                Bench.print(
                        "%9s%d times the files: %.1f times the time, %.1f times the CPU",
                        "", copies, growth, cpuGrowth);
                row.put("growth", growth).put("cpu_growth", cpuGrowth);
            }
        }
        result.put("rounds", rounds.size())
                .put("seconds", median(rounds, round -> round.get(Step.PULL).seconds))
                .put("rsync_s", median(rounds, round -> round.get(Step.RSYNC).seconds))
                .put(
                        "noisy",
                        Measure.spread(rounds.stream()
                                        .map(round -> round.get(Step.RSYNC).seconds)
                                        .toList())
                                > Measure.NOISE);
        if (copies == 10) {
            result.put("cpu_ratio_tenfold", growth(Step.PULL, rounds, singles, Cost::cpuSeconds));
        }
    }

    private Map<Step, Cost> stepsRound(Servers servers, FileTree tree, String artifact)
            throws IOException, InterruptedException {
        try (Round round = new Round(servers, tree)) {
            Path copy = round.folder.file("copy");
            Path unpacked = round.folder.file("unpacked");
            round.time(Step.RSYNC, () -> run.seconds(rsync(tree, 1, round.folder.file("rsync"))));
            tree.checkCopy(run, round.folder.file("rsync"));

            round.startRing(2);
            round.time(Step.ADD, round::add);
            String root = round.awaitAdded();
            round.time(Step.PULL, () -> run.seconds(round.command(1, "pull", "--to", copy.toString(), root)));
            tree.checkCopy(run, copy);
            round.time(Step.AGAIN, () -> run.seconds(round.command(1, "pull", "--to", copy.toString(), root)));
            tree.checkCopy(run, copy);

            run.seconds(round.command(0, "pull", artifact));
            round.time(
                    Step.ARCHIVE, () -> run.seconds(round.command(1, "pull", "--to", unpacked.toString(), artifact)));
            tree.checkCopy(run, unpacked.resolve(tree.name()));
            round.time(Step.RM, () -> run.seconds(round.command(0, "rm", "--everywhere", "--force", root)));
            return round.costs;
        }
    }

    /** The links decide these times, so one round is the default. */
    private void crowd(Servers servers, FileTree tree) throws IOException, InterruptedException {
        long mbit = run.mbit("--rate", Math.max(1, tree.bytes() * Byte.SIZE / COPY_SECONDS / 1_000_000) + "mbit");
        for (Lab.Host host : hosts) {
            lab.shape(host, mbit);
        }
        List<Map<Step, Cost>> rounds = new ArrayList<>();
        while (rounds.size() < run.number("--rounds", 1)) {
            try (Round round = new Round(servers, tree)) {
                round.timeCrowd(Step.RSYNC, (node, to) -> rsync(tree, node, to));
                round.startRing(1 + CROWD_NODES);
                round.add();
                String root = round.awaitAdded();
                round.timeCrowd(Step.CROWD, (node, to) -> round.command(node, "pull", "--to", to.toString(), root));
                rounds.add(round.costs);
            }
        }
        Bench.print("%d nodes at once, on links of %d Mbit/s:", CROWD_NODES, mbit);
        report(Step.CROWD, rounds).put("nodes", CROWD_NODES).put("rate", mbit + "mbit");
    }

    private String[] rsync(FileTree tree, int node, Path to) {
        String from = "rsync://" + hosts.getFirst().address() + "/run/" + tree.name() + "/";
        return hosts.get(node).command("rsync", "-a", from, to.toString());
    }

    private ObjectNode report(Step step, List<Map<Step, Cost>> rounds) {
        String name = step.name().toLowerCase(Locale.ROOT);
        double seconds = median(rounds, round -> round.get(step).seconds);
        double cpuSeconds = median(rounds, round -> round.get(step).cpuSeconds);
        double daemonsSeconds = median(rounds, round -> round.get(step).daemonsSeconds);
        double rsyncSeconds = median(rounds, round -> round.get(Step.RSYNC).seconds);
        double ratio = median(rounds, round -> round.get(step).seconds / round.get(Step.RSYNC).seconds);
        Bench.print(
                "%-8s %6.2f s %6.1f CPU s (daemons %5.1f)%s",
                name,
                seconds,
                cpuSeconds,
                daemonsSeconds,
                step == Step.RSYNC
                        ? ""
                        : Bench.format(
                                " %6.2f of rsync's %.2f s, goal %.1f%s",
                                ratio, rsyncSeconds, step.goal, ratio > step.goal ? ": missed" : ""));
        return rows.addObject()
                .put("name", name)
                .put("seconds", seconds)
                .put("cpu_s", cpuSeconds)
                .put("daemons_cpu_s", daemonsSeconds)
                .put("rsync_s", rsyncSeconds)
                .put("ratio", ratio)
                .put("goal", step.goal);
    }

    private static double growth(
            Step step, List<Map<Step, Cost>> rounds, List<Map<Step, Cost>> singles, ToDoubleFunction<Cost> figure) {
        return median(
                IntStream.range(0, rounds.size()).boxed().toList(),
                i -> figure.applyAsDouble(rounds.get(i).get(step))
                        / figure.applyAsDouble(singles.get(i).get(step)));
    }

    /** Rounded to three decimals. */
    private static <T> double median(List<T> rounds, ToDoubleFunction<T> figure) {
        return Math.round(1_000 * Measure.median(rounds, figure)) / 1_000.0;
    }

    private interface Copy {
        String[] command(int node, Path to);
    }

    /** The daemons, the copies and the costs of one round. The first node has the tree. */
    private final class Round implements AutoCloseable {
        private final Run folder;
        private final Servers servers;
        private final FileTree tree;
        private final List<BenchNode> nodes = new ArrayList<>();
        private final Map<Step, Cost> costs = new EnumMap<>(Step.class);
        private String added = "";

        Round(Servers servers, FileTree tree) throws IOException {
            this.folder = run.within("r" + ++rings);
            this.servers = servers;
            this.tree = tree;
        }

        void startRing(int count) throws IOException, InterruptedException {
            for (Lab.Host host : hosts.subList(0, count)) {
                NodeConfig config = BenchNode.config(folder, host, servers.registry, Optional.of(certificates))
                        .more("[limits]\nback_off = false") // the nodes share this host's CPUs
                        .quota("32 GiB");
                nodes.add(BenchNode.start(
                        run,
                        nodes.isEmpty()
                                ? config
                                : config.joining(nodes.getFirst().control()),
                        host.enter()));
            }
            for (BenchNode node : nodes) {
                node.awaitMembers(count);
            }
        }

        /** Uses the launcher, for the flags and the cache that a user's command has. */
        String[] command(int node, String... arguments) {
            List<String> command = new ArrayList<>(List.of("./ringpull"));
            command.addAll(List.of(arguments));
            command.addAll(List.of("--socket", nodes.get(node).socket().toString()));
            return hosts.get(node).command(command.toArray(String[]::new));
        }

        void add() throws IOException, InterruptedException {
            added = run.measured(List.of(command(0, "add", "--json", tree.top().toString())));
        }

        /** Returns the tree's digest, when the other nodes know its holder. */
        String awaitAdded() throws IOException, InterruptedException {
            Digest root = Digest.parse(json.readTree(added).path("root").asText());
            for (BenchNode node : nodes.subList(1, nodes.size())) {
                node.awaitHolders(root.hex(), 1);
            }
            return root.toString();
        }

        void time(Step step, Action action) throws IOException, InterruptedException {
            sync();
            double cpuBefore = cpuSeconds();
            double daemonsBefore = daemonsSeconds();
            long start = System.nanoTime();
            action.run();
            sync();
            costs.put(
                    step,
                    new Cost(Measure.secondsSince(start), cpuSeconds() - cpuBefore, daemonsSeconds() - daemonsBefore));
        }

        /** Times one copy to each of the other nodes, all at once. */
        void timeCrowd(Step step, Copy copy) throws IOException, InterruptedException {
            List<Path> copies = new ArrayList<>();
            List<Callable<Double>> commands = new ArrayList<>();
            for (int node = 1; node <= CROWD_NODES; node++) {
                copies.add(folder.file(step + "-" + node));
                String[] command = copy.command(node, copies.getLast());
                commands.add(() -> run.seconds(command));
            }
            try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
                time(step, () -> ColdStart.all(threads, commands));
            }
            for (Path each : copies) {
                tree.checkCopy(run, each);
            }
        }

        private void sync() throws IOException, InterruptedException {
            run.seconds("sync", "-f", run.directory().toString());
        }

        private double cpuSeconds() throws IOException {
            return Measure.cpuSecondsOfChildren()
                    + Measure.cpuSecondsOfChildren(servers.rsync.pid())
                    + daemonsSeconds();
        }

        private double daemonsSeconds() throws IOException {
            double seconds = 0;
            for (BenchNode node : nodes) {
                seconds += node.cpuSeconds();
            }
            return seconds;
        }

        /** The files stay, because deleting them can slow down the next round. */
        @Override
        public void close() {
            nodes.forEach(BenchNode::close);
        }
    }
}
