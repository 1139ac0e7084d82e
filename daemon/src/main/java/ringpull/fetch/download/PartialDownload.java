package ringpull.fetch.download;

import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.blob.VerifiedBlob;
import ringpull.core.files.FileProblem;
import ringpull.core.limits.Timeouts;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.source.ManifestSizes;
import ringpull.fetch.source.SizeCheck;
import ringpull.fetch.swarm.Arrival;
import ringpull.fetch.verify.BlobVerifier;
import ringpull.fetch.verify.LadderVerifier;
import ringpull.fetch.verify.VerificationResult;
import ringpull.origin.OriginException;
import ringpull.store.BlobStore;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;
import ringpull.store.StoredBlob;
import ringpull.store.WholeBlobs;

/**
 * The partial file of a download, and its verification. Owned by the download thread; the methods of {@link Arrival}
 * are also called from other threads.
 */
final class PartialDownload implements Arrival, AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(PartialDownload.class);

    private final BlobRequest request;
    private final Optional<Repository> repository;
    private final BlobStore store;
    private final BlobFetch fetch;
    private final BlobVerifier verifier;
    private final SizeCheck sizes;
    private final ManifestSizes manifestSizes;
    private final OriginWait originWait;
    private @Nullable PartialBlob partial;

    /**
     * Whether the file has bytes from an earlier attempt or from before a restart. If so, no source is blamed for a
     * mismatch.
     */
    private boolean resumed;

    /** Whether the present bytes failed verification and have not been reset yet. No download may resume from them. */
    private boolean refuted;

    /** @param manifestSizes records the sizes that a downloaded manifest lists */
    PartialDownload(
            BlobRequest request,
            BlobStore store,
            BlobFetch fetch,
            BlobVerifier verifier,
            SizeCheck sizes,
            ManifestSizes manifestSizes,
            Timeouts timeouts) {
        this.originWait = new OriginWait(fetch, request.source().orElse(null) instanceof Source.Url, timeouts);
        this.request = request;
        this.repository = request.repository();
        this.store = store;
        this.fetch = fetch;
        this.verifier = verifier;
        this.sizes = sizes;
        this.manifestSizes = manifestSizes;
    }

    Digest digest() {
        return request.digest();
    }

    /** Returns the blob if it was added to the store after it was requested. */
    Optional<StoredBlob> stored() {
        return store.find(digest());
    }

    @Override
    public PartialBlob openWithAnnouncedSize(long sizeBytes) throws StoreFull, IOException, InterruptedException {
        if (partial == null || partial.sizeBytes() != sizeBytes) {
            sizes.check(sizeBytes);
        }
        return open(sizeBytes);
    }

    /** Opens the partial file for a blob of this size, without checking the size first. */
    PartialBlob open(long sizeBytes) throws StoreFull, IOException {
        PartialBlob blob = partial;
        if (blob != null && blob.sizeBytes() != sizeBytes) {
            discard();
            blob = null;
        }
        if (blob == null) {
            blob = receive(sizeBytes);
            partial = blob;
            resumed = blob.presentBytes() > 0;
            fetch.opened(blob);
            verifier.begin(blob);
        }
        return blob;
    }

    /** A file without a digest has no second delivery, so its caller learns here that it must bypass a failing store. */
    private PartialBlob receive(long sizeBytes) throws StoreFull, IOException {
        if (!digest().isProvisional()) {
            return WholeBlobs.receiveAfterWriters(store, digest(), sizeBytes);
        }
        Optional<String> fault = store.fault(digest());
        if (fault.isPresent()) {
            throw new StoreFull(fault.get());
        }
        try {
            return WholeBlobs.receiveAfterWriters(store, digest(), sizeBytes);
        } catch (IOException e) {
            throw new StoreFull(reportFault(e));
        }
    }

    /** Tells the store of a failed call to its disk. Returns the cause and the fix. */
    String reportFault(IOException failure) {
        store.reportFault(failure);
        return store.fault(digest()).orElseGet(() -> FileProblem.describe(failure));
    }

    /**
     * Opens a leftover partial file, such as one from before a restart, if it has all bytes. Returns whether every byte
     * is present, in which case no source is needed.
     */
    boolean openIfWhole() throws StoreFull, IOException {
        if (partial == null) {
            BlobStore.PartialInfo left = store.partial(digest()).orElse(null);
            if (left != null && left.presentBytes() == left.sizeBytes()) {
                open(left.sizeBytes());
            }
        }
        return isWhole();
    }

    /** Whether an earlier download has left at least half of the blob. */
    boolean isHalfPresent() {
        return store.partial(digest()).stream().anyMatch(left -> left.presentBytes() > left.sizeBytes() / 2);
    }

    /** Records that an attempt failed midway, so that the next sources are not blamed for the bytes that it left. */
    void goOnWithOthers() {
        PartialBlob blob = partial;
        resumed |= blob != null && blob.presentBytes() > 0;
    }

    /** The partial blob; empty while the size is unknown. */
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

    boolean isManifest() {
        return request.kind() == ContentKind.MANIFEST;
    }

    @Override
    public Optional<LadderVerifier> ladder() {
        return verifier.ladder();
    }

    @Override
    public void findLadder(PartialBlob blob, List<Member> holders, boolean signedOnly)
            throws IOException, InterruptedException {
        verifier.findLadder(blob, holders, signedOnly);
    }

    @Override
    public OptionalLong wanted() {
        return fetch.wanted();
    }

    @Override
    public void received() {
        verifier.received();
    }

    @Override
    public void noteNeighbour(Member puller) {
        if (!digest().isProvisional()) {
            verifier.noteNeighbour(puller);
        }
    }

    @Override
    public void confirmSize() {
        originWait.answered();
        fetch.confirmSize();
    }

    OriginWait originWait() {
        return originWait;
    }

    @Override
    public void originFailed(OriginException failure) {
        var _ = originWait.failed(failure);
    }

    @Override
    public Optional<OriginException> givenUp() {
        return originWait.givenUp();
    }

    @Override
    public void mediaType(String type) {
        fetch.mediaType(type);
    }

    @Override
    public void release(ByteRange range) {
        fetch.release(range);
    }

    /** Records bytes from an origin, and releases them to clients if the origin is authenticated. */
    void cameFromOrigin(ByteRange range, boolean authentic) {
        originWait.answered();
        if (authentic) {
            fetch.release(range);
        }
        received();
    }

    /**
     * Waits for the verification result. Every byte must be present.
     *
     * @param waited receives the waiting time in nanoseconds
     */
    VerificationResult verdict(LongConsumer waited) throws IOException, InterruptedException {
        VerificationResult verdict = verifier.verdict(waited);
        refuted = switch (verdict) {
            case VerificationResult.Verified _ -> false;
            case VerificationResult.Refuted _ -> true;
            // A file that is unreadable now would also be unreadable for the next download.
            case VerificationResult.Unreadable(IOException failure) -> !(failure instanceof ClosedChannelException);
        };
        return verdict;
    }

    /** Returns the members that the verified blob shows to have sent wrong chunks or a false ladder. */
    Set<Member> liars(VerifiedBlob verified) {
        return verifier.liars(verified);
    }

    /** Moves the verified blob into the store, and records these repositories as its sources. */
    void complete(VerifiedBlob verified, List<String> repositories) throws IOException {
        PartialBlob blob = partial().orElseThrow(() -> new IllegalStateException("a verdict without bytes"));
        blob.complete(verified, fetch.mediaType(), repositories.isEmpty() ? "" : repositories.getFirst());
        partial = null;
        repositories.forEach(repository -> store.noteSource(digest(), repository));
    }

    /** Records the sizes that a manifest lists. Call it before clients receive the manifest and request those blobs. */
    void learnFromManifest() throws IOException {
        if (fetch.isManifest()) {
            try (BlobFile manifest = store.open(digest()).orElse(null)) {
                if (manifest != null) {
                    manifestSizes.learn(manifest, repository);
                }
            }
        }
    }

    /** Resets the partial file, whose bytes are no longer trusted, and restarts hashing at offset 0. */
    void forget() throws IOException {
        PartialBlob blob = partial;
        if (blob != null) {
            verifier.close();
            blob.reset();
            refuted = false;
            resumed = false;
            verifier.begin(blob);
        }
    }

    /** Deletes the partial file, for example because its size turned out to be wrong. */
    void discard() throws IOException {
        PartialBlob blob = partial;
        verifier.close();
        partial = null;
        refuted = false;
        if (blob != null) {
            blob.discard();
        }
    }

    /** Keeps the partial file for the next download, unless it failed verification. */
    @Override
    public void close() {
        try {
            verifier.close();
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
