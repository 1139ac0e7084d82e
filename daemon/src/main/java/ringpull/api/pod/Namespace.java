package ringpull.api.pod;

import com.google.common.math.LongMath;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.Digest;
import ringpull.core.text.Quantities;
import ringpull.store.FileBlobStore;
import ringpull.store.PinOwner;
import ringpull.v1.ListEntry;
import ringpull.v1.ListRequest;
import ringpull.v1.PublishRights;

/**
 * The limits that all Pods of a namespace share. Thread-safe.
 *
 * <p>Its pinned versions are counted on all nodes that answer, because the copies of many nodes could otherwise fill one store. Each
 * counts with its whole size, so the result does not depend on what else the stores have. Running commands count on this node only.
 */
final class Namespace {
    private static final Logger log = LoggerFactory.getLogger(Namespace.class);

    static final int CONNECTIONS_MAX = 64;

    /** Half of the calls that a service answers at one time. */
    static final int CALLS_MAX = 16;

    private static final int UPLOADS_MAX = 16;

    final Semaphore connections = new Semaphore(CONNECTIONS_MAX);
    final Semaphore calls = new Semaphore(CALLS_MAX);
    private final String name;
    private final FileBlobStore store;
    private final PodSockets.Listing ring;
    private volatile PublishRights granted = PublishRights.getDefaultInstance();

    /** The blobs that Pods have brought into the store, until they are published or removed. */
    private final Set<Digest> unpublished = ConcurrentHashMap.newKeySet();

    /** The versions that running commands are about to publish, by command. */
    private final Map<Object, Map<Version, Size>> reserved = new ConcurrentHashMap<>();

    /** Held while the ring is asked, so that each check sees the reservations of the earlier ones. */
    private final Object checking = new Object();

    /** This and the next are guarded by the monitor. */
    private final Map<Object, Size> uploads = new HashMap<>();

    private Size lastPinned = Size.NONE;

    record Version(String name, String root) {}

    record Size(long bytes, long blobs) {
        static final Size NONE = new Size(0, 0);

        /** Sizes come from Pods and from members, so the sum must not overflow. */
        Size plus(Size other) {
            return new Size(LongMath.saturatedAdd(bytes, Math.max(0, other.bytes)), blobs + Math.max(0, other.blobs));
        }
    }

    Namespace(String name, FileBlobStore store, PodSockets.Listing ring) {
        this.name = name;
        this.store = store;
        this.ring = ring;
    }

    void grant(PublishRights latest) {
        granted = latest;
    }

    Rights rights() {
        return new Rights(name, granted);
    }

    /** Fails unless this version fits beside the pinned and the reserved ones. Asks all nodes. */
    void check(Version version, Size size) throws IOException, InterruptedException {
        Rights rights = rights();
        Map<Version, Size> all = new HashMap<>();
        // Read first, because a command that ends meanwhile has its version pinned.
        reserved.values().forEach(all::putAll);
        Size pinned = Size.NONE;
        for (ListEntry entry : ring.of(ListRequest.newBuilder()
                        .addAllPrefixes(rights.prefixes())
                        .build())
                .getEntriesList()) {
            if (rights.owns(entry.getName()) && entry.getPinnedByList().contains(PinOwner.Kind.PUBLISHER.toString())) {
                Size one = new Size(entry.getSizeBytes(), entry.getBlobs());
                all.put(new Version(entry.getName(), entry.getVersion()), one);
                pinned = pinned.plus(one);
            }
        }
        synchronized (this) {
            lastPinned = pinned;
        }
        Set<String> names = new HashSet<>();
        all.keySet().forEach(other -> names.add(other.name));
        if (!names.contains(version.name) && names.size() >= rights.granted().getNamesMax()) {
            throw exhausted(
                    "the namespace " + name + " may have " + rights.granted().getNamesMax()
                            + " names: remove one with ringpull rm --everywhere, or " + Rights.raise("names"));
        }
        if (!all.containsKey(version)) {
            checkSize(all.values().stream().reduce(Size.NONE, Size::plus), size);
        }
    }

    /**
     * Like {@link #check}, and counts the version until {@link #release}.
     *
     * @param isDownload false if its blobs are among the uploads
     */
    void reserve(Object command, Version version, Size size, boolean isDownload)
            throws IOException, InterruptedException {
        synchronized (checking) {
            check(version, isDownload ? size.plus(uploaded()) : size);
            reserved.computeIfAbsent(command, _ -> new ConcurrentHashMap<>()).put(version, size);
        }
    }

    private synchronized Size uploaded() {
        return uploads.values().stream().reduce(Size.NONE, Size::plus);
    }

    private void checkSize(Size used, Size more) {
        PublishRights limits = granted;
        long bytesMax =
                limits.hasBytesMax() ? limits.getBytesMax() : store.usage().cacheBytes() / 2;
        long blobsMax = store.blobLimit().max() / 2;
        Size sum = used.plus(more);
        String remove = "remove a version with ringpull rm --everywhere ring://NAME@VERSION";
        if (sum.bytes > bytesMax) {
            throw exhausted("the namespace " + name + " may publish " + Quantities.bytes(bytesMax) + ". It uses "
                    + Quantities.bytes(used.bytes) + ", and needs " + Quantities.bytes(more.bytes) + " more: " + remove
                    + " and use a lower --keep, or " + Rights.raise("size"));
        }
        if (sum.blobs > blobsMax) {
            throw exhausted("the versions of the namespace " + name + " may have " + blobsMax + " blobs: " + remove
                    + ", or have an operator raise config.store.max_blobs in Ringpull's Helm values");
        }
    }

    /** Counts one more file of a connection, until {@link #release}. A file that fails counts too. */
    synchronized void charge(Object upload, long sizeBytes) {
        if (!uploads.containsKey(upload) && uploads.size() >= UPLOADS_MAX) {
            throw exhausted(UPLOADS_MAX + " commands of the namespace " + name
                    + " are adding files on this node: try again when some have ended");
        }
        Size file = new Size(sizeBytes, 1);
        Size used = reserved.values().stream()
                .flatMap(versions -> versions.values().stream())
                .reduce(lastPinned, Size::plus);
        checkSize(used.plus(uploaded()), file);
        uploads.merge(upload, file, Size::plus);
    }

    /** Ends the reservations of a command, or the charges of an upload. */
    synchronized void release(Object owner) {
        Map<Version, Size> ended = reserved.remove(owner);
        if (ended != null) {
            lastPinned = ended.values().stream().reduce(lastPinned, Size::plus); // until the next check counts them
        }
        uploads.remove(owner);
    }

    void addedNew(Digest blob) {
        unpublished.add(blob);
    }

    /** Removes the added blobs that no command uses and no name has pinned. The store would keep them as last copies, beyond any limit. */
    void discardUnpublished() {
        for (Digest blob : List.copyOf(unpublished)) {
            try {
                if (store.hasLastingPin(blob) || store.summary(blob).isEmpty() || store.discard(blob)) {
                    unpublished.remove(blob);
                }
            } catch (IOException e) {
                log.warn("cannot remove a file that the namespace {} has not published: {}", name, e.toString());
                return;
            }
        }
    }

    private static StatusRuntimeException exhausted(String why) {
        return Status.RESOURCE_EXHAUSTED.withDescription(why).asRuntimeException();
    }
}
