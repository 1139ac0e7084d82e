package ringpull.fetch.source;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.InstantSource;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import ringpull.cluster.blame.ChunkRereader;
import ringpull.cluster.blame.PendingEvidence;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.home.SilentHome;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginReason;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.trace.Journal;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.TestHolders;
import ringpull.origin.memory.MemoryOrigin;

class HolderChoiceTest {
    private static OriginReason reasonAfterSearch(Duration timeout) {
        PendingEvidence cases = new PendingEvidence(
                Reputation.inMemory(InstantSource.system()), ChunkRereader.NONE, new Journal(InstantSource.system()));
        HolderChoice choice = new HolderChoice(
                new BlobRequest(Digest.of(new byte[1]), ContentKind.BLOB, Optional.empty()),
                new TestHolders(),
                cases,
                new ManifestSizes(new MemoryOrigin(), new SilentHome()),
                Timeouts.STRETCHED.with(Wait.HOLDER_SEARCH, timeout));
        choice.search();
        return choice.whyNone().reason();
    }

    @Test
    void searchThatUsedUpItsTimeIsNotTakenForALackOfHolders() {
        assertThat(reasonAfterSearch(Duration.ofHours(1))).isEqualTo(OriginReason.NO_HOLDER);
        assertThat(reasonAfterSearch(Duration.ZERO)).isEqualTo(OriginReason.SEARCH_TIMEOUT);
    }
}
