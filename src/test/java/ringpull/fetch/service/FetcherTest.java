package ringpull.fetch.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.catalog.tag.LocalTags;
import ringpull.catalog.tag.MemoryTags;
import ringpull.catalog.tag.Tags;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Source;
import ringpull.core.config.TestConfig;
import ringpull.core.limits.ClientShare;
import ringpull.core.metrics.Meters;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.FetchFixture;
import ringpull.fetch.Sources;
import ringpull.fetch.TestFetchers;
import ringpull.fetch.TestHolders;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.store.memory.MemoryBlobStore;
import ringpull.transport.Await;
import ringpull.transport.memory.MemoryTransport;

/** A blob's whole journey, over the in-memory adapters that ship. */
class FetcherTest extends FetchFixture {
    @Test
    void aClientCannotStartMoreDownloadsThanItsShare() throws Exception {
        ClientShare client = ClientShare.ALL.share(1.0 / ClientShare.DOWNLOADS_MAX);
        ClientShare.Slot only = client.tryAcquire(ClientShare.Work.DOWNLOAD).orElseThrow();
        FutureTask<Delivery> refused = new FutureTask<>(() -> fetcher.deliver(request()));
        client.serve(refused);
        assertThat(refused.get()).isInstanceOf(Delivery.Nowhere.class);

        only.close();
        FutureTask<Delivery> started = new FutureTask<>(() -> fetcher.deliver(request()));
        client.serve(started);

        assertThat(finished(started.get()).state()).isEqualTo(Fetch.State.VERIFIED);
        Await.until(
                "the slot is free",
                () -> client.tryAcquire(ClientShare.Work.DOWNLOAD).isPresent());
    }

    @Test
    void aBlobThatANeighbourHoldsIsNotAskedOfTheOrigin() throws Exception {
        neighbour(1, content);

        Fetch fetch = finished(fetcher.deliver(request()));

        assertThat(fetch.state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(origin.opens()).isZero();
        assertThat(stored()).isEqualTo(content);
        assertThat(count("ringpull.received.bytes", "peer")).isEqualTo(BYTES);
        assertThat(metrics.get("ringpull.proof.wait.seconds").counter().count()).isPositive();
    }

    @Test
    void aBlobThatNobodyHoldsComesFromTheOriginOnceForAllWhoWait() throws Exception {
        Set<Fetch> fetches = new HashSet<>();
        for (int i = 0; i < 20; i++) {
            if (fetcher.deliver(request()) instanceof Delivery.Arriving(Fetch fetch)) {
                fetches.add(fetch);
            }
        }

        for (Fetch fetch : fetches) {
            assertThat(finished(new Delivery.Arriving(fetch)).state()).isEqualTo(Fetch.State.VERIFIED);
        }
        assertThat(origin.bytesRead()).isEqualTo(BYTES);
        assertThat(stored()).isEqualTo(content);
    }

    @Test
    void aHolderThatBreaksOffGivesItsRunToTheOthers() throws Exception {
        neighbour(1, content);
        neighbour(2, content);
        transport.fault(TestHolders.address(1), new MemoryTransport.Fault.BreakAfter(Chunk.SIZE_BYTES + 5));

        assertThat(finished(fetcher.deliver(request())).state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(origin.opens()).isZero();
        assertThat(stored()).isEqualTo(content);
    }

    @Test
    void whatDeadHoldersLackComesFromTheOriginFromTheFirstMissingByte() throws Exception {
        neighbour(1, content);
        transport.fault(TestHolders.address(1), new MemoryTransport.Fault.BreakAfter(2 * Chunk.SIZE_BYTES));

        assertThat(finished(fetcher.deliver(request())).state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(origin.bytesRead()).isLessThan(BYTES);
        assertThat(stored()).isEqualTo(content);
        assertThat(journal.of(digest)).anyMatch(entry -> entry.event().equals("fallback"));
    }

    @Test
    void oneFlippedBitOnANeighbourIsFoundFetchedElsewhereAndCounted() throws Exception {
        neighbour(1, content);
        neighbour(2, content);
        transport.fault(TestHolders.address(1), new MemoryTransport.Fault.Flip(3));
        transport.fault(TestHolders.address(2), new MemoryTransport.Fault.Flip(4));

        Fetch fetch = finished(fetcher.deliver(request()));

        assertThat(fetch.state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(stored()).isEqualTo(content);
        assertThat(count("ringpull.proof.failures", "peer")).isEqualTo(1);
    }

    @Test
    void withoutAnOriginALiarAmongHoldersIsFoundByAskingOneAtATime() throws Exception {
        neighbour(1, content);
        neighbour(2, content);
        transport.fault(TestHolders.address(1), new MemoryTransport.Fault.Flip(3));
        origin.reachable(false);

        assertThat(finished(fetcher.deliver(request())).state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(stored()).isEqualTo(content);
    }

    @Test
    void anOriginThatSendsAlmostNothingPerRequestIsGivenUp() throws Exception {
        origin.breakOffAfter(100);

        assertThat(finished(fetcher.deliver(request())).state()).isEqualTo(Fetch.State.FAILED);
        assertThat(origin.opens()).isLessThanOrEqualTo(4);
    }

    /** Among so many downloads, some fail before the request that has started them returns. */
    @Test
    void aDownloadThatFailsAtOnceIsNotRepeatedForTheSameRequest() throws Exception {
        for (int i = 0; i < 500; i++) {
            Digest missing = Digest.of(bytes(8, i));

            finished(fetcher.deliver(new BlobRequest(missing, ContentKind.BLOB, Optional.of(REPOSITORY))));

            assertThat(journal.of(missing))
                    .filteredOn(entry -> entry.event().equals("failed"))
                    .hasSize(1);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {100_001, 2 * Chunk.SIZE_BYTES})
    void anOriginThatBreaksOffIsAskedAgainWhereItStopped(int bytes) throws Exception {
        origin.breakOffAfter(bytes);

        assertThat(finished(fetcher.deliver(request())).state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(origin.opens()).isGreaterThan(1);
        assertThat(stored()).isEqualTo(content);
    }

    @Test
    void bytesOfAnOriginThatAreNotTheBlobAreNeitherReleasedNorStored() throws Exception {
        origin.put(REPOSITORY, ContentKind.BLOB, digest, "application/x-layer", bytes(BYTES, 2));
        origin.authentic(false);

        Fetch fetch = finished(fetcher.deliver(request()));

        assertThat(fetch.state()).isEqualTo(Fetch.State.FAILED);
        assertThat(fetch.failureReason()).isEqualTo(Reason.ORIGIN_INCONSISTENT);
        assertThat(fetch.releasedEnd(0)).isZero();
        assertThat(store.find(digest)).isEmpty();
    }

    /** As a registry does that is configured with several endpoints. */
    private final class SeveralEndpoints implements Origin {
        @Override
        public TagAnswer resolve(Source repository, String tag) throws OriginException {
            return origin.resolve(repository, tag);
        }

        @Override
        public OriginStream open(Source repository, ContentKind kind, Digest digest, long offsetBytes)
                throws OriginException {
            return origin.open(repository, kind, digest, offsetBytes);
        }

        @Override
        public OriginStream openRun(Source repository, Digest digest, ByteRange run) throws OriginException {
            return origin.openRun(repository, digest, run);
        }

        @Override
        public boolean markSuspect(Source repository, Digest digest) {
            origin.put(repository, ContentKind.BLOB, digest, "application/x-layer", content);
            return true;
        }

        @Override
        public void close() {}
    }

    @Test
    void anOriginThatHasOtherSourcesIsAskedAgainAfterWrongBytes() throws Exception {
        origin.put(REPOSITORY, ContentKind.BLOB, digest, "application/x-layer", bytes(BYTES, 2));
        origin.authentic(false);
        Sources sources = Sources.of(ring, transport, new SeveralEndpoints());
        try (Fetcher other = TestFetchers.of(store, sources, journal, new Meters(metrics))) {
            assertThat(finished(other.deliver(request())).state()).isEqualTo(Fetch.State.VERIFIED);
        }
        assertThat(stored()).isEqualTo(content);
    }

    @Test
    void anAuthenticOriginMayLieAndStillNeverGetsItsLastChunkReleased() throws Exception {
        origin.put(REPOSITORY, ContentKind.BLOB, digest, "application/x-layer", bytes(BYTES, 2));
        origin.authentic(true);

        Fetch fetch = finished(fetcher.deliver(request()));

        assertThat(fetch.state()).isEqualTo(Fetch.State.FAILED);
        assertThat(fetch.releasedEnd(0)).isLessThanOrEqualTo(Chunk.lastOffset(BYTES));
        assertThat(store.find(digest)).isEmpty();
    }

    @Test
    void aFalseSizeDoesNotPassForAFullDisk() throws Exception {
        neighbour(1, content);
        ring.announce(digest, TestHolders.member(1), Chunk.BLOB_BYTES_MAX);

        assertThat(finished(fetcher.deliver(request())).state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(stored()).isEqualTo(content);
    }

    @Test
    void aStaleHintIsForgottenAndTheOriginAsked() throws Exception {
        transport.serve(TestHolders.address(1), wanted -> Optional.empty());
        ring.announce(digest, TestHolders.member(1), BYTES);

        assertThat(finished(fetcher.deliver(request())).state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(ring.disowned()).containsExactly(TestHolders.member(1).id());
    }

    @Test
    void withoutARegistryAndWithoutHoldersThereIsNothingToWaitFor() throws Exception {
        Delivery delivery = fetcher.deliver(new BlobRequest(digest, ContentKind.BLOB, Optional.empty()));

        assertThat(delivery)
                .isInstanceOfSatisfying(
                        Delivery.Nowhere.class,
                        nowhere -> assertThat(nowhere.reason()).isEqualTo(Reason.NOT_HELD));
    }

    @Test
    void aFullStoreLetsAnAuthenticOriginsBytesGoPast() throws Exception {
        origin.authentic(true);
        try (MemoryBlobStore full = MemoryBlobStore.create(TestConfig.quota(1000), InstantSource.system());
                Fetcher tight = fetcher(full)) {
            Fetch first = finished(tight.deliver(request()));
            assertThat(first.failureReason()).isEqualTo(Reason.STORE_FULL);

            assertThat(tight.deliver(request())).isInstanceOfSatisfying(Delivery.PassThrough.class, past -> {
                assertThat(past.stream().sizeBytes()).isEqualTo(BYTES);
                past.stream().close();
            });
        }
    }

    @Test
    void aBlobThatDidNotFitIsNotStartedEarly() throws Exception {
        try (MemoryBlobStore full = MemoryBlobStore.create(TestConfig.quota(1000), InstantSource.system());
                Fetcher tight = fetcher(full)) {
            assertThat(finished(tight.deliver(request())).failureReason()).isEqualTo(Reason.STORE_FULL);
            Await.until("the download's end", () -> !tight.isBusy());
            int opens = origin.opens();

            tight.startEarly(request());

            Await.until("any download's end", () -> !tight.isBusy());
            assertThat(origin.opens()).isEqualTo(opens);
        }
    }

    @Test
    void aBlobInTheStoreIsDeliveredFromThereAndItsSourceNoted() throws Exception {
        finished(fetcher.deliver(request()));

        Delivery again = fetcher.deliver(request());

        assertThat(again).isInstanceOfSatisfying(Delivery.Complete.class, complete -> {
            assertThat(complete.mediaType()).isEqualTo("application/x-layer");
            toClose.add(complete.file());
        });
        assertThat(store.find(digest).orElseThrow().sources()).contains("registry.test/team/model");
    }

    @Test
    void aTagComesFromTheOriginAndFromItsRecordOnlyWhileThatCannotBeReached() throws Exception {
        Digest manifest = origin.put(REPOSITORY, ContentKind.MANIFEST, "application/x-manifest", bytes(50, 3));
        origin.tag(REPOSITORY, "v1", manifest);
        ImageName name = new ImageName(REPOSITORY, "v1");
        Instant[] now = {Instant.ofEpochSecond(1_000_000)};
        try (LocalTags tags = LocalTags.of(origin, new MemoryTags(), Duration.ofHours(24), () -> now[0])) {
            assertThat(resolved(tags.resolve(name)).earlier()).isEmpty();

            origin.reachable(false);
            now[0] = now[0].plus(Duration.ofHours(23));
            assertThat(resolved(tags.resolve(name)).earlier())
                    .hasValueSatisfying(earlier -> assertThat(earlier.age()).isEqualTo(Duration.ofHours(23)));

            now[0] = now[0].plus(Duration.ofHours(2));
            assertThat(tags.resolve(name)).isInstanceOf(Tags.TagOutcome.Unresolved.class);

            origin.reachable(true);
            assertThat(tags.resolve(new ImageName(REPOSITORY, "gone")))
                    .isInstanceOfSatisfying(
                            Tags.TagOutcome.Unresolved.class,
                            gone -> assertThat(gone.reason()).isEqualTo(Reason.NOT_FOUND));
        }
    }

    private static Tags.TagOutcome.Resolved resolved(Tags.TagOutcome outcome) {
        assertThat(outcome).isInstanceOf(Tags.TagOutcome.Resolved.class);
        return (Tags.TagOutcome.Resolved) outcome;
    }

    @Test
    void aHangUpWhileAStoredManifestIsReadIsNoFailureOfTheStore() throws Exception {
        byte[] manifest = bytes(100, 2);
        store(store, Digest.of(manifest), manifest);
        BlobRequest request = new BlobRequest(Digest.of(manifest), ContentKind.MANIFEST, Optional.empty());

        try {
            Thread.currentThread().interrupt();
            assertThatThrownBy(() -> fetcher.deliver(request)).isInstanceOf(InterruptedException.class);
        } finally {
            var _ = Thread.interrupted();
        }

        assertThat(stored(request.digest())).isEqualTo(manifest);
    }
}
