package ringpull.store.rocksdb;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.store.TestBlob.CHUNK;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.BitSet;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.rocksdb.Options;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.LadderVerification;
import ringpull.core.blob.Verification;
import ringpull.core.config.Config;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;
import ringpull.store.TestBlob;
import ringpull.transport.Await;

/** Ladders in the index: of complete blobs, and of the front of partial ones. */
class KeptLadderTest {
    private static final int CHUNKS = 5;

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path state;

    private final TestBlob blob = TestBlob.of(1, CHUNKS * CHUNK + 1);

    private RocksBlobStore open() throws IOException {
        return RocksBlobStore.open(state, Config.Store.UNLIMITED, InstantSource.system());
    }

    private interface Tampering {
        void with(RocksDB db) throws RocksDBException;
    }

    private void tamper(Tampering tampering) throws RocksDBException {
        try (Options options = new Options();
                RocksDB db = RocksDB.open(options, state.resolve("index").toString())) {
            tampering.with(db);
        }
    }

    @Test
    void verifiesCompleteBlobWithItsLadderAfterRestart() throws IOException, StoreFull {
        try (RocksBlobStore store = open()) {
            blob.store(store);
        }
        try (RocksBlobStore store = open()) {
            Ladder ladder = store.ladder(blob.digest()).orElseThrow();
            assertThat(store.ladderPage(blob.digest(), 0)).contains(ladder.page(0));
            assertThat(store.ladderPage(blob.digest(), 1)).isEmpty();
            LadderVerification verification = new LadderVerification(blob.digest(), ladder);
            BitSet all = new BitSet();
            all.set(0, verification.links());
            try (BlobFile file = store.open(blob.digest()).orElseThrow()) {
                assertThat(verification.check(file, all)).isEqualTo(new BitSet());
            }
        }
    }

    @Test
    void theLadderGoesWithItsBlob() throws IOException, StoreFull, RocksDBException {
        try (RocksBlobStore store = open()) {
            blob.store(store);
            store.remove(blob.digest());
            assertThat(store.ladder(blob.digest())).isEmpty();
            store.keepLadder(blob.verification());
        }
        tamper(db -> assertThat(db.get(Records.key(Records.LADDER, blob.digest(), 0)))
                .isNull());
    }

    @Test
    void aDamagedPageIsNoLadderAndCanBeReplaced() throws IOException, StoreFull, RocksDBException {
        try (RocksBlobStore store = open()) {
            blob.store(store);
        }
        tamper(db -> {
            byte[] key = Records.key(Records.LADDER, blob.digest(), 0);
            byte[] value = db.get(key);
            value[3] ^= 1;
            db.put(key, value);
        });
        try (RocksBlobStore store = open()) {
            assertThat(store.find(blob.digest())).isPresent();
            assertThat(store.ladder(blob.digest())).isEmpty();
            store.keepLadder(blob.verification());
            assertThat(store.ladder(blob.digest())).isPresent();
        }
    }

    /** RocksDB takes no change any more once it has tried to merge a file with a damaged block. */
    @Test
    void aBlockOfLaddersThatRottedCostsNoBlobAndDoesNotStopTheIndex() throws Exception {
        try (RocksBlobStore store = open()) {
            blob.store(store);
        }
        rotLadder();
        AtomicInteger more = new AtomicInteger();
        Await.until("the damage is met", () -> {
            try (RocksBlobStore store = open()) { // each time the index has a file more, until they are merged
                assertThat(store.ladder(blob.digest())).isEmpty();
                TestBlob.of(100 + more.getAndIncrement(), 5).store(store);
            }
            return Files.exists(state.resolve("index.damaged"));
        });
        try (RocksBlobStore store = open()) {
            assertThat(store.blobs()).hasSize(1 + more.get());
            store.keepLadder(blob.verification());
            assertThat(store.ladder(blob.digest())).isPresent();
        }
    }

    /** Flips a bit on disk in the block that has the blob's ladder; large ones before and behind have blocks of their own. */
    private void rotLadder() throws IOException, RocksDBException {
        byte[] large = TestBlob.of(4, 8 << 10).bytes();
        byte[] last = new byte[Digest.SIZE_BYTES];
        Arrays.fill(last, (byte) 0xff);
        tamper(db -> {
            db.put(Records.key(Records.LADDER, Digest.ofBytes(new byte[Digest.SIZE_BYTES]), 0), large);
            db.put(
                    Records.key(Records.LADDER, blob.digest(), 0),
                    db.get(Records.key(Records.LADDER, blob.digest(), 0)));
            db.put(Records.key(Records.LADDER, blob.digest(), 1), large);
            db.put(Records.key(Records.LADDER, Digest.ofBytes(last), 0), large);
        });
        IndexFiles index = new IndexFiles(state);
        index.flush();
        Path file = index.file(".sst");
        byte[] bytes = Files.readAllBytes(file);
        byte[] page = blob.verification().ladder().page(0);
        int at = 0;
        while (!Arrays.equals(bytes, at, at + page.length, page, 0, page.length)) {
            at++;
        }
        bytes[at] ^= 1;
        Files.write(file, bytes);
    }

    @Test
    void verificationResumesAfterRestart() throws IOException, StoreFull, DigestMismatch {
        try (RocksBlobStore store = open()) {
            PartialBlob partial = store.receive(blob.digest(), blob.size());
            deliver(partial, 0, 3);
            hash(new Verification(blob.digest(), partial.rungs()), 3);
        }
        try (RocksBlobStore store = open()) {
            PartialBlob partial = store.receive(blob.digest(), blob.size());
            assertThat(partial.presentPrefixBytes()).isEqualTo(3L * CHUNK);
            Verification verification = new Verification(blob.digest(), partial.rungs());
            assertThat(verification.hashedBytes()).isEqualTo(3L * CHUNK);
            deliver(partial, 3, CHUNKS + 1);
            hash(verification, CHUNKS + 1);
            partial.complete(verification.finish(), "", "");
            assertThat(store.ladder(blob.digest()).orElseThrow().page(0))
                    .isEqualTo(blob.verification().ladder().page(0));
        }
    }

    /** A rung says what the bytes were: once they are forgotten, nobody may go on from it. */
    @Test
    void whatWasHashedIsForgottenWithTheBytes() throws IOException, StoreFull {
        try (RocksBlobStore store = open()) {
            PartialBlob partial = store.receive(blob.digest(), blob.size());
            deliver(partial, 0, 3);
            hash(new Verification(blob.digest(), partial.rungs()), 3);
        }
        try (RocksBlobStore store = open()) {
            PartialBlob partial = store.receive(blob.digest(), blob.size());
            partial.reset();
            assertThat(partial.rungs().count()).isZero();
            partial.write(0, ByteBuffer.allocate(2 * CHUNK));
            partial.received(new ByteRange(0, 2 * CHUNK));
        }
        try (RocksBlobStore store = open()) {
            PartialBlob partial = store.receive(blob.digest(), blob.size());
            assertThat(partial.presentPrefixBytes()).isEqualTo(2L * CHUNK);
            assertThat(partial.rungs().count()).isZero();
        }
    }

    @Test
    void onlyWhatIsPresentHasRungs() throws IOException, StoreFull {
        try (RocksBlobStore store = open()) {
            PartialBlob partial = store.receive(blob.digest(), blob.size());
            deliver(partial, 0, 2);
            // Written and hashed, but never said to have been received.
            blob.write(partial, 2L * CHUNK, CHUNK);
            hash(new Verification(blob.digest(), partial.rungs()), 3);
        }
        try (RocksBlobStore store = open()) {
            assertThat(store.receive(blob.digest(), blob.size()).rungs().count())
                    .isEqualTo(2);
        }
    }

    @Test
    void aMissingPageOfTheFrontCostsOnlyHashing() throws IOException, StoreFull, RocksDBException {
        try (RocksBlobStore store = open()) {
            PartialBlob partial = store.receive(blob.digest(), blob.size());
            deliver(partial, 0, 3);
            hash(new Verification(blob.digest(), partial.rungs()), 3);
        }
        tamper(db -> db.delete(Records.key(Records.LADDER, blob.digest(), 0)));
        try (RocksBlobStore store = open()) {
            PartialBlob partial = store.receive(blob.digest(), blob.size());
            assertThat(partial.presentPrefixBytes()).isEqualTo(3L * CHUNK);
            assertThat(partial.rungs().count()).isZero();
        }
    }

    @Test
    void aStoreFullOfLaddersOpensWithoutReadingThem() throws IOException, StoreFull, RocksDBException {
        TestBlob other = TestBlob.of(2, 3 * CHUNK);
        try (RocksBlobStore store = open()) {
            blob.store(store);
            other.store(store);
        }
        Digest none = TestBlob.of(3, 1).digest();
        // Were it read, it would be dropped as unreadable.
        tamper(db -> db.put(Records.key(Records.LADDER, none, 7), new byte[] {1}));
        try (RocksBlobStore store = open()) {
            assertThat(store.blobs()).hasSize(2);
            assertThat(store.ladder(other.digest())).isPresent();
        }
        tamper(db -> assertThat(db.get(Records.key(Records.LADDER, none, 7))).isEqualTo(new byte[] {1}));
    }

    private void deliver(PartialBlob partial, int from, int end) throws IOException {
        for (int chunk = from; chunk < end; chunk++) {
            blob.deliver(partial, chunk);
        }
    }

    private void hash(Verification verification, int end) {
        int from = (int) verification.hashedBytes();
        verification.update(ByteBuffer.wrap(blob.bytes(), from, Math.min(blob.size(), end * CHUNK) - from));
    }
}
