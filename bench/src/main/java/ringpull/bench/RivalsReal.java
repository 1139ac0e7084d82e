package ringpull.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;

/**
 * kubelet pulls an image of {@link RealLayers} that another node has: through Spegel, through Ringpull's mirror alone, through the
 * guide's installation, and from the registry. No link is limited.
 *
 * <ul>
 *   <li>{@code direct}: only containerd, which pulls from nginx without TLS
 *   <li>{@code spegel}: Spegel
 *   <li>{@code ringpull}: the daemon as a mirror
 *   <li>{@code installed}: the daemon, the unpacker and the helper. The run fails if the unpacker declines a layer
 * </ul>
 *
 * <p>{@code ratio_vs_spegel}, {@code ratio_vs_mirror} and {@code ratio_vs_direct} are the medians of the rounds' ratios
 * of the times. {@code cpu_s} is the CPU time of a system's processes and of both containerds, each with its children,
 * until they are idle again. The registry and the kernel's writeback are not included. For {@code installed}, it also
 * includes {@code later_cpu_s}: the write of the layers into containerd's content store, and their adoption by the
 * daemon. That write follows a pull by up to a minute, so it is measured once, in a pull of its own, and without the
 * idle time before it.
 */
final class RivalsReal {
    private static final int ROUNDS = 3;
    private static final Duration END = Duration.ofMinutes(9);

    /** The later write is counted from at most this long before its first file appears. */
    private static final Duration WRITE_POLL = Duration.ofMillis(250);

    private final Run run;
    private final List<Long> megabytes;
    private final long minBytes;
    private final List<String> rows = new ArrayList<>();
    private int fewestRounds = Integer.MAX_VALUE;
    private boolean isNoisy;

    /** @param egress what the registry sent, in copies of the image */
    private record Sample(double seconds, double cpuSeconds, double egress) {}

    RivalsReal(Run run) throws IOException {
        this.run = run;
        this.megabytes = run.numbers("--megabytes", RealLayers.DEFAULT_MEGABYTES);
        this.minBytes = run.size("--min-size", "128MiB");
        if (run.has("--dragonfly") || run.has("--bytes") || run.has("--rate")) {
            throw new IOException("--case real takes no --dragonfly, --bytes or --rate. Its size is --megabytes");
        }
        if (Collections.min(megabytes) * 1_000_000 * RealLayers.FULL < minBytes) {
            throw new IOException("the unpacker would leave an image of " + Collections.min(megabytes)
                    + " MB to containerd: lower --min-size");
        }
        if (run.number("--rounds", ROUNDS) < 1) {
            throw new IOException("--rounds takes at least 1");
        }
    }

    String measure() throws IOException, InterruptedException {
        boolean tls = run.has("--tls");
        long largest = Collections.max(megabytes) * 1_000_000;
        try (Started started = new Started()) {
            Testbed testbed = new Testbed(run, started, RivalsCase.REAL, 0);
            InstalledContender installed = new InstalledContender(testbed, largest, tls, minBytes, List.of());
            List<Contender> contenders =
                    new ArrayList<>(List.of(installed, RingpullContender.start(testbed, largest, tls)));
            if (!run.has("--no-direct")) {
                contenders.add(new Contender(Contender.DIRECT, testbed));
                Optional<String> spegel = run.argument();
                if (spegel.isPresent()) {
                    contenders.add(
                            new SpegelContender(testbed, Path.of(spegel.get()).toAbsolutePath()));
                }
            }
            for (Contender contender : contenders) {
                contender.awaitReady();
            }
            for (long size : megabytes) {
                measureSize(size, contenders, installed);
            }
        }
        return Bench.format(
                "{\"rows\":[%s],\"min_size\":%d,\"tls\":%b,\"rounds\":%d,\"noisy\":%b}",
                String.join(",", rows), minBytes, tls, fewestRounds, isNoisy);
    }

    private void measureSize(long size, List<Contender> contenders, InstalledContender installed)
            throws IOException, InterruptedException {
        RealLayers layers = new RealLayers(run, size * 1_000_000);
        Path www = installed.testbed.origin.www();
        Map<String, List<Sample>> samples = new LinkedHashMap<>();
        contenders.forEach(contender -> samples.put(contender.name, new ArrayList<>()));
        Rounds rounds = run.rounds(ROUNDS, END);
        while (rounds.next()) {
            ServedImage image = layers.serve(www);
            for (Contender contender : Rivals.inOrder(contenders, rounds)) {
                Sample sample = pull(contender, image, layers.bytes());
                contender.empty(image);
                Bench.print(
                        "%s, %s: %.2f s, %.2f CPU s, %.2f copies from the registry",
                        rounds.warmUp() ? "warm-up" : "round " + rounds.measured(),
                        contender.name,
                        sample.seconds,
                        sample.cpuSeconds,
                        sample.egress);
                if (!rounds.warmUp()) {
                    samples.get(contender.name).add(sample);
                }
            }
        }
        fewestRounds = Math.min(fewestRounds, rounds.measured());
        isNoisy |= rounds.cutShort();
        OptionalDouble later = run.has("--no-later-write")
                ? OptionalDouble.empty()
                : OptionalDouble.of(laterWrite(installed, layers.serve(www), layers.bytes()));
        Bench.print(
                "%d MB of gzip layers, which unpack to %d MB",
                layers.bytes() / 1_000_000, layers.tarBytes() / 1_000_000);
        System.out.println(
                "system     seconds  vs spegel  vs mirror  vs direct  CPU s  of that, later  registry, copies");
        for (Contender contender : contenders) {
            isNoisy |= !(contender instanceof RingpullContender) && varies(samples.get(contender.name));
            report(size, layers, contender.name, samples, contender == installed ? later : OptionalDouble.of(0));
        }
    }

    private static boolean varies(List<Sample> samples) {
        return Measure.spread(samples.stream().map(Sample::seconds).toList()) > Measure.NOISE;
    }

    /** The CPU time is counted until all processes are idle again. */
    private Sample pull(Contender contender, ServedImage image, long bytes) throws IOException, InterruptedException {
        if (!contender.name.equals(Contender.DIRECT)) {
            contender.preload(image);
        }
        contender.testbed.sync();
        contender.awaitIdle();
        long sent = contender.sentByOrigin(image);
        double cpu = contender.allCpuSeconds();
        double seconds = contender.pull(Contender.PULLER, image);
        contender.awaitIdle();
        Sample sample = new Sample(
                seconds, contender.allCpuSeconds() - cpu, (double) (contender.sentByOrigin(image) - sent) / bytes);
        if (contender instanceof InstalledContender installed) {
            installed.checkUnpacked(image);
        }
        return sample;
    }

    /**
     * Returns the CPU time of the write into containerd's content store. It follows a pull by up to a minute, which is too long for
     * each round, so it has a pull of its own. The idle time before the write is not counted.
     */
    private double laterWrite(InstalledContender installed, ServedImage image, long bytes)
            throws IOException, InterruptedException {
        var _ = pull(installed, image, bytes);
        double[] before = new double[1];
        run.await("the write into containerd's content store", () -> {
            before[0] = installed.allCpuSeconds();
            Thread.sleep(WRITE_POLL);
            return installed.hasBegunToWrite(image);
        });
        installed.awaitShared(image);
        installed.awaitIdle();
        double seconds = installed.allCpuSeconds() - before[0];
        installed.empty(image);
        return seconds;
    }

    private void report(
            long size, RealLayers layers, String system, Map<String, List<Sample>> samples, OptionalDouble later) {
        List<Sample> own = samples.get(system);
        Object[] figures = {
            system,
            Measure.median(own, Sample::seconds),
            ratio(own, samples.getOrDefault(SpegelContender.NAME, List.of())),
            ratio(own, samples.get(RingpullContender.NAME)),
            ratio(own, samples.getOrDefault(Contender.DIRECT, List.of())),
            Measure.median(own, Sample::cpuSeconds) + later.orElse(0),
            later.isPresent() ? Bench.format("%.2f", later.getAsDouble()) : "null",
            Measure.median(own, Sample::egress)
        };
        Bench.print("%-10s %7.2f %10s %10s %10s %6.2f %15s %17.2f", figures);
        rows.add(Bench.format(
                        "{\"case\":\"real-%d\",\"bytes\":%d,\"tar_bytes\":%d,", size, layers.bytes(), layers.tarBytes())
                + Bench.format(
                        "\"system\":\"%s\",\"seconds\":%.3f,\"ratio_vs_spegel\":%s,\"ratio_vs_mirror\":%s,"
                                + "\"ratio_vs_direct\":%s,\"cpu_s\":%.2f,\"later_cpu_s\":%s,\"egress\":%.3f}",
                        figures));
    }

    private static String ratio(List<Sample> own, List<Sample> other) {
        return RivalsReport.ratio(own, other, Sample::seconds);
    }
}
