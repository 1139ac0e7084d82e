package ringpull.jobs.unpack;

import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import ringpull.core.blob.Chunk;
import ringpull.core.manifest.ContentPart;
import ringpull.core.text.Quantities;
import ringpull.host.os.Descriptor;
import ringpull.host.unpack.Outcome;
import ringpull.host.unpack.UnpackState.Decline;
import ringpull.host.unpack.UnpackerClient;
import ringpull.store.FileBlobStore;
import ringpull.store.PinOwner;
import ringpull.store.StoreFull;

/**
 * Estimates the space that an image needs on containerd's disk, and reserves it before anything is written. An extraction that ran out
 * of space would be repeated by containerd. Not thread-safe.
 */
final class DiskBudget {
    /** Programs and libraries compress to about a third. */
    private static final int USUAL_RATIO = 3;

    /** gzip states the size modulo 4 GiB, which the tar of a larger layer may exceed. */
    private static final long STATED_BLOB_BYTES_MAX = 1L << 30;

    private final UnpackerClient unpacker;
    private final FileBlobStore store;
    private final boolean isStoresDisk;
    private final boolean isBinding;

    // The bytes that each layer has yet to write to that disk.
    private final long[] files;
    private final long[] downloads;

    private long reservedBytes;

    /** @param from the first of the layers that has no snapshot */
    DiskBudget(UnpackerClient unpacker, FileBlobStore store, List<ContentPart> layers, int from) throws IOException {
        this.unpacker = unpacker;
        this.store = store;
        isStoresDisk = unpacker.sharesDiskWith(store.directory());
        isBinding = unpacker.needsReservation();
        files = new long[layers.size()];
        downloads = new long[layers.size()];
        for (int layer = from; layer < layers.size(); layer++) {
            ContentPart part = layers.get(layer);
            try (Descriptor stored = Descriptor.open(store.fileOf(part.digest()))) {
                files[layer] = estimate(part, stored);
            } catch (IOException e) {
                files[layer] = guess(part);
                downloads[layer] = isStoresDisk ? size(part) : 0;
            }
        }
    }

    private static long size(ContentPart layer) {
        return Math.clamp(layer.sizeBytes(), 0, Chunk.BLOB_BYTES_MAX);
    }

    private static long guess(ContentPart layer) {
        return onDisk(size(layer) * (layer.mediaType().endsWith(".tar") ? 1 : USUAL_RATIO));
    }

    /** The space for the files of a downloaded layer. A gzip stream ends with the size of its last member, usually the only one. */
    static long estimate(ContentPart layer, Descriptor blob) throws IOException {
        long blobBytes = blob.sizeBytes();
        if (!ImageLayers.isGzip(blob)) {
            return guess(layer);
        }
        long statedBytes = Integer.toUnsignedLong(ImageLayers.intAt(blob, Math.max(0, blobBytes - Integer.BYTES)));
        boolean isPlausible = onDisk(statedBytes) >= blobBytes && blobBytes <= STATED_BLOB_BYTES_MAX;
        return Math.max(onDisk(statedBytes), isPlausible ? 0 : guess(layer));
    }

    /** Files take whole blocks. */
    private static long onDisk(long tarBytes) {
        return tarBytes + tarBytes / 8;
    }

    /** False if a failed reservation only makes cached blobs and older snapshots give way, and does not decline the image. */
    boolean isBinding() {
        return isBinding;
    }

    /** Like {@link #reserveAll}, but first evicts the cached blobs that the snapshots would displace anyway. */
    boolean makeSpace() throws IOException {
        if (isStoresDisk && !reserveAll()) {
            try (PinOwner owner = store.pinOwner()) {
                store.reserveOutside(owner, neededBytes());
            } catch (StoreFull e) {
                return false;
            }
        }
        return reserveAll();
    }

    /** Returns false if the layers without a snapshot are unlikely to fit together. */
    boolean reserveAll() throws IOException {
        return reserve(neededBytes());
    }

    /** Returns false if this layer is unlikely to fit, beside the downloads. */
    boolean reserveOnly(int layer) throws IOException {
        return reserve(files[layer] + Arrays.stream(downloads).sum());
    }

    long neededBytes() {
        return Arrays.stream(files).sum() + Arrays.stream(downloads).sum();
    }

    private boolean reserve(long bytes) throws IOException {
        boolean fits = unpacker.reserve(bytes);
        reservedBytes = fits ? bytes : reservedBytes;
        return fits;
    }

    void downloaded(int layer, long estimateBytes) throws IOException {
        written(downloads, layer);
        files[layer] = estimateBytes;
    }

    void committed(int layer) throws IOException {
        written(files, layer);
    }

    private void written(long[] bytes, int layer) throws IOException {
        var _ = reserve(Math.max(0, reservedBytes - bytes[layer]));
        bytes[layer] = 0;
    }

    Decline refusal() {
        return new Decline(
                Outcome.NO_SPACE,
                "about " + Quantities.bytes(neededBytes())
                        + " are needed on containerd's file system, beyond the unpacker's --min-free");
    }
}
