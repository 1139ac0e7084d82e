package ringpull.bench;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import ringpull.api.client.ControlClient;
import ringpull.api.client.PullStream;
import ringpull.core.pki.RingSecret;
import ringpull.demo.NodeConfig;
import ringpull.v1.FetchRequest;
import ringpull.v1.ResolveRequest;
import ringpull.v1.RolloutEvent;
import ringpull.v1.RolloutRequest;

/**
 * {@code pull --everywhere} on one node, and a {@code pull} on all nodes at once. This process makes the commands' calls.
 *
 * <p>The benchmark's own process makes the calls of the commands, so the baseline does not pay for starting a JVM on
 * each node. The rollout also syncs the blobs, which the baseline does not. The ring has a secret, each pull has a new
 * image, and {@code ratio} is the median of the rounds' ratios.
 */
final class RolloutBench {
    private static final Duration TIME_MAX = Duration.ofSeconds(270);

    private final Run run;
    private final List<BenchNode> ring = new ArrayList<>();
    private int images;

    /** @param egress the copies that the registry has sent */
    private record Result(double seconds, double egress) {}

    private record Round(Result rollout, Result local) {}

    private interface Pull {
        void of(String image) throws IOException, InterruptedException;
    }

    RolloutBench(Run run) {
        this.run = run;
    }

    String measure() throws IOException, InterruptedException {
        List<Round> measured = new ArrayList<>();
        try (Started started = new Started()) {
            Lab lab = Lab.open(run);
            Lab.Host host = shapedHost(lab);
            CountedOrigin origin = started.add(CountedOrigin.start(run, host));
            startRing(lab, origin, started);
            Rounds rounds = run.rounds(Rounds.DEFAULT, TIME_MAX);
            while (rounds.next()) {
                boolean isRolloutFirst = rounds.turn() == 0;
                Result first = time(origin, host, isRolloutFirst ? this::rollOut : this::pullOnAll);
                Result second = time(origin, host, isRolloutFirst ? this::pullOnAll : this::rollOut);
                Round round = isRolloutFirst ? new Round(first, second) : new Round(second, first);
                Bench.print("rollout %.2f s, local pulls %.2f s", round.rollout.seconds, round.local.seconds);
                if (!rounds.warmUp()) {
                    measured.add(round);
                }
            }
        }
        return Bench.format(
                "{\"nodes\":%d,\"rounds\":%d,\"seconds\":%.2f,\"local_pulls_s\":%.2f,\"ratio\":%.2f,\"egress\":%.2f,\"local_egress\":%.2f}",
                ring.size(),
                measured.size(),
                Measure.median(measured, round -> round.rollout.seconds),
                Measure.median(measured, round -> round.local.seconds),
                Measure.median(measured, round -> round.rollout.seconds / round.local.seconds),
                Measure.median(measured, round -> round.rollout.egress),
                Measure.median(measured, round -> round.local.egress));
    }

    private Lab.Host shapedHost(Lab lab) throws IOException, InterruptedException {
        Lab.Host host = lab.host();
        lab.shape(host, run.mbit("--rate", "80mbit"));
        return host;
    }

    private void startRing(Lab lab, CountedOrigin origin, Started started) throws IOException, InterruptedException {
        RingSecret.create().write(run.file("secret"));
        while (ring.size() < run.number("--nodes", 8)) {
            Lab.Host host = shapedHost(lab);
            NodeConfig config = BenchNode.config(run, host, origin, Optional.empty())
                    .quota("8 GiB")
                    .peer("address = '" + host.address() + "'", "secret_file = '" + run.file("secret") + "'")
                    .more("[limits]\nback_off = false"); // the nodes share this host's CPUs
            ring.add(started.add(BenchNode.start(
                    run,
                    ring.isEmpty() ? config : config.joining(ring.getFirst().control()),
                    host.enter())));
        }
        for (BenchNode node : ring) {
            node.awaitMembers(ring.size());
        }
    }

    private Result time(CountedOrigin origin, Lab.Host host, Pull pull) throws IOException, InterruptedException {
        CrowdImage image = CrowdImage.write(
                origin.www(),
                images++,
                CrowdImage.layerSizes(run.text("--shape", "image"), run.size("--size", "64MiB"), 1));
        long sentBefore = Lab.sentBy(List.of(host));
        long start = System.nanoTime();
        pull.of(BenchNode.REGISTRY + "/bench/blob:" + image.tag());
        return new Result(
                Measure.secondsSince(start), (double) (Lab.sentBy(List.of(host)) - sentBefore) / image.bytes());
    }

    private void rollOut(String image) throws IOException {
        RolloutRequest request = RolloutRequest.newBuilder()
                .addNames(RolloutRequest.Name.newBuilder().setName(image))
                .build();
        try (ControlClient client = ControlClient.open(ring.getFirst().socket())) {
            RolloutEvent end = client.rollOut(request, _ -> {});
            if (end.getDone() != ring.size()) {
                throw new IOException("the rollout has failed: " + end.getMissedList());
            }
        }
    }

    private void pullOnAll(String image) throws IOException, InterruptedException {
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            var _ = ColdStart.all(
                    threads,
                    ring.stream()
                            .<Callable<Double>>map(node -> () -> pull(node, image))
                            .toList());
        }
    }

    private static double pull(BenchNode node, String image) throws IOException {
        long start = System.nanoTime();
        try (ControlClient client = ControlClient.open(node.socket())) {
            String id = client.resolve(
                            ResolveRequest.newBuilder().setName(image).build(), _ -> {})
                    .getId();
            try (PullStream call =
                    client.fetch(FetchRequest.newBuilder().setId(id).build(), _ -> {})) {
                call.checkArrived();
            }
        }
        return Measure.secondsSince(start);
    }
}
