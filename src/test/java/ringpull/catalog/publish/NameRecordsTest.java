package ringpull.catalog.publish;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.blob.Digest;
import ringpull.v1.PublishedVersion;

class NameRecordsTest {
    private static final String NAME = "ring://policy";

    @Test
    void aVersionFromAWrongClockDoesNotBlockTheNameOnceTheClockIsCorrected(@TempDir Path folder) throws IOException {
        Instant right = Instant.parse("2026-01-01T00:00:00Z");
        AtomicReference<Instant> now = new AtomicReference<>(right.plus(Duration.ofDays(365)));
        NameRecords records = new NameRecords(folder.resolve("own"), now::get);
        NameRecords other = new NameRecords(folder.resolve("other"), InstantSource.fixed(right));
        records.publish(version(1));
        now.set(right);

        records.learn(other.publish(version(2)));
        assertThat(records.find(NAME).getRoot()).isEqualTo(version(2).getRoot());
        other.learn(records.publish(version(3)));

        assertThat(other.find(NAME).getRoot()).isEqualTo(version(3).getRoot());
        assertThat(other.find(NAME).getEarlierRootsList())
                .containsExactly(version(2).getRoot(), version(1).getRoot());
    }

    private static PublishedVersion.Builder version(int number) {
        return PublishedVersion.newBuilder()
                .setName(NAME)
                .setRoot(Digest.of(new byte[number]).toString());
    }
}
