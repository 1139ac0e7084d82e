package ringpull.bench;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import ringpull.demo.Containerd;
import ringpull.demo.SampleImage;

/**
 * One system of {@link Rivals}. It has its own containerd on each node, so that it cannot see the pulls of another system. This class
 * pulls from the registry, and each subclass adds its mirrors.
 */
class Contender {
    final String name;
    final Testbed testbed;
    final List<Containerd> containerds = new ArrayList<>();

    /** The process IDs of the mirrors, in the order of the nodes. */
    final List<Long> mirrorPids = new ArrayList<>();

    /** The process IDs of the services on other hosts. */
    final List<Long> centralPids = new ArrayList<>();

    Contender(String name, Testbed testbed) throws IOException, InterruptedException {
        this.name = name;
        this.testbed = testbed;
        for (Lab.Host host : testbed.nodes) {
            Containerd containerd = testbed.started.add(
                    Containerd.start(testbed.run.file(name + containerds.size()), false, host.enter()));
            containerd.direct(BenchNode.REGISTRY, testbed.origin.url());
            containerds.add(containerd);
        }
    }

    /** Waits until the mirrors can share an image. */
    void awaitReady() throws IOException, InterruptedException {}

    /** Pulls an image on the first node, and waits until the other nodes can find it there. */
    void preload(ServedImage image) throws IOException, InterruptedException {
        containerds.getFirst().pull(image.name());
    }

    /** Pulls on the case's nodes at once, and then removes the image from every containerd that has it. */
    final RivalsReport.Sample pull(RivalsCase pulls, ServedImage image, long bytes)
            throws IOException, InterruptedException {
        List<Lab.Host> holders = testbed.nodes.subList(0, pulls.holders);
        List<Callable<Double>> tasks = pulls.pulling(containerds).stream()
                .<Callable<Double>>map(containerd -> () -> {
                    long start = System.nanoTime();
                    containerd.pull(image.name());
                    return Measure.secondsSince(start);
                })
                .toList();
        testbed.sync();
        long held = Lab.sentBy(holders);
        long sent = sentByOrigin(image);
        double cpu = cpuSeconds();
        long[] ticks = Measure.cpuTicks();
        RivalsReport.Sample sample;
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            sample = new RivalsReport.Sample(
                    Collections.max(ColdStart.all(threads, tasks)),
                    (double) (sentByOrigin(image) - sent) / bytes,
                    (double) (Lab.sentBy(holders) - held) / bytes,
                    (cpuSeconds() - cpu) * 1e9 / (bytes * pulls.pullers),
                    residentMib(mirrorPids.stream().skip(pulls.holders).limit(1).toList()),
                    residentMib(centralPids),
                    Measure.busyShare(ticks, Measure.cpuTicks()));
        }
        for (Containerd containerd : containerds.subList(0, pulls.holders + pulls.pullers)) {
            new PullingClient.OfContainerd(containerd).removeImage(image.name());
        }
        return sample;
    }

    /** Whether all of the system's processes still run. */
    final boolean isAlive() {
        return pids().stream().allMatch(pid -> ProcessHandle.of(pid).isPresent());
    }

    private List<Long> pids() {
        return Stream.concat(mirrorPids.stream(), centralPids.stream()).toList();
    }

    private long sentByOrigin(ServedImage image) throws IOException {
        long sent = 0;
        for (SampleImage.Blob layer : image.layers()) {
            sent += testbed.origin.sent(layer.digest().hex()).bytes();
        }
        return sent;
    }

    private double cpuSeconds() throws IOException {
        double seconds = 0;
        for (long pid : pids()) {
            seconds += Measure.cpuSeconds(pid);
        }
        return seconds;
    }

    private static double residentMib(List<Long> pids) throws IOException {
        double mib = 0;
        for (long pid : pids) {
            mib += Measure.mib(pid, "VmRSS");
        }
        return mib;
    }
}
