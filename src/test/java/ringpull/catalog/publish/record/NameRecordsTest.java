package ringpull.catalog.publish.record;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.catalog.publish.record.NameVersion.State;
import ringpull.catalog.publish.record.RecordFiles.Worth;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.store.StateDisk;
import ringpull.v1.PublishedVersion;

class NameRecordsTest {
    private static final String NAME = "ring://policy";
    private static final Instant RIGHT = Instant.parse("2026-01-03T00:00:00Z");

    @TempDir
    Path temp;

    private final Map<String, Worth> worth = new HashMap<>();

    private RecordFiles files(String node) throws IOException {
        return new RecordFiles(
                temp.resolve(node), new StateDisk(temp), record -> worth.getOrDefault(record.name(), Worth.NEEDED));
    }

    private NameRecords records(String node, InstantSource clock) throws IOException {
        return new NameRecords(files(node), clock, _ -> {});
    }

    private static Digest root(int number) {
        return Digest.of(new byte[number]);
    }

    private static NameRecord publish(NameRecord record, int number, Instant now) {
        return record.with(
                new NameVersion(root(number), record.nextStamp(now, 0), "n", "", 2, true, List.of("n"), State.KEPT),
                List.of());
    }

    private static List<Digest> roots(NameRecord record) {
        return record.history().map(NameVersion::root).toList();
    }

    @Test
    void recordsMergeInAnyOrderAndSurviveTheirMessage() {
        Random random = new Random(1);
        for (int round = 0; round < 200; round++) {
            List<NameRecord> records = new ArrayList<>(List.of(publish(NameRecord.unknown(NAME), 0, RIGHT)));
            for (int i = 0; i < 12; i++) {
                NameRecord known = records.get(random.nextInt(records.size()));
                Digest root = root(random.nextInt(4));
                NameRecord.Setting setting = new NameRecord.Setting(random.nextInt(1, 4), random.nextInt(1, 4));
                records.add(
                        switch (random.nextInt(7)) {
                            case 0 ->
                                known.marking(
                                        version -> version.root().equals(root),
                                        random.nextBoolean() ? State.RELEASED : State.REMOVED);
                            case 1 -> known.removed();
                            case 2 -> known.withKeep(setting);
                            case 3 -> known.withCopies(setting);
                            case 4 ->
                                known.with(known.witnesses()
                                        .next(List.of(new Witnesses.Witness(MemberId.random(random), "n")), List.of()));
                            default -> publish(known, random.nextInt(4), RIGHT.plusSeconds(random.nextInt(3)));
                        });
            }
            NameRecord merged = records.stream().reduce(NameRecord::merge).orElseThrow();
            Collections.shuffle(records, random);

            assertThat(records.stream()
                            .map(RecordCodec::encode)
                            .map(RecordCodec::decode)
                            .reduce(NameRecord::merge))
                    .contains(merged);
        }
    }

    @Test
    void aRecordWithoutTheNewFieldsChangesNoneOfThemAndReleasesNothing() {
        NameRecord record = publish(publish(NameRecord.unknown(NAME), 1, RIGHT), 2, RIGHT)
                .withKeep(new NameRecord.Setting(5, 10))
                .marking(version -> version.root().equals(root(1)), State.RELEASED);
        PublishedVersion stripped = PublishedVersion.newBuilder()
                .setName(NAME)
                .setStamp(record.stamp())
                .setRoot(root(2).toString())
                .addEarlierRoots(root(1).toString())
                .build();

        assertThat(record.merge(RecordCodec.decode(stripped))).isEqualTo(record);
        assertThat(roots(RecordCodec.decode(stripped))).containsExactly(root(2), root(1));
        assertThat(RecordCodec.decode(stripped).ownsPins()).isFalse();
    }

    @Test
    void theCopiesOfAVersionWithoutANumberAreCountedAgainUpToThoseOfTheName() {
        NameRecord record = NameRecord.unknown(NAME)
                .with(new NameVersion(root(1), 1, "", "", 0, false, List.of(), State.KEPT), List.of());

        assertThat(copiesAfterCounts(record, 1)).isEqualTo(1);
        assertThat(copiesAfterCounts(record, 1, 2)).isEqualTo(2);
        assertThat(copiesAfterCounts(record, 1, 4)).isEqualTo(2);
        assertThat(copiesAfterCounts(record, 3, 1, 4)).isEqualTo(3);
    }

    private static int copiesAfterCounts(NameRecord record, int... counts) {
        NameRecord counted = record;
        for (int count : counts) {
            counted = counted.withFoundCopies(_ -> count);
        }
        return counted.versions().getFirst().copies();
    }

    @Test
    void aRemovalAlsoCoversOlderVersionsThatArriveLaterButNotTheNextOne() {
        NameRecord hidden = publish(NameRecord.unknown(NAME), 1, RIGHT);
        NameRecord removed =
                publish(NameRecord.unknown(NAME), 2, RIGHT.plusSeconds(1)).removed();

        assertThat(roots(removed.merge(hidden))).isEmpty();
        assertThat(publish(removed, 2, RIGHT).kept()).hasSize(1);
    }

    @Test
    void aVersionFromAWrongClockDoesNotBlockTheNameOnceTheClockIsCorrected() throws IOException {
        AtomicReference<Instant> now = new AtomicReference<>(RIGHT.plus(Duration.ofDays(365)));
        NameRecords records = records("own", now::get);
        NameRecords other = records("other", InstantSource.fixed(RIGHT));
        records.change(NAME, known -> publish(known, 1, RIGHT.plus(Duration.ofDays(365))));
        now.set(RIGHT);

        records.learn(other.change(NAME, known -> publish(known, 2, RIGHT)));
        assertThat(roots(records.find(NAME))).startsWith(root(2));
        other.learn(records.change(NAME, known -> publish(known, 3, RIGHT)));

        assertThat(roots(other.find(NAME))).containsExactly(root(3), root(2), root(1));
    }

    @Test
    void aVersionThatIsIgnoredForItsDateIsAProblemUntilTheClockIsCorrected() throws IOException {
        AtomicReference<Instant> now = new AtomicReference<>(RIGHT.minus(Duration.ofDays(2)));
        NameRecords behind = records("behind", now::get);
        NameRecord record = publish(NameRecord.unknown(NAME), 1, RIGHT);

        assertThatIllegalArgumentException().isThrownBy(() -> behind.learn(record));
        assertThat(behind.clockProblem(NAME).orElseThrow())
                .contains("2026-01-03T00:00:00Z", "clock (2026-01-01T00:00:00Z)");
        assertThat(behind.problems()).singleElement().asString().doesNotContain(NAME);

        now.set(RIGHT);
        assertThat(behind.learn(record)).isTrue();
        assertThat(behind.problems()).isEmpty();
    }

    @Test
    void aVersionThatCannotBeSavedIsUsedButNotConfirmed() throws IOException {
        Path blocked = Files.createFile(temp.resolve("own"));
        NameRecords records = records("own", InstantSource.fixed(RIGHT));
        NameRecord record = publish(NameRecord.unknown(NAME), 1, RIGHT);

        assertThat(records.learn(record)).isFalse();
        assertThat(records.find(NAME)).isEqualTo(record);
        assertThat(records.isSaved(NAME)).isFalse();

        Files.delete(blocked);
        assertThat(records.learn(record)).isTrue();
        assertThat(files("own").all()).containsExactly(record);
    }

    @Test
    void nothingIsWrittenInPlaceOfADiskThatHasGone() throws IOException {
        Path disk = Files.createDirectory(temp.resolve("disk"));
        Path state = Files.createSymbolicLink(temp.resolve("state"), disk);
        RecordFiles files = new RecordFiles(state.resolve("published"), new StateDisk(state), _ -> Worth.NEEDED);
        Files.delete(disk);

        assertThatThrownBy(() -> files.write(NAME, PublishedVersion.getDefaultInstance()))
                .hasMessageContaining("no longer mounted");
    }

    @Test
    void aFullFolderGivesUpCachedRecordsAndThenEmptyOnesAndThenRefusesNewNames() throws IOException {
        Path folder = Files.createDirectory(temp.resolve("own"));
        for (int i = 0; i < RecordFiles.FILES_MAX; i++) {
            Files.write(
                    folder.resolve(Digest.of((NAME + i).getBytes(StandardCharsets.UTF_8))
                            .hex()),
                    RecordCodec.encode(publish(NameRecord.unknown(NAME + i), 1, RIGHT))
                            .toByteArray());
        }
        worth.put(NAME + 7, Worth.EMPTY);
        worth.put(NAME + 4_000, Worth.CACHED);
        RecordFiles files = files("own");
        NameRecords records = new NameRecords(files, InstantSource.fixed(RIGHT), _ -> {});

        records.change(NAME + "a", known -> publish(known, 1, RIGHT));
        assertThat(files.read(NAME + 4_000)).isEmpty();
        assertThat(files.read(NAME + 7)).isPresent();
        records.change(NAME + "b", known -> publish(known, 1, RIGHT));
        assertThat(files.read(NAME + 7)).isEmpty();

        assertThatThrownBy(() -> records.change(NAME + "c", known -> publish(known, 1, RIGHT)))
                .isInstanceOf(RecordFiles.Full.class);
        assertThat(files.hasRoom()).isFalse();
        assertThat(roots(records.change(NAME + 0, known -> publish(known, 2, RIGHT))))
                .hasSize(2);
    }
}
