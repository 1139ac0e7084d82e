package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.guest.Scenarios;

/** Daemons that read each other's blobs as disks, with a real kernel between: run in a guest. */
public final class NvmeofScenarios {
    static final String PULL = "daemons pull over NVMe-oF alone";

    private static final int SIZE = (24 << 20) + 17;
    /** More runs than are asked for at a time: some are left to ask for when the first one is here. */
    private static final int MANY_RUNS = (64 << 20) + 17;

    private final Path directory;
    private final BlobRing ring;
    private final Path helperSocket;
    private Process helper;
    private long seeds;

    private NvmeofScenarios(Path directory, BlobRing ring) throws Exception {
        this.directory = directory;
        this.ring = ring;
        helperSocket = directory.resolve("h.sock");
        helper = startHelper();
    }

    public static void main(String[] arguments) throws Exception {
        Path directory = Files.createTempDirectory("r");
        try (BlobRing ring = new BlobRing(directory)) { // its server would keep this JVM alive after a failure
            new NvmeofScenarios(directory, ring).runAll();
        }
    }

    private void runAll() throws Exception {
        try (NodeProcess disk = NodeProcess.start(node("a", xfs().resolve("a"), 4420));
                NodeProcess memory = NodeProcess.start(
                        node("b", directory.resolve("b"), 4421).joining(disk.control()))) {
            new Scenarios()
                    .add(PULL, () -> pull(disk, memory))
                    .add(
                            "what a hostile host wrote is found by the proof, and TCP goes on",
                            () -> hostileWriter(disk, memory))
                    .add("where the target goes mid-blob, TCP goes on", () -> targetGoes(memory, disk))
                    .add("a killed holder's exports go", () -> holderKilled(disk, memory))
                    .run();
        } finally {
            helper.destroy();
        }
    }

    /** Where files can share blocks: what is shown of it could be written. */
    private Path xfs() throws IOException, InterruptedException {
        Path image = directory.resolve("xfs.img");
        Path mount = Files.createDirectory(directory.resolve("xfs"));
        run("truncate", "-s", "512M", image.toString());
        run("mkfs.xfs", "-q", image.toString());
        run("mount", "-o", "loop", image.toString(), mount.toString());
        return mount;
    }

    private static void run(String... command) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
    }

    private Process startHelper() throws IOException {
        Process process = new ProcessBuilder(
                        NodeProcess.command(List.of("helper", "--socket", helperSocket.toString(), "--user", "root")))
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        assertThat(process.inputReader().readLine()).startsWith("ready: ");
        return process;
    }

    /** One that reads slowly, so that a blob is half there for seconds, also for those in which its holder is not ready. */
    private NodeConfig node(String name, Path where, int port) throws IOException {
        return ring.config(name, where)
                .peer("address = \"127.0.0.1\"", "data = \"plain\"")
                .more("[limits]\ndownload = \"8 MiB\"\n[handoff]\nheader_wait = \"30 s\"\n[nvmeof]\nenabled = true\n"
                        + "memory = \"512 MiB\"\nport = " + port + "\n[helper]\nsocket = \"" + helperSocket + "\"");
    }

    /** A blob that the holder has, and nobody else. */
    private byte[] held(NodeProcess holder, NodeProcess reader, int size) throws Exception {
        byte[] blob = ring.blob(seeds++, size);
        // A slow machine's registry may not answer in the daemon's time; that is not what is tried here.
        Cluster.await(
                "the blob at its holder", () -> ring.get(holder, blob, true).statusCode() == 200);
        Cluster.awaitHolder(reader, holder.name(), Digest.of(blob));
        ring.registry.clear();
        return blob;
    }

    private void pull(NodeProcess holder, NodeProcess reader) throws Exception {
        Cluster.await("a blob that comes over NVMe-oF alone, and is shown", () -> comesAlone(holder, reader));
    }

    /** Where a busy machine's kernel does not answer in time, TCP takes over: that is right, and not what is tried here. */
    private boolean comesAlone(NodeProcess holder, NodeProcess reader) throws Exception {
        byte[] blob = held(holder, reader, SIZE);
        double before = brought(reader, "nvmeof");
        double served = holder.metric("ringpull_served_bytes_total", Map.of());

        assertThat(pull(reader, blob)).as(log(reader)).isEqualTo(blob);

        return holder.metric("ringpull_nvmeof_shown", Map.of()) > 0
                && brought(reader, "nvmeof") - before == SIZE
                && holder.metric("ringpull_served_bytes_total", Map.of()) == served;
    }

    /** Something done to what is read, while the reader stands still. */
    private interface Mishap {
        void happens() throws Exception;
    }

    /**
     * Lets something happen when the reader has a part of a blob.
     *
     * @return the blob, which the reader's client got all the same
     */
    private byte[] pullThrough(NodeProcess holder, NodeProcess reader, Mishap mishap) throws Exception {
        double before = brought(reader, "tcp");
        double some = brought(reader, "nvmeof");
        byte[] blob = held(holder, reader, MANY_RUNS);
        CompletableFuture<byte[]> pulling = ring.pulling(reader, blob);
        Cluster.await("a run over NVMe-oF", () -> brought(reader, "nvmeof") > some);
        signal(reader, "STOP");
        mishap.happens();
        signal(reader, "CONT");

        assertThat(pulling.get(Cluster.CEILING.toSeconds(), TimeUnit.SECONDS))
                .as(log(reader))
                .isEqualTo(blob);
        assertThat(brought(reader, "tcp")).as(log(reader)).isGreaterThan(before);
        return blob;
    }

    private void targetGoes(NodeProcess holder, NodeProcess reader) throws Exception {
        pullThrough(holder, reader, () -> {
            helper.destroy();
            helper.waitFor();
        });
        helper = startHelper();
    }

    private void hostileWriter(NodeProcess holder, NodeProcess reader) throws Exception {
        double faults = reader.metric("ringpull_faults_total", Map.of());

        byte[] blob = pullThrough(holder, reader, () -> {
            for (Path disk : disks()) {
                overwrite(disk);
            }
        });

        assertThat(reader.metric("ringpull_faults_total", Map.of()))
                .as(log(reader))
                .isGreaterThan(faults);
        assertThat(reader.metric("ringpull_quarantines_total", Map.of()))
                .as("the holder is not to blame")
                .isZero();
        assertThat(pull(holder, blob)).as("what the holder stores").isEqualTo(blob);
        assertThat(pull(reader, blob)).as("what the reader stores").isEqualTo(blob);
    }

    private void holderKilled(NodeProcess holder, NodeProcess reader) throws Exception {
        reader.stop(); // it reads from nobody by NVMe-oF who failed a moment ago
        try (NodeProcess fresh = NodeProcess.start(reader.config())) {
            byte[] blob = held(holder, fresh, SIZE);
            assertThat(pull(fresh, blob)).as(log(fresh)).isEqualTo(blob);
            assertThat(holder.metric("ringpull_nvmeof_shown", Map.of())).isOne();

            holder.kill();

            Cluster.await("a killed holder's exports to go", () -> subsystems() == 0);
        }
    }

    /** Disks of other nodes that this kernel has. */
    private static List<Path> disks() throws IOException {
        try (Stream<Path> all = Files.list(Path.of("/sys/class/block"))) {
            return all.map(path -> String.valueOf(path.getFileName()))
                    .filter(name -> name.matches("nvme\\d+n\\d+"))
                    .map(name -> Path.of("/dev", name))
                    .toList();
        }
    }

    /** All of it, past the page cache. */
    private static void overwrite(Path disk) throws IOException, InterruptedException {
        run(
                "dd",
                "if=/dev/urandom",
                "of=" + disk,
                "bs=1M",
                "count=" + (MANY_RUNS >> 20),
                "oflag=direct",
                "conv=notrunc");
    }

    private static void signal(NodeProcess node, String signal) throws IOException, InterruptedException {
        new ProcessBuilder("kill", "-" + signal, Long.toString(node.pid()))
                .start()
                .waitFor();
    }

    private static long subsystems() throws IOException {
        try (Stream<Path> all = Files.list(Path.of("/sys/kernel/config/nvmet/subsystems"))) {
            return all.count();
        }
    }

    private byte[] pull(NodeProcess node, byte[] blob) throws Exception {
        HttpResponse<byte[]> answer = ring.get(node, blob, true);
        assertThat(answer.statusCode()).as(log(node)).isEqualTo(200);
        return answer.body();
    }

    private static String log(NodeProcess node) throws IOException, InterruptedException {
        StringBuilder brought = new StringBuilder();
        for (String transport : List.of("nvmeof", "tcp")) {
            brought.append(transport)
                    .append(": ")
                    .append(brought(node, transport))
                    .append('\n');
        }
        for (String source : List.of("peer", "origin")) {
            brought.append(source)
                    .append(": ")
                    .append(node.metric("ringpull_received_bytes_total", Map.of("source", source)))
                    .append('\n');
        }
        return Files.readString(node.log()) + brought;
    }

    private static double brought(NodeProcess node, String transport) throws IOException, InterruptedException {
        return node.metric("ringpull_transport_received_bytes_total", Map.of("transport", transport));
    }
}
