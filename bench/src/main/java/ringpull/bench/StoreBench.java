package ringpull.bench;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.inprocess.LocalRing;
import ringpull.store.rocksdb.FilledStore;

/**
 * Compares a daemon whose store is full of many blobs with one that has 1,000: its start, the CPU time of a new blob, and its memory.
 *
 * <p>The store is at its quota, so each new blob evicts another. Its blobs are hard links to 200 files, and are in the
 * page cache. After a reboot, the start also has to read one inode per blob from the disk. The CPU time covers 1,000
 * blobs of 16 KiB through the mirror, directly after the start. The memory is the peak, including one {@code ls}.
 */
final class StoreBench {
    private static final int SMALL_BLOBS = 1_000;
    private static final int BLOB_KIB = 16;

    private final Run run;

    private record Result(double readySeconds, double cpuSeconds, double peakMib) {}

    StoreBench(Run run) {
        this.run = run;
    }

    String measure() throws IOException, InterruptedException {
        int blobs = (int) run.number("--blobs", 1_000_000);
        Result small = measure("small", SMALL_BLOBS);
        Result large = measure("large", blobs);
        return Bench.format(
                "{\"blobs\":%d,\"ready_s\":%.2f,\"ready_small_s\":%.2f,\"new_blob_cpu_ratio\":%.2f,\"rss_mib\":%.0f}",
                blobs, large.readySeconds, small.readySeconds, large.cpuSeconds / small.cpuSeconds, large.peakMib);
    }

    private Result measure(String name, int blobs) throws IOException, InterruptedException {
        List<Result> results = new ArrayList<>();
        try (LocalRing origin = LocalRing.plain(run.directory());
                HttpClient client = HttpClient.newBuilder()
                        .version(HttpClient.Version.HTTP_1_1)
                        .build()) {
            NodeConfig config = origin.config(name).quota((long) blobs * BLOB_KIB + " KiB");
            FilledStore.fill(
                    config.directory().resolve("state"),
                    blobs,
                    BLOB_KIB << 10,
                    Instant.now().minus(Duration.ofDays(1)));
            run.seconds("sync", "-f", run.directory().toString());
            for (long round = run.number("--rounds", 3); round > 0; round--) {
                long start = System.nanoTime();
                try (NodeProcess node = NodeProcess.start(config)) {
                    double readySeconds = Measure.secondsSince(start);
                    double cpuBefore = Measure.cpuSeconds(node.pid());
                    for (long i = run.number("--new", 1_000); i > 0; i--) {
                        URI blob = node.mirror()
                                .resolve(origin.blob(BLOB_KIB << 10).path(LocalRing.REPOSITORY) + "?ns="
                                        + LocalRing.REGISTRY);
                        if (client.send(HttpRequest.newBuilder(blob).build(), HttpResponse.BodyHandlers.discarding())
                                        .statusCode()
                                != 200) {
                            throw new IOException("the mirror has refused a blob: " + Files.readString(node.log()));
                        }
                    }
                    double cpuSeconds = Measure.cpuSeconds(node.pid()) - cpuBefore;
                    double listSeconds = run.seconds(
                            "./ringpull", "ls", "--socket", node.socket().toString());
                    results.add(new Result(readySeconds, cpuSeconds, Measure.mib(node.pid(), "VmHWM")));
                    Bench.print(
                            "%d blobs: ready after %.2f s, %.2f CPU s for the new blobs, ls in %.2f s, at most %.0f"
                                    + " MiB",
                            blobs, readySeconds, cpuSeconds, listSeconds, results.getLast().peakMib);
                    node.stop();
                }
            }
        }
        return new Result(
                Measure.median(results, Result::readySeconds),
                Measure.median(results, Result::cpuSeconds),
                Measure.median(results, Result::peakMib));
    }
}
