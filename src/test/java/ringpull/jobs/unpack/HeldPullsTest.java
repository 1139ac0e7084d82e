package ringpull.jobs.unpack;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.jobs.unpack.ScriptedUnpacker.ACCEPTED;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.limits.Background;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.TestClock;
import ringpull.core.limits.Wait;
import ringpull.demo.SampleImage;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.fetch.PlainBlobs;
import ringpull.jobs.unpack.HeldPulls.Hold;
import ringpull.transport.Await;

/** How long responses are held, and what outlasts one that is cut. Each image waits for another pull until a test ends that. */
class HeldPullsTest {
    private static final Repository REPOSITORY = new Repository("registry.test", "team/app");
    private static final String CONTAINERD_1 = "containerd/v1.7.27";
    private static final String CONTAINERD_2 = "containerd/v2.3.7";
    private static final String WAIT = "ok wait";

    /** Longer than the other tests advance the clock. */
    private static final Duration STALL = Duration.ofDays(1);

    private final AtomicLong nanos = new AtomicLong();
    private final List<Pull> started = new ArrayList<>();
    private final AtomicInteger runs = new AtomicInteger();
    private final AtomicInteger claims = new AtomicInteger();
    private volatile Optional<String> claimAnswer = Optional.of(WAIT);

    @SuppressWarnings("NullAway.Init") // each test calls start
    private ScriptedUnpacker unpacker;

    @SuppressWarnings("NullAway.Init")
    private HeldPulls holds;

    @TempDir
    Path directory;

    /** @param cutKept how long a hold that was cut is kept for its client, in real time */
    private void start(Duration cutKept) throws IOException {
        unpacker = new ScriptedUnpacker(
                directory,
                TestClock.showing(nanos)
                        .with(Wait.UNPACK_READ, Duration.ofMinutes(1))
                        .with(Wait.UNPACK_HELD_STALL, STALL)
                        .with(Wait.UNPACK_STALL, cutKept),
                this::answer);
        holds = unpacker.unpacking.pulls(new MissingContent(unpacker.unpacking, Background.ALWAYS));
    }

    private void start() throws IOException {
        start(Duration.ofHours(1));
    }

    @AfterEach
    void stop() {
        started.forEach(pull -> pull.hold.ifPresent(Hold::close));
        unpacker.close();
    }

    private Optional<String> answer(String request) {
        if (request.startsWith("pull ")) {
            runs.incrementAndGet();
        }
        if (!request.equals("claim")) {
            return Optional.of(ACCEPTED);
        }
        claims.incrementAndGet();
        return claimAnswer;
    }

    private void advance(Duration time) {
        nanos.addAndGet(time.toNanos());
    }

    private Digest store(String text) throws IOException {
        Digest digest = Digest.of(text.getBytes(UTF_8));
        Files.writeString(directory.resolve(digest.hex()), text);
        return digest;
    }

    private Delivery deliver(BlobRequest request) {
        try {
            Path file = directory.resolve(request.digest().hex());
            return new Delivery.Complete(new BlobFile(request.digest(), Files.size(file), FileChannel.open(file)), "");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Takes the places of containerd and the mirror, for an image with one layer. It has requested the manifest. */
    private final class Pull {
        private final String userAgent;
        private final Digest layer;
        private final Digest config;
        private Optional<Hold> hold = Optional.empty();

        Pull(String userAgent) throws IOException, InterruptedException {
            this.userAgent = userAgent;
            layer = store("layer " + started.size());
            String text = """
                {"os": "linux", "architecture": "%s", "rootfs": {"diff_ids": ["%s"]}}\
                """.formatted(SampleImage.hostArchitecture(), layer);
            config = store(text);
            Digest manifest = store("""
                {"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
                 "config": {"mediaType": "application/vnd.oci.image.config.v1+json", "digest": "%s", "size": %d},
                 "layers": [{"mediaType": "application/vnd.oci.image.layer.v1.tar", "digest": "%s", "size": 7}]}
                """.formatted(config, text.length(), layer));
            var _ = request(manifest, ContentKind.MANIFEST, false).orElseThrow().await(Duration.ZERO);
            started.add(this);
        }

        private Optional<Hold> request(Digest blob, ContentKind kind, boolean isResume) {
            return holds.of(
                    new BlobRequest(blob, kind, Optional.of(REPOSITORY)),
                    isResume,
                    userAgent,
                    Optional.empty(),
                    PlainBlobs.of(HeldPullsTest.this::deliver));
        }

        /** Requests the whole config, and returns whether the response is held. */
        boolean begin() throws InterruptedException {
            hold = request(config, ContentKind.BLOB, false);
            return isHeld();
        }

        /** The same for the rest of the config, after a cut or an interrupted pull. */
        boolean resume() throws InterruptedException {
            hold = request(config, ContentKind.BLOB, true);
            return isHeld();
        }

        boolean isHeld() throws InterruptedException {
            return hold.isPresent() && !hold.get().await(Duration.ZERO);
        }

        /** Ends the response if the hold asks for that. */
        Optional<Reason> cut() {
            Optional<Reason> reason = hold.orElseThrow().cut();
            if (reason.isPresent()) {
                disconnect();
            }
            return reason;
        }

        void disconnect() {
            hold.orElseThrow().close();
            hold = Optional.empty();
        }

        String trace() {
            return unpacker.trace(layer);
        }
    }

    /** Returns when the pull's response is held, and the unpacker has its image. */
    private Pull held(String userAgent) throws IOException, InterruptedException {
        Pull pull = new Pull(userAgent);
        assertThat(pull.begin()).isTrue();
        Await.until("the unpacker", () -> pull.trace().contains("waits for another pull"));
        return pull;
    }

    /** Returns a pull that has given up its download slot. No other pull is left. */
    private Pull queued() throws IOException, InterruptedException {
        Pull pull = held(CONTAINERD_2);
        Pull other = held(CONTAINERD_2);
        assertThat(pull.cut()).contains(Reason.OK);
        other.disconnect();
        return pull;
    }

    /** Each image repeats its claim as often as a hold checks whether it should yield. */
    private void awaitFurtherWork() throws InterruptedException {
        int before = claims.get();
        Await.until("further work", () -> claims.get() > before + 4);
    }

    @Test
    void onlyARepeatedPullOfContainerd2IsReleasedAfterFourMinutes() throws Exception {
        start();
        Pull first = held(CONTAINERD_2);
        Pull old = new Pull(CONTAINERD_1);
        Pull repeated = new Pull(CONTAINERD_2);
        assertThat(old.resume()).isTrue();
        assertThat(repeated.resume()).isTrue();

        // A cut neither restarts the time, nor makes a first pull a repeated one.
        advance(Duration.ofMinutes(4).minusSeconds(1));
        for (Pull pull : List.of(first, repeated)) {
            assertThat(pull.cut()).contains(Reason.OK);
            assertThat(pull.resume()).isTrue();
        }
        advance(Duration.ofSeconds(2));

        assertThat(repeated.isHeld()).isFalse();
        assertThat(repeated.trace()).contains("stalled: containerd would cancel this repeated pull");
        assertThat(first.isHeld()).isTrue();
        assertThat(old.isHeld()).isTrue();
    }

    @Test
    void aPullIsHeldAgainAfterOneInterruptionButNotAfterTwo() throws Exception {
        start();
        Pull pull = held(CONTAINERD_2);

        pull.disconnect();
        assertThat(pull.trace()).contains("cancelled");
        assertThat(pull.resume()).isTrue();
        pull.disconnect();

        assertThat(pull.resume()).isFalse();
    }

    @Test
    void threeHeldPullsGiveUpTheirDownloadSlotsAndContinueTheirWork() throws Exception {
        start();
        List<Pull> pulls = List.of(held(CONTAINERD_2), held(CONTAINERD_2), held(CONTAINERD_2));

        for (Pull pull : pulls) {
            assertThat(pull.cut()).contains(Reason.OK);
        }
        for (Pull pull : pulls) {
            assertThat(pull.resume()).isTrue();
        }
        claimAnswer = Optional.of("ok 1 0");

        for (Pull pull : pulls) {
            Await.until("the end of the hold", () -> !pull.isHeld());
            assertThat(pull.trace()).contains("present").doesNotContain("cancelled");
        }
        assertThat(runs).hasValue(3);
    }

    @Test
    void aHeldPullYieldsAtOnceWhenAnotherPullSendsARequest() throws Exception {
        start();
        Pull pull = held(CONTAINERD_2);
        var _ = held(CONTAINERD_2);
        Hold hold = pull.hold.orElseThrow();
        var waiting = Tasks.start("hold", () -> hold.await(Duration.ofDays(1)));

        try {
            awaitFurtherWork();
            assertThat(waiting).isNotDone();

            holds.requested(CONTAINERD_2);

            Await.until("the hold to yield", waiting::isDone);
            assertThat(waiting.resultNow()).isFalse();
        } finally {
            waiting.cancel(true);
        }
    }

    @Test
    void containerd1AndTheLastHeldPullKeepTheirResponses() throws Exception {
        start();
        Pull old = held(CONTAINERD_1);
        Pull pull = held(CONTAINERD_2);
        assertThat(old.cut()).isEmpty();

        old.disconnect();

        assertThat(pull.cut()).isEmpty();
    }

    @Test
    void aQueuedPullIsKeptWhileItsWorkContinuesAndNoLonger() throws Exception {
        start(Duration.ofMillis(10));
        Pull pull = queued();

        awaitFurtherWork();
        assertThat(pull.trace()).doesNotContain("cancelled");

        claimAnswer = Optional.of("ok 1 0");
        Await.until("the end of the work", () -> pull.trace().contains("present"));
        claimAnswer = Optional.of(WAIT);
        Hold next = held(CONTAINERD_2).hold.orElseThrow();
        Await.until("the next pull to be the only one", () -> next.cut().isEmpty());
    }

    @Test
    void aQueuedPullEndsIfTheUnpackerHangsAndItsClientNeverReturns() throws Exception {
        start();
        Pull pull = queued();
        claimAnswer = Optional.empty();

        Await.until("the end of the work", () -> {
            advance(STALL);
            return unpacker.unpacking.report.bases.isEmpty();
        });

        assertThat(pull.trace()).contains("stalled: the unpacker has not worked");
    }

    @Test
    void aQueuedPullWhoseWorkHasFailedStartsAgain() throws Exception {
        start();
        Pull pull = queued();
        claimAnswer = Optional.of("ok 0 0 UNAVAILABLE containerd has ended");
        Await.until("the failure", () -> pull.trace().contains("unavailable"));
        claimAnswer = Optional.of(WAIT);

        assertThat(pull.resume()).isTrue();
        assertThat(pull.cut()).as("the failed hold no longer counts").isEmpty();
    }

    @Test
    void aNewPullOfTheImageReplacesAQueuedOneButARequestForItsLayerDoesNot() throws Exception {
        start();
        Pull pull = queued();

        assertThat(pull.request(pull.layer, ContentKind.BLOB, false)).isEmpty();
        assertThat(pull.trace()).doesNotContain("cancelled");

        assertThat(pull.begin()).isTrue();
        assertThat(pull.trace()).contains("cancelled");
        assertThat(pull.cut()).as("the replaced hold no longer counts").isEmpty();
    }
}
