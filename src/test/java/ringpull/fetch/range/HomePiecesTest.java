package ringpull.fetch.range;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Random;
import org.junit.jupiter.api.Test;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.home.SilentHome;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.RateLimiter;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.BlobTrace;
import ringpull.core.trace.Journal;

/** What is taken from the home of a blob that clients read piece by piece. */
class HomePiecesTest {
    private static final int BLOB_BYTES = 6 << 20;
    private static final ByteRange RANGE = new ByteRange(1_000, 3L << 20);

    private final byte[] blob = new byte[BLOB_BYTES];
    private final List<ByteRange> asked = new ArrayList<>();

    private Optional<byte[]> read(int shorter, long sizeBytes) throws InterruptedException {
        new Random(5).nextBytes(blob);
        HomeAnswers home = new SilentHome() {
            @Override
            public Optional<Piece> piece(Digest digest, Source repository, ByteRange piece) {
                asked.add(piece);
                byte[] bytes = Arrays.copyOfRange(blob, (int) piece.offset(), (int) piece.end() - shorter);
                return Optional.of(new Piece(bytes, sizeBytes));
            }
        };
        Digest digest = Digest.of(blob);
        Wanted wanted = new Wanted(
                digest,
                new BlobPart.Bytes(RANGE.offset(), RANGE.end() - 1),
                Optional.of(new Repository("registry.test", "team/app")),
                List.of(),
                OptionalLong.of(BLOB_BYTES),
                true);
        BlobTrace trace =
                new BlobTrace(digest, new Journal(InstantSource.system()), new Meters(new SimpleMeterRegistry()));
        return new HomePieces(Optional.of(home), RateLimiter.NONE)
                .read(new RangeCache(), wanted, new Run(RANGE, false), trace);
    }

    @Test
    void whatIsLongerThanAPieceComesInSeveral() throws InterruptedException {
        assertThat(read(0, BLOB_BYTES)).hasValue(Arrays.copyOfRange(blob, (int) RANGE.offset(), (int) RANGE.end()));
        assertThat(asked).extracting(ByteRange::length).containsExactly(2L << 20, 1L << 20);
    }

    @Test
    void aHomeThatSendsLessIsNotBelieved() throws InterruptedException {
        assertThat(read(1, BLOB_BYTES)).isEmpty();
    }

    @Test
    void aHomeThatMeansAnotherBlobIsNotBelieved() throws InterruptedException {
        assertThat(read(0, BLOB_BYTES + 1)).isEmpty();
    }
}
