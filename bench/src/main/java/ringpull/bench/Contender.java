package ringpull.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import ringpull.core.blob.ImageName;
import ringpull.demo.Containerd;
import ringpull.demo.SampleImage;

/**
 * One system of {@link Rivals}. It has its own containerd on each node, so that it cannot see the pulls of another system. This class
 * pulls from the registry, and each subclass adds its mirrors.
 */
class Contender {
    /** The name of the system without a mirror. */
    static final String DIRECT = "direct";

    /** The node that pulls when only the first has an image. */
    static final int PULLER = 1;

    final String name;
    final Testbed testbed;
    final List<Containerd> containerds = new ArrayList<>();

    /** The same containerds with their CRI services, if the testbed has kubelet. */
    final List<CriContainerd> runtimes = new ArrayList<>();

    /** The process IDs of the mirrors, in the order of the nodes. */
    final List<Long> mirrorPids = new ArrayList<>();

    /** The process IDs of the services on other hosts. */
    final List<Long> centralPids = new ArrayList<>();

    /** The process IDs of the nodes' services other than the mirrors. */
    final List<Long> servicePids = new ArrayList<>();

    interface Pull {
        void by(Containerd containerd) throws IOException, InterruptedException;
    }

    interface Counter {
        long get() throws IOException;
    }

    Contender(String name, Testbed testbed) throws IOException, InterruptedException {
        this.name = name;
        this.testbed = testbed;
        for (Lab.Host host : testbed.nodes) {
            Path directory = testbed.run.file(name + containerds.size());
            if (testbed.hasKubelet) {
                runtimes.add(new CriContainerd(
                        testbed.run, directory, testbed.enter(host), CriContainerd.Setting.DEFAULTS, testbed.started));
                containerds.add(runtimes.getLast().containerd);
            } else {
                containerds.add(testbed.started.add(Containerd.start(directory, false, testbed.enter(host))));
            }
            containerds.getLast().direct(testbed.registry, testbed.registryUrl);
        }
    }

    /** Waits until the mirrors can share an image. */
    void awaitReady() throws IOException, InterruptedException {}

    /** Pulls an image on the first node, and waits until the other nodes can find it there. */
    void preload(ServedImage image) throws IOException, InterruptedException {
        if (testbed.hasKubelet) {
            double _ = pull(0, image);
        } else {
            containerds.getFirst().pull(image.name());
        }
    }

    /** Pulls on one node as kubelet does, and returns the seconds until the image can run. */
    final double pull(int node, ServedImage image) throws IOException {
        return runtimes.get(node).pull(image.name());
    }

    /** Removes what kubelet has pulled from all nodes, and waits until it is gone. */
    void empty(ServedImage image) throws IOException, InterruptedException {
        for (CriContainerd runtime : runtimes) {
            runtime.empty();
        }
    }

    /** Pulls on the case's nodes at once, and then removes the image from every containerd that has it. */
    final RivalsReport.Sample pull(RivalsCase pulls, ServedImage image, long bytes)
            throws IOException, InterruptedException {
        RivalsReport.Sample sample = measure(
                pulls.holders,
                pulls.pullers,
                bytes,
                containerd -> containerd.pull(image.name()),
                () -> sentByOrigin(image));
        remove(image.name(), pulls.holders + pulls.pullers);
        return sample;
    }

    /** Measures pulls of this many bytes each. The holders are the first nodes, and the pullers follow them. */
    final RivalsReport.Sample measure(int holders, int pullers, long bytes, Pull pull, Counter sentByOrigin)
            throws IOException, InterruptedException {
        List<Lab.Host> holding = testbed.nodes.subList(0, holders);
        List<Callable<Double>> tasks = containerds.subList(holders, holders + pullers).stream()
                .<Callable<Double>>map(containerd -> () -> {
                    long start = System.nanoTime();
                    pull.by(containerd);
                    return Measure.secondsSince(start);
                })
                .toList();
        testbed.sync();
        long held = Lab.sentBy(holding);
        long sent = sentByOrigin.get();
        double cpu = cpuSeconds();
        long[] ticks = Measure.cpuTicks();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            return new RivalsReport.Sample(
                    Collections.max(ColdStart.all(threads, tasks)),
                    (double) (sentByOrigin.get() - sent) / bytes,
                    (double) (Lab.sentBy(holding) - held) / bytes,
                    (cpuSeconds() - cpu) * 1e9 / (bytes * pullers),
                    residentMib(mirrorPids.stream().skip(holders).limit(1).toList()),
                    residentMib(centralPids),
                    Measure.busyShare(ticks, Measure.cpuTicks()));
        }
    }

    /** Removes an image from the containerds of the first nodes. */
    final void remove(ImageName image, int nodes) throws IOException, InterruptedException {
        for (Containerd containerd : containerds.subList(0, nodes)) {
            new PullingClient.OfContainerd(containerd).removeImage(image);
        }
    }

    /** Whether all of the system's processes still run. */
    final boolean isAlive() {
        return pids().stream().allMatch(pid -> ProcessHandle.of(pid).isPresent());
    }

    private List<Long> pids() {
        return Stream.of(mirrorPids, servicePids, centralPids)
                .flatMap(List::stream)
                .toList();
    }

    private List<Long> allPids() {
        return Stream.concat(pids().stream(), containerds.stream().map(Containerd::pid))
                .toList();
    }

    final void awaitIdle() throws IOException, InterruptedException {
        testbed.run.awaitIdle(allPids());
    }

    /** Returns the CPU time so far of the system's processes and of its containerds, with their children that have ended. */
    final double allCpuSeconds() throws IOException {
        double seconds = 0;
        for (long pid : allPids()) {
            seconds += Measure.cpuSeconds(pid) + Measure.cpuSecondsOfChildren(pid);
        }
        return seconds;
    }

    final long sentByOrigin(ServedImage image) throws IOException {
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
