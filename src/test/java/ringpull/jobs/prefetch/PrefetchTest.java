package ringpull.jobs.prefetch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.LocalDate;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import ringpull.api.control.TestDaemon;
import ringpull.api.control.TestImages;
import ringpull.catalog.hub.Hub;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.config.Hours;
import ringpull.core.config.PrefetchConfig;
import ringpull.core.config.PrefetchLists;
import ringpull.core.config.TestConfig;
import ringpull.core.files.PathFilter;
import ringpull.core.limits.Background;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubPath;
import ringpull.store.Pins;
import ringpull.store.StoreFull;
import ringpull.store.TestBlob;
import ringpull.store.memory.MemoryBlobStore;
import ringpull.transport.Await;

@Timeout(60)
class PrefetchTest {
    private static final String IMAGE = TestDaemon.REPOSITORY + ":tag";
    private static final String MODEL = "hf://team/Model";
    private static final String COMMIT = "0123456789abcdef0123456789abcdef01234567";
    private static final Duration OFTEN = Duration.ofMillis(100);

    private final byte[] config = TestImages.bytes(20, 1);
    private final byte[] layer = TestImages.bytes(3 << 20, 2);
    private final byte[] otherLayer = TestImages.bytes(3 << 20, 3);
    private final AtomicBoolean busy = new AtomicBoolean();
    private final AtomicBoolean isFirst = new AtomicBoolean();
    private final Place place = new Place() {
        @Override
        public Optional<String> notJoined() {
            return Optional.empty();
        }

        @Override
        public boolean isAmong(int nodes, Digest digest) {
            return nodes > 1 || isFirst.get();
        }
    };

    private Background background = Background.ALWAYS;

    @TempDir
    private Path directory;

    @SuppressWarnings("NullAway.Init")
    private TestDaemon daemon;

    @SuppressWarnings("NullAway.Init")
    private Prefetch prefetch;

    private void start(long quotaBytes, PrefetchConfig settings, InstantSource clock) throws IOException {
        daemon =
                new TestDaemon(directory, MemoryBlobStore.create(TestConfig.quota(quotaBytes), InstantSource.system()));
        daemon.publish(config);
        daemon.publish(layer);
        daemon.publish(otherLayer);
        daemon.publish("tag", TestImages.manifest(config, layer));
        prefetch = Prefetch.start(
                settings, daemon.pulls, daemon.catalog, daemon.store, place, background, busy::get, clock);
    }

    private static PrefetchConfig often(List<String> images, List<String> models, Optional<Hours> hours) {
        return new PrefetchConfig(
                new PrefetchLists(images, models, List.of()),
                false,
                Optional.empty(),
                List.of(),
                0,
                OFTEN,
                hours,
                0,
                Optional.empty(),
                PathFilter.ALL,
                Optional.empty(),
                Optional.empty(),
                true);
    }

    @AfterEach
    void stop() {
        prefetch.close();
        daemon.close();
    }

    private void awaitStates(Prefetched.State... states) throws InterruptedException {
        Await.until(
                () -> prefetch.state().toString(),
                () -> prefetch.state().stream().map(Prefetched::state).toList().equals(List.of(states)));
    }

    private boolean has(byte[] bytes) {
        return daemon.store.find(Digest.of(bytes)).isPresent();
    }

    @Test
    void imagesAndModelsComeOnceClientsHaveTheirsAndMovedTagsAreFollowed() throws Exception {
        byte[] weights = TestImages.bytes(5000, 4);
        busy.set(true);
        start(64 << 20, often(List.of(IMAGE), List.of(MODEL), Optional.empty()), InstantSource.system());
        daemon.hub.answers(path -> answer(path, weights));
        daemon.origin.put(
                new HubPath("team/Model/resolve/" + COMMIT + "/a.bin").source().orElseThrow(),
                ContentKind.BLOB,
                "",
                weights);

        Await.until(
                "it waits for clients", () -> prefetch.state().getFirst().note().contains("while clients pull"));
        assertThat(has(layer)).isFalse();
        busy.set(false);
        awaitStates(Prefetched.State.HERE, Prefetched.State.HERE);
        assertThat(has(layer) && has(weights)).isTrue();
        assertThat(prefetch.problems()).isEmpty();

        daemon.publish("tag", TestImages.manifest(config, otherLayer));
        Await.until("the tag's new layer is here", () -> has(otherLayer));
    }

    @Test
    void pressureDelaysEachNameOnceAndNotEachOfItsBlobs() throws Exception {
        AtomicInteger waits = new AtomicInteger();
        background = new Background() {
            @Override
            public Optional<String> obstacle(Duration waited) {
                if (waited.toSeconds() > 0) {
                    return Optional.empty();
                }
                waits.incrementAndGet();
                return Optional.of("this host is under cpu pressure");
            }

            @Override
            public Optional<String> obstacle(long bytes, Duration waited) {
                return obstacle(waited);
            }
        };
        start(64 << 20, often(List.of(IMAGE), List.of(), Optional.empty()), InstantSource.system());
        awaitStates(Prefetched.State.HERE);
        assertThat(waits).as("for a config and a layer").hasValue(1);

        daemon.publish("tag", TestImages.manifest(config, otherLayer));
        Await.until("the next version", () -> has(otherLayer));
        assertThat(waits).hasValue(2);
    }

    private static Hub.Response answer(HubPath path, byte[] weights) {
        String json = path.text().contains("/revision/")
                ? "{\"sha\": \"" + COMMIT + "\"}"
                : "[{\"type\": \"file\", \"path\": \"a.bin\", \"size\": " + weights.length + ", \"lfs\": {\"oid\": \""
                        + Digest.of(weights).hex() + "\"}}]";
        byte[] body = json.getBytes(StandardCharsets.UTF_8);
        return new Hub.Response(new HubAnswer(200, new TreeMap<>(Map.of()), Optional.empty(), body), Optional.empty());
    }

    @Test
    void anEntryIsPinnedUntilItsTagMovesOrItLeavesTheConfiguration() throws Exception {
        start(4 << 20, often(List.of(IMAGE), List.of(), Optional.empty()), InstantSource.system());
        awaitStates(Prefetched.State.HERE);
        assertThatThrownBy(() -> TestBlob.of(9, 3 << 20).store(daemon.store)).isInstanceOf(StoreFull.class);

        daemon.publish("tag", TestImages.manifest(config, otherLayer));
        Await.until("the new version takes the place of the old one", () -> has(otherLayer));
        assertThat(has(layer)).isFalse();
        assertThat(daemon.store.pins().all())
                .singleElement()
                .satisfies(pin -> assertThat(pin.content().name()).isEqualTo(IMAGE));

        prefetch.close();
        prefetch = Prefetch.start(
                often(List.of(), List.of(), Optional.empty()),
                daemon.pulls,
                daemon.catalog,
                daemon.store,
                place,
                Background.ALWAYS,
                busy::get,
                InstantSource.system());
        TestBlob.of(9, 3 << 20).store(daemon.store);
        assertThat(has(otherLayer)).isFalse();
    }

    @Test
    void asManyNodesAsWantedBringWhatIsForTheirPlatforms() throws Exception {
        PrefetchConfig one = new PrefetchConfig(
                new PrefetchLists(List.of(IMAGE), List.of(), List.of()),
                false,
                Optional.empty(),
                List.of("linux/amd64", "linux/arm64"),
                1,
                OFTEN,
                Optional.empty(),
                0,
                Optional.empty(),
                PathFilter.ALL,
                Optional.empty(),
                Optional.empty(),
                false);
        start(64 << 20, one, InstantSource.system());
        byte[] amd64 = TestImages.manifest(config, layer);
        byte[] arm64 = TestImages.manifest(config, otherLayer);
        daemon.publish(amd64);
        daemon.publish(arm64);
        daemon.publish(
                "tag",
                TestImages.index(
                        List.of(TestImages.Entry.of("linux/amd64", amd64), TestImages.Entry.of("linux/arm64", arm64))));

        Await.until("it knows what it may leave to others", () -> has(arm64));
        assertThat(prefetch.state()).isEmpty();
        assertThat(has(layer) || has(otherLayer)).isFalse();

        isFirst.set(true);
        awaitStates(Prefetched.State.HERE);
        assertThat(has(layer) && has(otherLayer)).isTrue();
    }

    @Test
    void thePreviousVersionStaysUnpackedUntilTheNextIsComplete() throws Exception {
        start(64 << 20, often(List.of(IMAGE), List.of(), Optional.empty()), InstantSource.system());
        Optional<String> first =
                Optional.of(Digest.of(TestImages.manifest(config, layer)).toString());
        Await.until("the wish", () -> unpackedVersion().equals(first));
        byte[] foreign =
                TestImages.index(List.of(TestImages.Entry.of("linux/s390x", TestImages.manifest(config, otherLayer))));

        daemon.publish("tag", foreign);
        Await.until("a check that fails", () -> has(foreign));
        awaitStates(Prefetched.State.HERE);
        busy.set(true);
        String next =
                daemon.publish("tag", TestImages.manifest(config, otherLayer)).toString();
        Await.until(
                "the next pin",
                () -> daemon.store.pins().all().getFirst().content().version().equals(next));
        assertThat(unpackedVersion()).isEqualTo(first);

        busy.set(false);
        Await.until("the next wish", () -> unpackedVersion().equals(Optional.of(next)));
        prefetch = prefetch.restartWith(
                TestConfig.of("[prefetch]\nimages = ['" + IMAGE + "']").prefetch());
        assertThat(unpackedVersion()).isEmpty();
    }

    private Optional<String> unpackedVersion() {
        return daemon.store.pins().all().stream()
                .findAny()
                .flatMap(Pins.Pin::unpack)
                .map(Pins.Unpack::version);
    }

    @Test
    void whatCannotFitIsNotBegun() throws Exception {
        start(2 << 20, often(List.of(IMAGE), List.of(), Optional.empty()), InstantSource.system());

        awaitStates(Prefetched.State.FAILED);

        assertThat(prefetch.problems()).singleElement().asString().contains("it can hold 2.0 MiB");
        assertThat(daemon.origin.bytesRead()).isLessThan(1 << 20);
    }

    @Test
    void nothingComesOutsideItsHours() throws Exception {
        Hours night = new Hours(LocalTime.of(22, 0), LocalTime.of(6, 0));
        Instant noon = LocalTime.NOON
                .atDate(LocalDate.of(2026, 1, 2))
                .atZone(ZoneId.systemDefault())
                .toInstant();
        start(64 << 20, often(List.of(IMAGE), List.of(), Optional.of(night)), () -> noon);

        Await.until(
                "it waits for its hours",
                () -> prefetch.state().getFirst().note().contains("until 22:00"));

        assertThat(has(layer)).isFalse();
        assertThat(night.contains(LocalTime.of(22, 0)) && night.contains(LocalTime.of(5, 59)))
                .isTrue();
        assertThat(night.contains(LocalTime.of(6, 0))).isFalse();
    }
}
