package ringpull.e2e.comparison;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Maps;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import ringpull.core.blob.Digest;
import ringpull.demo.Programs;
import ringpull.e2e.Cluster;
import ringpull.e2e.comparison.OriginFaults.Effect;
import ringpull.host.os.TestMount;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;

/** What goes wrong. Each runs the loads of a trial, and asserts that they have met it. A sleep here is the length of a fault. */
enum Disturbance {
    PAUSE,
    LONG_PAUSE,
    RESET,
    STATUS_429,
    STATUS_503,
    EXPIRED_REDIRECT,
    STARVED_CPU,
    SLOW_VERIFICATION,
    FULL_STORE,
    HOLDER_DIES,
    HOLDER_FREEZES,
    RESTART,
    CRASH;

    /** Below the 10 s after which huggingface_hub times out. */
    private static final Duration SHORT = Duration.ofSeconds(7);

    /** Above the daemon's timeouts for its response headers and for an origin's next byte. */
    private static final Duration LONG = Duration.ofSeconds(25);

    /** A daemon retries for 30 s after a client's request. On busy cores, seconds pass before its own request begins the pause. */
    private static final Duration LONG_AT_START = Duration.ofSeconds(20);

    /** Most loaders get no byte before the file is verified, so the middle is that of the download from the source. */
    enum Moment {
        BEFORE,
        MID_FILE
    }

    /** Otherwise, the direct run is an undisturbed one. Only a daemon has redirects from before a load. */
    boolean affectsDirectRun(Moment moment) {
        return switch (this) {
            case PAUSE, LONG_PAUSE, RESET, STATUS_429, STATUS_503 -> true;
            case EXPIRED_REDIRECT -> moment == Moment.MID_FILE;
            default -> false;
        };
    }

    void run(Trial trial, Moment moment) throws Exception {
        boolean isBefore = moment == Moment.BEFORE;
        switch (this) {
            case PAUSE -> atOrigin(trial, isBefore, Effect.PAUSED, load -> load.origin.pause(SHORT));
            case LONG_PAUSE ->
                atOrigin(trial, isBefore, Effect.PAUSED, load -> load.origin.pause(isBefore ? LONG_AT_START : LONG));
            case RESET -> atOrigin(trial, isBefore, Effect.CUT, load -> load.origin.cut());
            case STATUS_429 -> atOrigin(trial, isBefore, Effect.REFUSED, load -> load.origin.refuse(429, SHORT));
            case STATUS_503 -> atOrigin(trial, isBefore, Effect.REFUSED, load -> load.origin.refuse(503, SHORT));
            case EXPIRED_REDIRECT -> atOrigin(trial, isBefore, Effect.EXPIRED, load -> load.model.hub.expireUrls());
            case STARVED_CPU -> starve(trial, isBefore);
            case SLOW_VERIFICATION -> delayVerification(trial, isBefore);
            case FULL_STORE -> {
                if (isBefore) {
                    fillQuota(trial);
                } else {
                    fillDisk(trial);
                }
            }
            case HOLDER_DIES -> loseHolder(trial, isBefore, "KILL");
            case HOLDER_FREEZES -> loseHolder(trial, isBefore, "STOP");
            case RESTART, CRASH -> restart(trial, isBefore);
        }
    }

    private void atOrigin(Trial trial, boolean isBefore, Effect effect, Consumer<Load> fault) throws Exception {
        trial.startRing();
        if (!isBefore) {
            trial.loadToMidFile();
        }
        for (Load load : trial.loads) {
            if (isBefore) {
                startInto(trial, load, () -> fault.accept(load));
            } else if (effect == Effect.PAUSED || effect == Effect.CUT) {
                fault.accept(load);
            } else if (this == EXPIRED_REDIRECT && mustMeetExpiry(load)) {
                load.origin.atNextStorageRequest(() -> fault.accept(load)); // even if the daemon has a new redirect
                load.origin.cut();
            } else {
                load.origin.atNextRequest(() -> fault.accept(load));
                load.origin.cut(); // only a new request can be refused
            }
        }
        trial.finishLoads();
        for (Load load : trial.loads) {
            // A client may give up at the cut, and any may ask for a new redirect at once.
            boolean cutSuffices = load.outcome().exit() != 0 || (this == EXPIRED_REDIRECT && !mustMeetExpiry(load));
            assertThat(load.origin.effects())
                    .as("%s: %s", load.model.name, load.outcome())
                    .containsAnyOf(effect, cutSuffices ? Effect.CUT : effect);
        }
    }

    private static boolean mustMeetExpiry(Load load) {
        return !load.isDirect && load.client != Client.CONTAINERD;
    }

    private void startInto(Trial trial, Load load, Runnable fault) throws InterruptedException {
        if (this == EXPIRED_REDIRECT) {
            load.origin.atNextStorageRequest(fault);
        } else {
            load.origin.atNextRequest(fault);
        }
        trial.start(load);
        if (this == STATUS_429 && !load.isDirect) {
            // A daemon applies a rate limit to all models, so concurrent loads would meet each other's too.
            Await.until("the rate limit ends", Cluster.CEILING, () -> load.hasEnded() && !load.origin.isRefusing());
        }
    }

    /** Stops the daemon for four fifths of the time, like a CPU quota. Competing processes would starve other tests too. */
    private static void starve(Trial trial, boolean isBefore) throws Exception {
        trial.startRing();
        if (!isBefore) {
            trial.loadToMidFile();
        }
        Cluster.signal(trial.own(), "STOP");
        if (isBefore) {
            trial.startLoads();
        }
        assertThat(trial.loads).noneMatch(Load::hasEnded);
        trial.fullSpeed();
        for (int second = 0; second < LONG.toSeconds() && !trial.loads.stream().allMatch(Load::hasEnded); second++) {
            Thread.sleep(800);
            Cluster.signal(trial.own(), "CONT");
            Thread.sleep(200);
            Cluster.signal(trial.own(), "STOP");
        }
        Cluster.signal(trial.own(), "CONT");
    }

    private static void delayVerification(Trial trial, boolean isBefore) throws Exception {
        List<Digest> files =
                trial.loads.stream().map(load -> load.model.largeFile).toList();
        try (DelayedVerification verification = new DelayedVerification(files)) {
            trial.startRing("", "1 GiB", List.of(verification.jvmFlag()));
            if (isBefore) {
                trial.requestFiles(trial.own());
                Await.until(
                        "all files are being verified",
                        () -> verification.waiting().containsAll(files));
            }
            trial.startLoads();
            Await.until(
                    "all files are being verified",
                    Cluster.CEILING,
                    () -> verification.waiting().containsAll(files));
            Thread.sleep(Duration.ofSeconds(45)); // the status line of a waiting response lasts for 40 s
            for (Load load : trial.loads) {
                if (load.hasEnded() && load.client != Client.CONTAINERD) {
                    assertThat(load.outcome().exit())
                            .as(load.model.name + " has an unverified file")
                            .isNotZero();
                }
            }
        }
    }

    private static void fillQuota(Trial trial) throws Exception {
        trial.startRing("", "64 MiB", List.of());
        trial.hub.with("pinned", new byte[56 << 20]);
        Cluster.ringpull(trial.own(), "pin", "hf://" + ModelHub.MODEL);
        trial.startLoads();
        trial.finishLoads();
        for (Load load : trial.loads) {
            assertThat(trial.ownState().resolve("blobs/sha256"))
                    .isNotEmptyDirectory()
                    .isDirectoryNotContaining(file -> file.endsWith(load.model.largeFile.hex()));
        }
    }

    /** A running download has its share of the quota, so only other files can take its space. */
    private static void fillDisk(Trial trial) throws Exception {
        Path disk = Files.createDirectories(trial.ownState());
        TestMount mount = TestMount.tmpfs(disk, "size=400m");
        trial.atEnd(mount::close);
        trial.startRing();
        trial.loadToMidFile();
        Programs.Outcome filling = Programs.run(
                trial.folder.resolve("dd.log"),
                Cluster.CEILING,
                List.of("env", "LC_ALL=C", "dd", "if=/dev/zero", "bs=1M", "count=400", "of=" + disk.resolve("filler")));
        assertThat(filling.output()).contains("No space left");
    }

    private static void loseHolder(Trial trial, boolean isBefore, String signal) throws Exception {
        trial.startRing("[limits]\nupload = '1 MiB'", "1 GiB", List.of());
        trial.requestFiles(trial.other());
        for (Load load : trial.loads) {
            Cluster.awaitHolder(trial.own(), trial.other().name(), load.model.largeFile);
            load.origin.slowAfter(0); // or else the node would prefer it to the holder
        }
        if (!isBefore) {
            trial.startLoads();
            awaitReadsFromHolder(trial);
        }
        Cluster.signal(trial.other(), signal);
        Map<Load, Long> sent = Maps.toMap(trial.loads, load -> load.origin.sentBytes());
        if (isBefore) {
            trial.startLoads();
        }
        trial.finishLoads();
        for (Load load : trial.loads) {
            if (load.outcome().exit() == 0) {
                assertThat(load.origin.sentBytes())
                        .as("the origin has replaced the holder of " + load.model.name)
                        .isGreaterThan(sent.get(load));
            }
        }
    }

    /**
     * Waits until all downloads run, but not until one could be complete. The small files of a client that starts late queue behind the
     * others' reads from the slow holder, so that client meets the fault before its large file.
     */
    private static void awaitReadsFromHolder(Trial trial) throws IOException, InterruptedException {
        Path partial = trial.ownState().resolve("partial");
        Await.until("the holder sends", Cluster.CEILING, () -> {
            boolean allRun =
                    trial.loads.stream().allMatch(load -> Files.exists(partial.resolve(load.model.largeFile.hex())));
            return Cluster.fromPeers(trial.own()) > (allRun ? 2 << 20 : 8 << 20);
        });
    }

    /** Nothing holds the port between the two daemons here: packaging/test covers loads that begin in that gap. */
    private void restart(Trial trial, boolean isBefore) throws Exception {
        trial.startRing();
        if (!isBefore) {
            trial.loadToMidFile();
        }
        Cluster.signal(trial.own(), this == CRASH ? "KILL" : "TERM");
        if (!isBefore && this == RESTART) {
            Thread.sleep(Duration.ofSeconds(12)); // downloads without a loader get 10 s
            trial.fullSpeed();
        }
        Await.until("the daemon exits", Cluster.CEILING, () -> !trial.own().isAlive());
        trial.launch(trial.own().config(), List.of());
        if (isBefore) {
            trial.startLoads();
        }
    }
}
