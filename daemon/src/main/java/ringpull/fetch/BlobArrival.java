package ringpull.fetch;

import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.blob.BlobFile;
import ringpull.blob.ByteRange;
import ringpull.blob.ContentKind;
import ringpull.blob.Digest;
import ringpull.blob.PrivateTail;
import ringpull.blob.ProvenBlob;
import ringpull.fetch.proof.LinkProof;
import ringpull.fetch.proof.Proving;
import ringpull.fetch.proof.Verdict;
import ringpull.fetch.swarm.Arrival;
import ringpull.ring.Member;
import ringpull.store.BlobStore;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;
import ringpull.store.StoredBlob;

/**
 * The file in which a journey's blob arrives, and the proof that follows it. Owned by the journey's thread; what {@link Arrival}
 * allows comes from others, too.
 */
final class BlobArrival implements Arrival, AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(BlobArrival.class);

    private final BlobRequest request;
    private final BlobStore store;
    private final BlobFetch fetch;
    private final Proving proving;
    private final SizeCheck sizes;
    private final NamedSizes namedSizes;
    private @Nullable PartialBlob partial;

    /** Whether bytes of an earlier attempt are among those present, or of an earlier life of the daemon: then nobody is blamed. */
    private boolean resumed;

    /** Whether the bytes that are present were refuted and not forgotten yet: nobody may go on with them. */
    private boolean refuted;

    /** @param namedSizes learns what a manifest names */
    BlobArrival(
            BlobRequest request,
            BlobStore store,
            BlobFetch fetch,
            Proving proving,
            SizeCheck sizes,
            NamedSizes namedSizes) {
        this.request = request;
        this.store = store;
        this.fetch = fetch;
        this.proving = proving;
        this.sizes = sizes;
        this.namedSizes = namedSizes;
    }

    Digest digest() {
        return request.digest();
    }

    /** The blob, if it came into the store since it was asked for. */
    Optional<StoredBlob> stored() {
        return store.find(digest());
    }

    @Override
    public PartialBlob openAsSaid(long sizeBytes) throws StoreFull, IOException, InterruptedException {
        if (partial == null || partial.sizeBytes() != sizeBytes) {
            sizes.check(sizeBytes);
        }
        return open(sizeBytes);
    }

    /** The file for a blob of this size, which nobody needs to doubt. */
    PartialBlob open(long sizeBytes) throws StoreFull, IOException {
        PartialBlob blob = partial;
        if (blob != null && blob.sizeBytes() != sizeBytes) {
            discard();
            blob = null;
        }
        if (blob == null) {
            blob = store.receive(digest(), sizeBytes);
            partial = blob;
            resumed = blob.presentBytes() > 0;
            fetch.opened(blob);
            proving.begin(blob);
        }
        return blob;
    }

    /** Opens what an earlier life of the daemon left, if that is all of it: then nobody needs to be asked. */
    boolean openIfWhole() throws StoreFull, IOException {
        if (partial == null) {
            for (BlobStore.PartialInfo left : store.partials()) {
                if (left.digest().equals(digest()) && left.presentBytes() == left.sizeBytes()) {
                    open(left.sizeBytes());
                }
            }
        }
        return isWhole();
    }

    /** An attempt failed in mid-way: others bring the rest, and need not answer for what it left. */
    void goOnWithOthers() {
        PartialBlob blob = partial;
        resumed |= blob != null && blob.presentBytes() > 0;
    }

    /** What is there of it; empty while its size is not known. */
    Optional<PartialBlob> partial() {
        return Optional.ofNullable(partial);
    }

    boolean isResumed() {
        return resumed;
    }

    /** Whether every byte is present. */
    boolean isWhole() {
        PartialBlob blob = partial;
        return blob != null && blob.presentPrefixBytes() == blob.sizeBytes();
    }

    /** What proves the chunks that these holders send; null: the proof comes later. */
    @Nullable
    LinkProof byLadder(PartialBlob blob, List<Member> holders) throws IOException, InterruptedException {
        return proving.byLadder(blob, holders);
    }

    @Override
    public void landed() {
        proving.landed();
    }

    @Override
    public void confirmSize() {
        fetch.confirmSize();
    }

    @Override
    public void mediaType(String type) {
        fetch.mediaType(type);
    }

    @Override
    public void release(ByteRange range) {
        fetch.release(range);
    }

    /** Bytes came from an origin; they may leave if that proved who it is. */
    void cameFromOrigin(ByteRange range, boolean authentic) {
        if (authentic) {
            release(range);
        }
        landed();
    }

    /**
     * Every byte is present: waits for what comes of it.
     *
     * @param waited told for how many nanoseconds
     */
    Verdict verdict(LongConsumer waited) throws IOException, InterruptedException {
        Verdict verdict = proving.verdict(waited);
        refuted = switch (verdict) {
            case Verdict.Proven _ -> false;
            case Verdict.Refuted _ -> true;
            // What the disk does not give now it will not give to the next fetch either.
            case Verdict.Unreadable(IOException failure) -> !(failure instanceof ClosedChannelException);
        };
        return verdict;
    }

    /** Whether the verified file is a private blob in format 1, which no client may get under this name. */
    boolean hasPrivateTail() throws IOException {
        if (!fetch.mayBePrivate()) {
            return false;
        }
        try (BlobFile file = fetch.open()) {
            return PrivateTail.of(file).isPresent();
        }
    }

    /** Who is known to have lied about it, now that it is proven. */
    Set<Member> liars(ProvenBlob proof) {
        return proving.liars(proof);
    }

    /** Puts the proven blob into the store, as one of these repositories. */
    void complete(ProvenBlob proof, List<String> repositories) throws IOException {
        PartialBlob blob = partial().orElseThrow(() -> new IllegalStateException("a verdict without bytes"));
        blob.complete(proof, fetch.mediaType(), repositories.isEmpty() ? "" : repositories.getFirst());
        partial = null;
        repositories.forEach(repository -> store.noteSource(digest(), repository));
    }

    /** Before anybody has a manifest, and asks for what it names. */
    void learnFromManifest() throws IOException {
        if (request.kind() == ContentKind.MANIFEST) {
            try (BlobFile manifest = store.open(digest()).orElse(null)) {
                if (manifest != null) {
                    namedSizes.learn(manifest);
                }
            }
        }
    }

    /** Forgets bytes that cannot be trusted any more, and hashes from the start. */
    void forget() throws IOException {
        PartialBlob blob = partial;
        if (blob != null) {
            blob.reset();
            refuted = false;
            resumed = false;
            proving.begin(blob);
        }
    }

    /** Begins anew when the size turns out to be another. */
    void discard() throws IOException {
        PartialBlob blob = partial;
        proving.close();
        partial = null;
        refuted = false;
        if (blob != null) {
            blob.discard();
        }
    }

    /** What is present stays for the next fetch, unless it was refuted. */
    @Override
    public void close() {
        try {
            proving.close();
            PartialBlob blob = partial;
            if (blob != null && refuted) {
                blob.discard();
            } else if (blob != null) {
                blob.close();
            }
        } catch (IOException e) {
            log.warn("closing the partial file of {}: {}", digest(), e.toString());
        }
    }
}
