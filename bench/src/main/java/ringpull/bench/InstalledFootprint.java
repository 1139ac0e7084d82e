package ringpull.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.host.helper.HelperClient;
import ringpull.host.helper.HelperRequest;
import ringpull.host.os.Descriptor;
import ringpull.host.unpack.UnpackerClient;

/**
 * Measures the idle memory of the guide's installation, whose JVMs size themselves as on a node with 512 GiB.
 *
 * <p>{@code --case installed} starts the daemon, the helper and the unpacker with {@code -XX:MaxRAM=512g}. kubelet
 * pulls and unpacks images of real layers from another node, and then three tiny ones, so that containerd has about 40
 * blobs. The rows {@code pulled} are read 75 s later, when the last large image is also in containerd's content store.
 * The benchmark then sends the idle daemon's requests without their pauses: for each 15 s, it asks the helper for
 * containerd's blobs, and for each 30 s, it asks the unpacker whether it works and for its leases. The rows {@code
 * polled} are read 35 s after that. The daemon itself does not age by a day; {@code soak} watches its memory. {@code
 * anonymous_mib} is the memory that no file backs. {@code pss_mib} divides each resident page among those of the three
 * processes that map it, as if the host ran no other JVM.
 */
final class InstalledFootprint {
    private static final int GOAL_ANONYMOUS_MIB = 230;
    private static final int PULLS = 3;
    private static final int HOURS = 24;

    /** These stay in containerd, so that the helper has some dozen blobs to list. */
    private static final int SMALL_IMAGES = 3;

    private static final long SMALL_BYTES = 100_000;

    /** An idle daemon asks the helper at this interval, and the unpacker at twice that. */
    private static final Duration POLL_PERIOD = Duration.ofSeconds(15);

    private static final String NAMESPACE = "k8s.io";
    private static final Duration ANSWER_MAX = Duration.ofSeconds(90);
    private static final List<String> PROCESSES = List.of("daemon", "helper", "unpacker");

    private final Run run;
    private final long bytes;
    private final long pulls;
    private final long hours;
    private final List<String> jvmFlags = new ArrayList<>(List.of("-XX:MaxRAM=512g"));
    private final List<String> rows = new ArrayList<>();

    /** @param cores how many processors the JVMs report; 0 for those of this machine */
    InstalledFootprint(Run run, long cores) throws IOException {
        this.run = run;
        this.bytes = run.number("--megabytes", RealLayers.DEFAULT_MEGABYTES) * 1_000_000;
        this.pulls = run.number("--pulls", PULLS);
        this.hours = run.number("--hours", HOURS);
        if (bytes < 5_000_000 || pulls < 1) {
            throw new IOException("--megabytes takes at least 5, and --pulls at least 1");
        }
        if (cores > 0) {
            jvmFlags.add("-XX:ActiveProcessorCount=" + cores);
        }
    }

    /** Returns members of a JSON object. */
    String measure() throws IOException, InterruptedException {
        try (Started started = new Started()) {
            Testbed testbed = new Testbed(run, started, RivalsCase.REAL, 0);
            InstalledContender node = new InstalledContender(testbed, bytes, true, bytes / 2, jvmFlags);
            node.awaitReady();
            pull(node, testbed.origin.www());
            Thread.sleep(Footprint.SETTLE);
            report(node, "pulled", Bench.format("idle after %d unpacked pulls of %d MB", pulls, bytes / 1_000_000));
            poll(node.services);
            Thread.sleep(Footprint.AFTER_START);
            report(node, "polled", Bench.format("idle after the requests of %d hours", hours));
        }
        Bench.print("the goal is at most %d MiB of anonymous memory in total", GOAL_ANONYMOUS_MIB);
        return Bench.format("\"rows\":[%s],\"hours\":%d", String.join(",", rows), hours);
    }

    /** Only the last image stays, because the others have the same snapshots. Returns when containerd has its layers too. */
    private void pull(InstalledContender node, Path www) throws IOException, InterruptedException {
        RealLayers layers = new RealLayers(run, bytes);
        for (int number = 1; number <= pulls; number++) {
            ServedImage image = layers.serve(www);
            node.preload(image);
            double _ = node.pull(Contender.PULLER, image);
            node.checkUnpacked(image);
            if (number < pulls) {
                node.empty(image);
            } else {
                node.awaitShared(image);
            }
        }
        for (int number = 1; number <= SMALL_IMAGES; number++) {
            double _ = node.pull(Contender.PULLER, ServedImage.write(run, www, number, SMALL_BYTES));
        }
    }

    /** Sends what the daemon's {@code ContentSharing} and {@code UnpackLoop} send while it is idle, without the pauses. */
    private void poll(RootServices services) throws IOException {
        for (long i = 0; i < Duration.ofHours(hours).dividedBy(POLL_PERIOD); i++) {
            try (HelperClient helper = HelperClient.connect(services.socket("helper"))) {
                Optional<Descriptor> folder = helper.ask(new HelperRequest.Blobs(), ANSWER_MAX);
                folder.ifPresent(Descriptor::close);
                if (helper.ask(new HelperRequest.Contents(NAMESPACE), ANSWER_MAX)
                        .isEmpty()) {
                    throw new IOException("the helper lists none of containerd's blobs");
                }
            }
            if (i % 2 == 0) {
                try (UnpackerClient unpacker = UnpackerClient.connect(services.socket("unpacker"))) {
                    var _ = unpacker.leases(NAMESPACE);
                    if (unpacker.probe().isPresent()) {
                        throw new IOException("the unpacker does not work: " + unpacker.probe());
                    }
                }
            }
        }
    }

    private void report(InstalledContender node, String moment, String title) throws IOException, InterruptedException {
        List<Long> pids = List.of(node.puller().pid(), node.helperPid, node.unpackerPid);
        List<Double> pss = ProportionalMemory.mib(run, pids);
        Bench.print("%-48s anonymous MiB  PSS MiB", title);
        double anonymousSum = 0;
        double pssSum = 0;
        for (int i = 0; i < pids.size(); i++) {
            double anonymous = Measure.mib(pids.get(i), "RssAnon");
            row(moment, PROCESSES.get(i), anonymous, pss.get(i));
            anonymousSum += anonymous;
            pssSum += pss.get(i);
        }
        row(moment, "total", anonymousSum, pssSum);
    }

    private void row(String moment, String process, double anonymous, double pss) {
        Bench.print("  %-46s %13.0f %8.0f", process, anonymous, pss);
        rows.add(Bench.format(
                "{\"case\":\"%s\",\"name\":\"%s\",\"anonymous_mib\":%.0f,\"pss_mib\":%.0f}",
                moment, process, anonymous, pss));
    }
}
