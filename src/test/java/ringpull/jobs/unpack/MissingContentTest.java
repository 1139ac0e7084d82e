package ringpull.jobs.unpack;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.jobs.unpack.ScriptedUnpacker.ACCEPTED;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Background;
import ringpull.core.limits.TestClock;
import ringpull.core.manifest.ContentPart;

/** When the layers of held pulls are written into containerd's content store, and when that is repeated. */
class MissingContentTest {
    private static final long SMALL = 1;
    private static final long LARGE = Background.LIGHT_BYTES;
    private static final Duration PERIOD = Duration.ofSeconds(30);
    private static final Duration PRESSURE_WAIT = Duration.ofMinutes(5);

    private final AtomicLong nanos = new AtomicLong();
    private final Map<String, String> namesByHex = new ConcurrentHashMap<>();
    private final Map<String, String> refusals = new ConcurrentHashMap<>();
    private final List<String> attempts = new CopyOnWriteArrayList<>();
    private volatile boolean breaksOff;
    private Background background = Background.ALWAYS;
    private ScriptedUnpacker unpacker;
    private MissingContent missing;

    @TempDir
    Path directory;

    @BeforeEach
    void start() throws IOException {
        unpacker = new ScriptedUnpacker(directory, TestClock.showing(nanos), line -> Optional.of(answer(line)));
        missing = new MissingContent(unpacker.unpacking, waited -> background.obstacle(waited));
    }

    @AfterEach
    void stop() {
        unpacker.close();
    }

    private String answer(String request) {
        if (request.equals("written")) {
            return breaksOff ? "ok 0 0 UNAVAILABLE containerd has ended" : "ok true";
        }
        String name = namesByHex.getOrDefault(request.substring(request.lastIndexOf(' ') + 1), request);
        attempts.add(name);
        return refusals.containsKey(name) ? "ok 0 0 " + refusals.get(name) + " refused" : ACCEPTED;
    }

    private static Digest digest(String name) {
        return Digest.of(name.getBytes(UTF_8));
    }

    /** @param name its first letter names the layer's image */
    private void add(String name, long sizeBytes) throws IOException {
        namesByHex.put(digest(name).hex(), name);
        missing.add(new MissingContent.Layer(
                "k8s.io",
                digest("manifest " + name.charAt(0)),
                ContentPart.file(digest(name), sizeBytes),
                Files.createFile(directory.resolve(name))));
    }

    /** Returns the layers that the unpacker is asked to write after this time. */
    private List<String> attemptsAfter(Duration time) throws InterruptedException {
        nanos.addAndGet(time.toNanos());
        attempts.clear();
        missing.writeDue();
        return List.copyOf(attempts);
    }

    private void applyPressure() {
        background = waited -> waited.compareTo(PRESSURE_WAIT) < 0 ? Optional.of("pressure") : Optional.empty();
    }

    @Test
    void anImageIsWrittenOnceWhenItsContainerHasHadTimeToStart() throws Exception {
        add("a1", LARGE);
        add("b1", LARGE);
        assertThat(attemptsAfter(PERIOD.minusSeconds(1))).isEmpty();

        add("a2", LARGE);

        assertThat(attemptsAfter(Duration.ofSeconds(1))).containsExactly("b1");
        assertThat(attemptsAfter(PERIOD)).containsExactly("a1", "a2");
        assertThat(attemptsAfter(PERIOD)).isEmpty();
        assertThat(unpacker.trace(digest("a1"))).contains("was written");
    }

    @Test
    void nothingIsWrittenWhileAnImageIsUnpackedOrTheNodeIsPaused() throws Exception {
        add("a", SMALL);

        unpacker.unpacking.report.bases.add(digest("base"));
        assertThat(attemptsAfter(Duration.ofDays(2))).isEmpty();
        unpacker.unpacking.report.bases.clear();

        background = _ -> Optional.of("paused");
        assertThat(attemptsAfter(PERIOD)).isEmpty();
        background = Background.ALWAYS;

        assertThat(attemptsAfter(PERIOD)).containsExactly("a");
    }

    @Test
    void underPressureLargeLayersAreWrittenOneAtATimeAndSmallOnesDoNotDelayThem() throws Exception {
        applyPressure();
        add("a1", LARGE);
        add("a2", LARGE);
        add("a3", SMALL);

        assertThat(attemptsAfter(PERIOD)).containsExactly("a3");
        assertThat(attemptsAfter(PRESSURE_WAIT.minus(PERIOD))).containsExactly("a1");
        assertThat(attemptsAfter(PRESSURE_WAIT.minus(PERIOD))).isEmpty();
        assertThat(attemptsAfter(PERIOD)).containsExactly("a2");
    }

    @Test
    void underPressureAWriteThatBrokeOffDelaysTheNextAndARefusedOneDoesNot() throws Exception {
        applyPressure();
        add("a", LARGE);
        add("b", LARGE);
        refusals.put("a", "NO_SPACE");
        breaksOff = true;

        assertThat(attemptsAfter(PRESSURE_WAIT)).containsExactly("a");
        assertThat(attemptsAfter(PERIOD)).containsExactly("b");
        assertThat(attemptsAfter(PERIOD)).isEmpty();
    }

    @Test
    void aWriteThatBreaksOffIsTriedThreeTimes() throws Exception {
        add("a", LARGE);
        breaksOff = true;

        for (int attempt = 0; attempt < 3; attempt++) {
            assertThat(attemptsAfter(PERIOD)).containsExactly("a");
        }

        assertThat(attemptsAfter(PERIOD)).isEmpty();
        assertThat(unpacker.trace(digest("a"))).contains("was not written", "containerd has ended");
    }

    @ParameterizedTest
    @ValueSource(strings = {"NO_SPACE", "UNAVAILABLE"})
    void aTemporaryRefusalIsRepeatedForADayBehindTheOtherLayers(String outcome) throws Exception {
        add("a", LARGE);
        add("b", LARGE);
        refusals.put("a", outcome);

        assertThat(attemptsAfter(PERIOD)).containsExactly("a");
        assertThat(attemptsAfter(PERIOD)).containsExactly("b", "a");
        for (int attempt = 0; attempt < 4; attempt++) {
            assertThat(attemptsAfter(Duration.ofHours(6))).containsExactly("a");
        }

        assertThat(attemptsAfter(PERIOD)).isEmpty();
        assertThat(unpacker.trace(digest("a"))).contains("was not written");
    }

    @Test
    void aLayerThatContainerdDiscardsOrTheStoreHasEvictedIsGivenUpAtOnce() throws Exception {
        add("discarded", LARGE);
        add("evicted", LARGE);
        add("kept", LARGE);
        refusals.put("discarded", "NOT_PULLING");
        Files.delete(directory.resolve("evicted"));

        assertThat(attemptsAfter(PERIOD)).containsExactly("discarded", "kept");
        assertThat(attemptsAfter(PERIOD)).isEmpty();
        assertThat(unpacker.trace(digest("evicted"))).contains("it has left the store");
    }
}
