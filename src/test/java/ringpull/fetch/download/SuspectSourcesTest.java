package ringpull.fetch.download;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.FetchFixture;
import ringpull.fetch.TestHolders;
import ringpull.fetch.service.Fetcher;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.store.BlobStore;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;
import ringpull.transport.memory.MemoryTransport;

/** Tests holders that report a wrong size, the removal of corrupt bytes, and clients that name an origin late. */
class SuspectSourcesTest extends FetchFixture {
    @Test
    void aSmallerSizeThatALiarTellsIsSettledByTheOrigin() throws Exception {
        ring.announce(digest, TestHolders.member(1), 10);

        assertThat(finished(fetcher.deliver(request())).state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(stored()).isEqualTo(content);
    }

    @ParameterizedTest
    @ValueSource(longs = {10, BYTES - 1, BYTES + 1, 3L * BYTES, Chunk.BLOB_BYTES_MAX})
    void withoutOriginVerificationDecidesSizeEvenAgainstMajority(long falseSize) throws Exception {
        neighbour(1, content);
        liar(2, falseSize);
        liar(3, falseSize);

        assertThat(finished(fetcher.deliver(bare())).state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(stored()).isEqualTo(content);
    }

    @Test
    void whatTheOriginSaysOfTheSizeLetsTheHoldersThatAgreeGoOn() throws Exception {
        neighbour(1, content);
        neighbour(2, content);
        for (int liar = 3; liar <= 6; liar++) {
            ring.announce(digest, TestHolders.member(liar), BYTES + Chunk.SIZE_BYTES);
        }

        assertThat(finished(fetcher.deliver(request())).state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(stored()).isEqualTo(content);
        assertThat(count("ringpull.received.bytes", "peer")).isEqualTo(BYTES);
        assertThat(journal.of(digest))
                .anyMatch(entry ->
                        entry.source().equals("node-3") && entry.detail().contains("and the blob has"));
    }

    @Test
    void anOriginThatAgreesWithNobodyAboutTheSizeDoesNotKeepTheFetchFromAnHonestHolder() throws Exception {
        neighbour(1, content);
        ring.announce(digest, TestHolders.member(2), 10);
        origin.put(REPOSITORY, ContentKind.BLOB, digest, "application/x-layer", bytes(BYTES + 5, 2));
        origin.authentic(false);

        assertThat(finished(fetcher.deliver(request())).state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(stored()).isEqualTo(content);
    }

    @Test
    void bytesThatWereRefutedDoNotWaitForTheNextFetch() throws Exception {
        origin.put(REPOSITORY, ContentKind.BLOB, digest, "application/x-layer", bytes(BYTES, 2));
        origin.authentic(false);
        assertThat(finished(fetcher.deliver(request())).state()).isEqualTo(Fetch.State.FAILED);

        origin.put(REPOSITORY, ContentKind.BLOB, digest, "application/x-layer", content);

        assertThat(store.partials()).isEmpty();
        assertThat(finished(fetcher.deliver(request())).state()).isEqualTo(Fetch.State.VERIFIED);
    }

    @Test
    void bytesOfAnEarlierLifeThatAreNotTheBlobAreFetchedAgain() throws Exception {
        PartialBlob left = store.receive(digest, BYTES);
        left.write(0, ByteBuffer.wrap(bytes(BYTES, 2)));
        left.received(new ByteRange(0, BYTES));
        left.close();

        assertThat(finished(fetcher.deliver(request())).state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(stored()).isEqualTo(content);
    }

    /** As of a disk with a bad sector: reading a directory fails, too. */
    @Test
    void bytesThatCannotBeReadAgainDoNotWaitForTheNextFetch() throws Exception {
        BlobStore unreadable = (BlobStore) Proxy.newProxyInstance(
                BlobStore.class.getClassLoader(), new Class<?>[] {BlobStore.class}, (_, asked, arguments) -> {
                    Object answer = asked.invoke(store, arguments);
                    return answer instanceof PartialBlob partial ? unreadable(partial) : answer;
                });
        Fetcher fromBadDisk = fetcher(unreadable);
        toClose.add(fromBadDisk);

        assertThat(finished(fromBadDisk.deliver(request())).state()).isEqualTo(Fetch.State.FAILED);

        assertThat(store.partials()).isEmpty();
    }

    private PartialBlob unreadable(PartialBlob partial) {
        return (PartialBlob) Proxy.newProxyInstance(
                BlobStore.class.getClassLoader(),
                new Class<?>[] {PartialBlob.class},
                (_, asked, arguments) -> asked.getName().equals("open")
                        ? new BlobFile(digest, BYTES, FileChannel.open(directory))
                        : asked.invoke(partial, arguments));
    }

    @Test
    void blobReceivedBeforeRestartIsVerifiedWithoutAnySource() throws Exception {
        PartialBlob left = store.receive(digest, BYTES);
        left.write(0, ByteBuffer.wrap(content));
        left.received(new ByteRange(0, BYTES));
        left.close();
        Repository empty = new Repository("empty.test", "team/model");

        Delivery delivery = fetcher.deliver(new BlobRequest(digest, ContentKind.BLOB, Optional.of(empty)));

        assertThat(finished(delivery).state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(stored()).isEqualTo(content);
        assertThat(origin.opens()).isZero();
    }

    /** Before it answers, the blob comes into the store by other means. */
    private final class LateOrigin implements Origin {
        @Override
        public TagAnswer resolve(Source repository, String tag) throws OriginException {
            return origin.resolve(repository, tag);
        }

        @Override
        public OriginStream open(Source repository, ContentKind kind, Digest blob, long offset) throws OriginException {
            try {
                store(store, digest, content);
            } catch (IOException | StoreFull | DigestMismatch e) {
                throw new AssertionError(e);
            }
            return origin.open(repository, kind, blob, offset);
        }

        @Override
        public OriginStream openRun(Source repository, Digest blob, ByteRange run) throws OriginException {
            return origin.openRun(repository, blob, run);
        }

        @Override
        public void close() {}
    }

    @Test
    void aBlobThatComesIntoTheStoreWhileItsSourceIsAskedIsTakenFromThere() throws Exception {
        Fetcher slow = fetcher(store, new LateOrigin());
        toClose.add(slow);

        assertThat(finished(slow.deliver(request())).state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(stored()).isEqualTo(content);
    }

    /** The first holder breaks off in mid-way, and what it left is wrong: the second need not answer for it. */
    @Test
    void aHolderIsAskedAgainForWhatAnotherOneBegan() throws Exception {
        neighbour(2, content);
        byte[] wrong = bytes(BYTES, 2);
        transport.serve(TestHolders.address(1), serving(wrong));
        transport.fault(TestHolders.address(1), new MemoryTransport.Fault.BreakAfter(Chunk.SIZE_BYTES));
        ring.announce(digest, TestHolders.member(1), BYTES);

        for (int i = 0; i < 2 && store.find(digest).isEmpty(); i++) {
            finished(fetcher.deliver(bare()));
        }

        assertThat(stored()).isEqualTo(content);
    }

    @Test
    void aClientThatNamesARegistryBringsItIntoTheFetchThatBeganWithout() throws Exception {
        neighbour(1, content);
        transport.fault(TestHolders.address(1), new MemoryTransport.Fault.HoldAfter(Chunk.SIZE_BYTES));
        Delivery bare = fetcher.deliver(bare());

        Delivery named = fetcher.deliver(request());
        transport.fault(TestHolders.address(1), new MemoryTransport.Fault.Refuse());

        assertThat(finished(named).state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(finished(bare).state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(named).isEqualTo(bare);
        assertThat(origin.opens()).isPositive();
        assertThat(store.find(digest).orElseThrow().sources()).containsExactly(REPOSITORY.toString());
    }

    @Test
    void aClientThatNamesAnotherRegistryBringsThatInToo() throws Exception {
        Repository empty = new Repository("empty.test", "team/model");
        neighbour(1, content);
        transport.fault(TestHolders.address(1), new MemoryTransport.Fault.HoldAfter(Chunk.SIZE_BYTES));
        Delivery first = fetcher.deliver(new BlobRequest(digest, ContentKind.BLOB, Optional.of(empty)));

        Delivery second = fetcher.deliver(request());
        transport.fault(TestHolders.address(1), new MemoryTransport.Fault.Refuse());

        assertThat(finished(second).state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(finished(first).state()).isEqualTo(Fetch.State.VERIFIED);
    }

    /** The race between a fetch that is about to fail and the client that could have helped it. */
    @Test
    void aClientThatNamesARegistryNeverGetsTheFailureOfAFetchThatKnewNone() throws Exception {
        for (int round = 0; round < 200; round++) {
            byte[] blob = bytes(1000, 100 + round);
            Digest name = origin.put(REPOSITORY, ContentKind.BLOB, "application/x-layer", blob);
            ring.announce(name, TestHolders.member(9), blob.length);
            Delivery bare = fetcher.deliver(new BlobRequest(name, ContentKind.BLOB, Optional.empty()));
            if (round % 2 == 0) {
                finished(bare);
            }

            Delivery named = fetcher.deliver(new BlobRequest(name, ContentKind.BLOB, Optional.of(REPOSITORY)));

            if (named instanceof Delivery.Complete complete) {
                complete.file().close();
            } else {
                assertThat(finished(named).state()).isEqualTo(Fetch.State.VERIFIED);
            }
        }
    }
}
