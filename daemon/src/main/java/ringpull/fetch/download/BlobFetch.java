package ringpull.fetch.download;

import java.io.IOException;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.FileVersion;
import ringpull.core.blob.Reason;
import ringpull.core.trace.SourceCounts;
import ringpull.fetch.Fetch;
import ringpull.fetch.FetchFailed;
import ringpull.fetch.source.NamedOrigins;
import ringpull.fetch.verify.VerificationListener;
import ringpull.jobs.load.Pause;
import ringpull.store.BlobStore;
import ringpull.store.PartialBlob;
import ringpull.store.StoredBlob;

/**
 * The state of a download as clients see it. Its {@link Download} drives it from one thread, hash threads and transports
 * report progress, and clients read it from their own threads.
 */
public final class BlobFetch implements Fetch, VerificationListener {
    /** The time that a client has between getting this download and subscribing to it. */
    private static final long SUBSCRIBE_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final Digest digest;
    private final BlobStore store;
    private final NamedOrigins origins = new NamedOrigins();
    private final SourceCounts counts = new SourceCounts(System::nanoTime);
    private final CountDownLatch failed = new CountDownLatch(1);
    private final List<Runnable> listeners = new CopyOnWriteArrayList<>();

    private volatile @Nullable Thread thread;
    private volatile @Nullable PartialBlob partial;
    private volatile ReleasedChunks released;
    private volatile boolean early;

    private volatile boolean isManifest;
    private volatile boolean sizeIsOrigins;
    private volatile long wanted;
    private volatile OptionalLong listedSizeBytes = OptionalLong.empty();
    private volatile boolean isStreamed;
    private volatile Optional<Pause> pause = Optional.empty();
    private volatile long subscriberDueNanos = System.nanoTime();
    private volatile Optional<FileVersion> storedVersion = Optional.empty();
    private volatile State state = State.RUNNING;
    private volatile String mediaType = "";
    private volatile FetchFailed failure = new FetchFailed(Reason.OK, "");

    /** @param early whether bytes may be sent to clients before the whole blob is verified */
    public BlobFetch(Digest digest, BlobStore store, boolean early) {
        this.digest = digest;
        this.store = store;
        this.early = early;
        this.released = new ReleasedChunks(0, early);
    }

    void runsOn(Thread download) {
        thread = download;
    }

    public Optional<Thread> cancelIfUnused() {
        Optional<Thread> unused = listeners.isEmpty() ? Optional.ofNullable(thread) : Optional.empty();
        if (unused.isPresent() && !isVerified()) {
            unused.get().interrupt();
        }
        return unused;
    }

    /** Records that a client or a command has asked for the blob, and is about to subscribe. */
    public void expectSubscriber() {
        subscriberDueNanos = System.nanoTime() + SUBSCRIBE_NANOS;
    }

    boolean isAwaited() {
        return System.nanoTime() - subscriberDueNanos < 0 || !listeners.isEmpty();
    }

    void paused(Optional<Pause> latest) {
        pause = latest;
        signal();
    }

    @Override
    public Optional<Pause> pause() {
        return pause;
    }

    SourceCounts counts() {
        return counts;
    }

    @Override
    public List<SourceCounts.Count> sources() {
        return counts.all();
    }

    public NamedOrigins origins() {
        return origins;
    }

    /** Waits until a failing download has closed its partial file. */
    public void awaitFailed() throws InterruptedException {
        failed.await();
    }

    /** A manifest is released only when it is stored, so that its layers are known before a client requests them. */
    public void markAsManifest() {
        isManifest = true;
    }

    boolean isManifest() {
        return isManifest;
    }

    /** Called when the partial file is open and the size is known. */
    void opened(PartialBlob blob) {
        sizeIsOrigins = false;
        released = new ReleasedChunks(blob.sizeBytes(), early);
        partial = blob;
        signal();
    }

    /** Records that an origin reports the same size. */
    void confirmSize() {
        sizeIsOrigins = true;
        signal();
    }

    void mediaType(String type) {
        mediaType = type;
    }

    /** Allows stored bytes from an authenticated origin to be sent to clients, except for the last chunk. */
    void release(ByteRange range) {
        released.add(range);
    }

    @Override
    public void release(BitSet chunks) {
        released.add(chunks);
        signal();
    }

    @Override
    public void releaseVerified(BitSet chunks) {
        released.addVerified(chunks);
        signal();
    }

    boolean hasReleased() {
        return !released.isEmpty();
    }

    boolean isHandedOff() {
        return released.isHandedOff();
    }

    /** Records a digest mismatch. From now on, nothing is released before the whole blob is verified. */
    void refuted() {
        early = false;
        released.refute();
    }

    /** The offset that a client is waiting for, which is downloaded first; empty if no client streams the blob. */
    OptionalLong wanted() {
        return isStreamed ? OptionalLong.of(wanted) : OptionalLong.empty();
    }

    @Override
    public void progressed() {
        signal();
    }

    /** Releases the whole blob as soon as it is verified: clients need not wait until it is stored. */
    @Override
    public void verified() {
        if (!isManifest) {
            released.addAll();
            signal();
        }
    }

    /** Completes the download with a blob that was added to the store before the download thread looked for it. */
    void foundStored(StoredBlob blob) {
        mediaType = blob.mediaType();
        released = new ReleasedChunks(blob.sizeBytes(), true);
        end();
    }

    /** Completes the download after the blob was moved into the store. */
    void stored() {
        storedVersion = store.version(digest);
        end();
    }

    private void end() {
        released.addAll();
        partial = null;
        state = State.VERIFIED;
        signal();
    }

    public void failed(FetchFailed why) {
        failure = why;
        state = State.FAILED;
        failed.countDown();
        signal();
    }

    private void signal() {
        listeners.forEach(Runnable::run);
    }

    @Override
    public Digest digest() {
        return digest;
    }

    @Override
    public OptionalLong sizeBytes() {
        PartialBlob blob = partial;
        if (blob != null) {
            return OptionalLong.of(blob.sizeBytes());
        }
        return state == State.VERIFIED ? OptionalLong.of(released.sizeBytes()) : OptionalLong.empty();
    }

    public void listedSizeBytes(OptionalLong size) {
        listedSizeBytes = size;
    }

    @Override
    public OptionalLong listedSizeBytes() {
        return listedSizeBytes;
    }

    @Override
    public boolean isSizeSure() {
        return sizeIsOrigins || !released.isEmpty();
    }

    @Override
    public boolean isVerified() {
        return released.isWhole();
    }

    @Override
    public long releasedEnd(long offset) {
        return released.end(offset);
    }

    @Override
    public long arrivedEnd(long offset) {
        PartialBlob blob = partial;
        int chunk = (int) (offset / Chunk.SIZE_BYTES);
        return blob != null && offset < blob.sizeBytes() && blob.has(chunk)
                ? Chunk.range(chunk, blob.sizeBytes()).end()
                : releasedEnd(offset);
    }

    @Override
    public boolean handOff() {
        return released.handOff();
    }

    @Override
    public void want(long offset) {
        wanted = offset;
        isStreamed = true;
    }

    @Override
    public void willRead() {
        isStreamed = true;
    }

    @Override
    public long receivedBytes() {
        PartialBlob blob = partial;
        return blob != null ? blob.presentBytes() : released.sizeBytes();
    }

    @Override
    public State state() {
        return state;
    }

    @Override
    public Optional<FileVersion> storedVersion() {
        return storedVersion;
    }

    @Override
    public Reason failureReason() {
        return failure.reason();
    }

    @Override
    public String failureDetail() {
        return failure.detail();
    }

    @Override
    public String mediaType() {
        return mediaType;
    }

    @Override
    public BlobFile open() throws IOException {
        PartialBlob blob = partial;
        if (blob == null) {
            return openStored().orElseThrow(() -> new IOException(digest + " is not open: its size is not known yet"));
        }
        try {
            return blob.open();
        } catch (IOException e) {
            // The download has completed in the meantime, so the blob is in the store.
            return openStored().orElseThrow(() -> e);
        }
    }

    private Optional<BlobFile> openStored() throws IOException {
        return store.open(digest);
    }

    @Override
    public Subscription onChange(Runnable callback) {
        listeners.add(callback);
        return () -> listeners.remove(callback);
    }
}
