package ringpull.fetch.download;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import ringpull.core.trace.Journal;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.FetchFixture;
import ringpull.fetch.Recipe;
import ringpull.transport.Await;

/** What a download does with a recipe's result. */
class RebuildTest extends FetchFixture {
    private final AtomicInteger closed = new AtomicInteger();

    enum Fault {
        WRONG_BYTE,
        TOO_SHORT,
        TOO_LONG,
        WRONG_SIZE,
        FAILS,
        CRASHES,
        DECLINES
    }

    private interface Steps {
        Optional<Recipe.Reuse> write(Recipe.Output out) throws IOException, InterruptedException;
    }

    private void offer(long sizeBytes, Steps steps) {
        fetcher.rebuildWith((_, _) -> Optional.of(new Recipe() {
            @Override
            public long sizeBytes() {
                return sizeBytes;
            }

            @Override
            public Optional<Reuse> write(Output out) throws IOException, InterruptedException {
                return steps.write(out);
            }

            @Override
            public void close() {
                closed.incrementAndGet();
            }
        }));
    }

    private static Optional<Recipe.Reuse> copy(byte[] bytes, Recipe.Output out) throws IOException {
        for (int offset = 0; offset < bytes.length; offset += 700_001) {
            out.write(ByteBuffer.wrap(bytes, offset, Math.min(700_001, bytes.length - offset)));
        }
        return Optional.of(new Recipe.Reuse("old", 1234));
    }

    @Test
    void aRebuiltBlobIsStoredWithoutADownload() throws Exception {
        offer(BYTES, out -> copy(content, out));

        assertThat(finished(fetcher.deliver(request())).state()).isEqualTo(Fetch.State.VERIFIED);

        assertThat(stored()).isEqualTo(content);
        assertThat(origin.opens()).isZero();
        assertThat(metrics.get("ringpull.reused.bytes").counter().count()).isEqualTo(1234);
        assertThat(journal.of(digest)).extracting(Journal.Entry::event).containsExactly("reused", "proof");
        Await.until("the recipe is closed", () -> closed.get() == 1);
    }

    @Test
    void clientsKnowTheSizeButGetNoByteBeforeVerification() throws Exception {
        CountDownLatch written = new CountDownLatch(1);
        CountDownLatch seen = new CountDownLatch(1);
        offer(BYTES, out -> {
            out.write(ByteBuffer.wrap(content, 0, BYTES - 1));
            written.countDown();
            seen.await();
            return Optional.empty();
        });
        Delivery delivery = fetcher.deliver(request());
        Fetch fetch = ((Delivery.Arriving) delivery).fetch();
        written.await();

        assertThat(fetch.sizeBytes()).hasValue(BYTES);
        assertThat(fetch.releasedEnd(0)).isZero();
        seen.countDown();
        assertThat(finished(delivery).state()).isEqualTo(Fetch.State.VERIFIED);
    }

    @ParameterizedTest
    @EnumSource
    void aFailedRebuildEndsInOneOrdinaryDownload(Fault fault) throws Exception {
        byte[] wrong = Arrays.copyOf(
                content,
                switch (fault) {
                    case TOO_SHORT, WRONG_SIZE -> BYTES - 5;
                    case TOO_LONG -> BYTES + 5;
                    default -> BYTES;
                });
        wrong[7]++;
        offer(fault == Fault.WRONG_SIZE ? wrong.length : BYTES, out -> {
            Optional<Recipe.Reuse> reuse = copy(wrong, out);
            return switch (fault) {
                case FAILS -> throw new IOException("the base is gone");
                case CRASHES -> throw new IllegalStateException("a test's defect");
                case DECLINES -> Optional.empty();
                default -> reuse;
            };
        });

        assertThat(finished(fetcher.deliver(request())).state()).isEqualTo(Fetch.State.VERIFIED);

        assertThat(stored()).isEqualTo(content);
        assertThat(count("ringpull.received.bytes", "origin")).isEqualTo(BYTES);
        assertThat(metrics.find("ringpull.reused.bytes").counter()).isNull();
        assertThat(metrics.find("ringpull.proof.failures").counter()).isNull();
        assertThat(closed).hasValue(1);
    }
}
