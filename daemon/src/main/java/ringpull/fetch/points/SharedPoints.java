package ringpull.fetch.points;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import ringpull.cluster.records.SharedRecords;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.PrivateNames;
import ringpull.core.layer.RestartPoint;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.Fetcher;
import ringpull.store.BlobStore;
import ringpull.store.StoreFull;
import ringpull.store.StoredBlob;
import ringpull.store.TagRecords;
import ringpull.store.WholeBlobs;

/**
 * Publishes and finds the restart points of layers. They are an ordinary blob, which is private if the layer is, because they contain
 * some of its bytes. A record cannot name a private blob, so it names a small <em>pointer</em>: a blob with the points' digest.
 * Thread-safe.
 */
public final class SharedPoints {
    private static final FoldedLog log = FoldedLog.of(SharedPoints.class);

    /** The hash of the layer's stored name, which nobody can guess for a private layer, and the digest of the points. */
    private static final int POINTER_BYTES = 2 * Digest.SIZE_BYTES;

    private final Fetcher fetcher;
    private final Timeouts timeouts;
    private final BlobStore store;
    private final SharedRecords records;
    private final PrivateNames privateNames;

    public SharedPoints(
            Fetcher fetcher, BlobStore store, SharedRecords records, PrivateNames privateNames, Timeouts timeouts) {
        this.timeouts = timeouts;
        this.fetcher = fetcher;
        this.store = store;
        this.records = records;
        this.privateNames = privateNames;
    }

    /**
     * Returns the latest points of a layer, after downloading them if needed. Sends no message if no member has any.
     *
     * @param layer its name in the store
     */
    public Optional<StoredBlob> find(Digest layer) throws InterruptedException {
        for (SharedRecords.Found found : records.find(key(layer))) {
            try {
                Optional<StoredBlob> points = follow(layer, found.digest());
                if (points.isPresent()) {
                    if (!found.member().isEmpty()) {
                        records.put(key(layer), found.digest(), "", POINTER_BYTES);
                    }
                    return points;
                }
            } catch (IOException e) {
                Tasks.throwIfInterrupted(e);
                log.warn("cannot read the restart points of {}: {}", layer, e.toString());
            }
        }
        return Optional.empty();
    }

    private Optional<StoredBlob> follow(Digest layer, Digest pointer) throws IOException, InterruptedException {
        if (pointer.isPrivate() || download(pointer, POINTER_BYTES).isEmpty()) {
            return Optional.empty();
        }
        try (BlobFile file = store.open(pointer).orElse(null)) {
            if (file == null || file.sizeBytes() != POINTER_BYTES) {
                return Optional.empty();
            }
            byte[] bytes = file.read();
            Digest content = Digest.ofBytes(Arrays.copyOfRange(bytes, Digest.SIZE_BYTES, POINTER_BYTES));
            return content.isPrivate() || !Arrays.equals(bytes, pointer(layer, content))
                    ? Optional.empty()
                    : download(privateNames.derivedFrom(layer, content), RestartPoint.FILE_BYTES_MAX);
        }
    }

    private Optional<StoredBlob> download(Digest name, long bytesMax) throws IOException, InterruptedException {
        if (!fetcher.isHeld(name)
                || fetcher.trustedHolders(name).stream().anyMatch(holder -> holder.sizeBytes() > bytesMax)) {
            return Optional.empty();
        }
        switch (fetcher.deliver(new BlobRequest(name, ContentKind.BLOB, Optional.empty()))) {
            case Delivery.Complete complete -> complete.file().close();
            case Delivery.Arriving arriving -> await(arriving.fetch());
            case Delivery.PassThrough passing -> passing.stream().close();
            case Delivery.Nowhere _ -> {}
        }
        return store.find(name);
    }

    private void await(Fetch fetch) throws InterruptedException {
        long deadline = System.nanoTime() + timeouts.nanos(Wait.POINTS);
        Semaphore changes = new Semaphore(0);
        try (var _ = fetch.onChange(changes::release)) {
            boolean isInTime = true;
            while (isInTime && fetch.state() == Fetch.State.RUNNING) {
                long left = deadline - System.nanoTime();
                isInTime = left > 0 && changes.tryAcquire(left, TimeUnit.NANOSECONDS);
            }
        }
    }

    /**
     * Copies a file of points into the store. They replace any earlier ones, which may have been wrong.
     *
     * @param layer its name in the store
     */
    public void publish(Digest layer, Path file) throws IOException {
        try (FileChannel channel = FileChannel.open(file);
                Arena arena = Arena.ofShared()) {
            if (channel.size() > RestartPoint.FILE_BYTES_MAX) {
                throw new IOException("the restart points have more than " + RestartPoint.FILE_BYTES_MAX + " bytes");
            }
            ByteBuffer points = channel.map(FileChannel.MapMode.READ_ONLY, 0, channel.size(), arena)
                    .asByteBuffer();
            Digest content = Digest.of(points.duplicate());
            WholeBlobs.put(store, privateNames.derivedFrom(layer, content), points, "", "");
            byte[] pointer = pointer(layer, content);
            WholeBlobs.put(store, Digest.of(pointer), ByteBuffer.wrap(pointer), "", "");
            records.put(key(layer), Digest.of(pointer), "", POINTER_BYTES);
        } catch (StoreFull | DigestMismatch e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    private static byte[] pointer(Digest layer, Digest content) {
        return ByteBuffer.allocate(POINTER_BYTES)
                .put(Digest.of(layer.bytes()).bytes())
                .put(content.bytes())
                .array();
    }

    private static ImageName key(Digest layer) {
        return SharedRecords.key(HexFormat.of().formatHex(layer.bytes()), TagRecords.POINTS);
    }
}
