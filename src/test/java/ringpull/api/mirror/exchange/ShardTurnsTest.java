package ringpull.api.mirror.exchange;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.api.mirror.Content;
import ringpull.api.mirror.ScriptedFetch;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Source;
import ringpull.fetch.BlobRequest;

class ShardTurnsTest {
    private final AtomicLong nanos = new AtomicLong();
    private final ShardTurns turns = new ShardTurns(nanos::get);
    private final Content content = Content.random(1, 10_000);

    private int shardBytes = 1 << 30;

    private Optional<ShardTurns.Turn> join(String file) {
        return turns.join(
                new BlobRequest(
                        content.digest(),
                        ContentKind.BLOB,
                        Optional.of(new Source.Hub("team/model/resolve/main/" + file))),
                shardBytes);
    }

    private ShardTurns.Turn shard(int number) {
        return join("model-0000" + number + "-of-00008.safetensors").orElseThrow();
    }

    @ParameterizedTest
    @CsvSource({"800, 800, 2", "800, 400, 4", "800, 100, 8", "0, 0, 8"})
    void downloadsAreAddedUntilTheLinkIsBusy(int linkRate, int fileRate, int expected, @TempDir Path temp)
            throws Exception {
        List<ShardTurns.Turn> shards =
                IntStream.rangeClosed(1, 8).mapToObj(this::shard).toList();
        List<ScriptedFetch> running = new ArrayList<>();
        for (int second = 0; second < 10; second++) {
            while (running.size() < 8 && shards.get(running.size()).await(Duration.ZERO)) {
                running.add(new ScriptedFetch(temp, content));
                shards.get(running.size() - 1).started(running.getLast());
            }
            for (ScriptedFetch fetch : running) {
                fetch.release((int) fetch.receivedBytes() + Math.min(fileRate, linkRate / running.size()));
            }
            nanos.addAndGet(TimeUnit.SECONDS.toNanos(1));
        }

        assertThat(running).hasSize(expected);
    }

    /** Rates are in MiB for each tenth of a second. */
    @ParameterizedTest
    @CsvSource({"8, 2, 4", "2, 2, 2"})
    void smallShardsStartWithinHalfASecondUnlessTheLinkIsFull(
            int linkRate, int fileRate, int expected, @TempDir Path temp) throws Exception {
        shardBytes = 8 << 20;
        Content shard = Content.random(2, 12 << 20);
        List<ShardTurns.Turn> shards =
                IntStream.rangeClosed(1, 4).mapToObj(this::shard).toList();
        List<ScriptedFetch> running = new ArrayList<>();
        for (int tenth = 0; tenth < 5; tenth++) {
            while (running.size() < 4 && shards.get(running.size()).await(Duration.ZERO)) {
                running.add(new ScriptedFetch(temp, shard));
                shards.get(running.size() - 1).started(running.getLast());
            }
            for (ScriptedFetch fetch : running) {
                fetch.release((int) fetch.receivedBytes() + (Math.min(fileRate, linkRate / running.size()) << 20));
            }
            nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(100));
        }

        assertThat(running).hasSize(expected);
    }

    @Test
    void aLateStartAndASlowSecondDoNotEndTheOrder(@TempDir Path temp) throws Exception {
        List<ShardTurns.Turn> shards =
                IntStream.rangeClosed(1, 8).mapToObj(this::shard).toList();
        ScriptedFetch link = new ScriptedFetch(temp, content);
        shards.getFirst().started(link);
        for (int rate : List.of(100, 800, 800, 200, 800, 800)) {
            link.release((int) link.receivedBytes() + rate);
            nanos.addAndGet(TimeUnit.SECONDS.toNanos(1));
            assertThat(shards.get(3).await(Duration.ZERO)).isFalse();
        }

        shards.getFirst().close();
        assertThat(shards.get(3).await(Duration.ZERO))
                .as("two are enough again")
                .isFalse();
    }

    @Test
    void theLowestShardIsNextAndOtherFilesDoNotWait() throws Exception {
        ShardTurns.Turn first = shard(1);
        ShardTurns.Turn third = shard(3);
        ShardTurns.Turn second = shard(2);
        assertThat(second.await(Duration.ZERO)).isFalse();
        assertThat(join("model.safetensors")).isEmpty();
        assertThat(join("other-00002-of-00008.bin").orElseThrow().await(Duration.ZERO))
                .isTrue();

        first.close();

        assertThat(third.await(Duration.ZERO)).isFalse();
        assertThat(second.await(Duration.ZERO)).isTrue();
    }
}
