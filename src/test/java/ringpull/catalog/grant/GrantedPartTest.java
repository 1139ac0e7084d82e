package ringpull.catalog.grant;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.RateLimiter;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.PlainBlobs;
import ringpull.fetch.Sources;
import ringpull.fetch.TestFetchers;
import ringpull.fetch.TestHolders;
import ringpull.fetch.range.BlobPart;
import ringpull.fetch.service.Fetcher;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.Origins;
import ringpull.origin.RateLimitedOrigin;
import ringpull.origin.memory.MemoryOrigin;
import ringpull.store.memory.MemoryBlobStore;
import ringpull.transport.Await;
import ringpull.transport.memory.MemoryTransport;

/** Private layers are read with the credentials of the clients that are waiting for them. */
class GrantedPartTest {
    private static final Repository REPOSITORY = new Repository("registry.test", "team/app");
    private static final int LAYER_BYTES = 5 << 20;

    private final byte[] layer = layer();
    private final MemoryOrigin registry = new MemoryOrigin();
    private final Digest digest = registry.put(REPOSITORY, ContentKind.BLOB, "", layer);
    private final BlobRequest request = new BlobRequest(digest, ContentKind.BLOB, Optional.of(REPOSITORY));
    private final List<Source> asked = new CopyOnWriteArrayList<>();
    private final List<Grant> refused = new CopyOnWriteArrayList<>();
    private final CountDownLatch answers = new CountDownLatch(1);
    private final Origin origin = new Origins(new Guarded(), new MemoryOrigin(), new MemoryOrigin(), refused::add);
    private final MemoryBlobStore store = MemoryBlobStore.create();
    private final Fetcher fetcher = TestFetchers.of(
            store,
            Sources.of(new TestHolders(), new MemoryTransport(), origin),
            new Journal(InstantSource.system()),
            new Meters(new SimpleMeterRegistry()));

    GrantedPartTest() throws IOException {}

    /** Refuses all credentials but one. The first stream ends early, so that a download must open another. */
    private final class Guarded extends RateLimitedOrigin {
        Guarded() {
            super(registry, RateLimiter.NONE);
        }

        @Override
        public OriginStream open(Source source, ContentKind kind, Digest wanted, long offset)
                throws OriginException, InterruptedException {
            asked.add(source);
            answers.await();
            return asked.size() == 1
                    ? super.openRun(REPOSITORY, wanted, new ByteRange(0, 1 << 20))
                    : super.open(check(source), kind, wanted, offset);
        }

        @Override
        public OriginStream openRun(Source source, Digest wanted, ByteRange run)
                throws OriginException, InterruptedException {
            if (source.equals(grant("expired"))) {
                asked.add(source);
                answers.await();
            }
            return super.openRun(check(source), wanted, run);
        }

        private Source check(Source source) throws OriginException {
            if (!source.equals(grant("ours"))) {
                throw new OriginException.Denied("401");
            }
            return REPOSITORY;
        }
    }

    private static byte[] layer() {
        byte[] bytes = new byte[LAYER_BYTES];
        new Random(1).nextBytes(bytes);
        return bytes;
    }

    private Grant grant(String token) {
        return new Grant(REPOSITORY, ContentKind.BLOB, digest, "a/layer", LAYER_BYTES, "Bearer " + token);
    }

    private GrantedBlob open(String token) {
        return new GrantedBlob(grant(token), ScriptedAccess.NAMES.name(REPOSITORY.registry(), digest), fetcher);
    }

    @AfterEach
    void close() throws IOException {
        fetcher.close();
        store.close();
    }

    @Test
    void aPartCostsNoMoreThanItself() throws Exception {
        try (GrantedBlob granted = open("ours")) {
            Delivery delivery = granted.deliver(request.only(new BlobPart.End(500)));

            assertThat(PlainBlobs.part(delivery, LAYER_BYTES))
                    .isEqualTo(Arrays.copyOfRange(layer, LAYER_BYTES - 500, LAYER_BYTES));
            assertThat(registry.bytesRead()).isEqualTo(500);
        }
    }

    @Test
    void aPartIsReadAgainIfAnotherClientsCredentialWasRefused() throws Exception {
        BlobRequest part = request.only(new BlobPart.End(500));
        try (GrantedBlob expired = open("expired");
                GrantedBlob valid = open("ours")) {
            Thread.ofPlatform().start(new FutureTask<>(() -> expired.deliver(part)));
            Await.until("the first request to the registry", () -> !asked.isEmpty());
            FutureTask<Delivery> second = new FutureTask<>(() -> valid.deliver(part));
            Thread waiting = Thread.ofPlatform().start(second);
            Await.until("the second client to wait", () -> waiting.getState() == Thread.State.TIMED_WAITING);

            answers.countDown();

            assertThat(second.get()).isInstanceOfSatisfying(Delivery.Part.class, Delivery::release);
        }
    }

    @Test
    void aDownloadContinuesWithTheCredentialsOfClientsThatAreStillWaiting() throws Exception {
        Fetch fetch;
        try (GrantedBlob first = open("first")) {
            fetch = ((Delivery.Arriving) first.deliver(request)).fetch();
            Await.until("the first request to the registry", () -> !asked.isEmpty());
        }
        try (GrantedBlob valid = open("ours");
                GrantedBlob expired = open("expired")) {
            var _ = valid.deliver(request);
            var _ = expired.deliver(request);
            for (int client = 0; client < 20; client++) {
                try (GrantedBlob gone = open("gone" + client)) {
                    var _ = gone.deliver(request);
                }
            }
            answers.countDown();

            Await.until(
                    "the download",
                    () -> store.find(ScriptedAccess.NAMES.name(REPOSITORY.registry(), digest))
                                    .isPresent()
                            || fetch.state() == Fetch.State.FAILED);
        }

        assertThat(fetch.state()).isNotEqualTo(Fetch.State.FAILED);
        assertThat(asked).containsExactly(grant("first"), grant("expired"), grant("ours"));
        assertThat(refused).containsExactly(grant("expired"));
    }
}
