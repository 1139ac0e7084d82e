package ringpull.volume.pull;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.PullStream;
import ringpull.core.blob.Digest;
import ringpull.v1.FetchRequest;
import ringpull.v1.ImagePullEvent;
import ringpull.volume.list.ArtifactSource.Layer;

/** Layers of one repository that the daemon downloads in one call, before they are needed. Used by one thread, but any may close it. */
final class LayerBatch implements AutoCloseable {
    /** Their digests fit into a request of an ordinary user. */
    static final int LAYERS_MAX = 256;

    /** A larger layer has a call of its own. */
    static final long BYTES_MAX = 16 << 20;

    private final ControlClient daemon;
    private final List<Digest> digests;
    private final long sizeBytes;
    private final PullStream call;
    private final Set<Digest> untaken;
    private final Set<String> arrived = new HashSet<>();

    /** The names of private files in the store, by the digits of their digests. */
    private final Map<String, String> privateFiles = new HashMap<>();

    private final AtomicLong heldBytes;
    private final AtomicInteger users = new AtomicInteger(1);
    private boolean isRunning = true;

    /** @param heldBytes includes the size of these layers until they are released */
    LayerBatch(ControlClient daemon, List<Layer> layers, Consumer<ImagePullEvent> listener, AtomicLong heldBytes) {
        this.heldBytes = heldBytes;
        this.daemon = daemon;
        digests = layers.stream().map(layer -> layer.part().digest()).toList();
        sizeBytes = layers.stream().mapToLong(layer -> layer.part().sizeBytes()).sum();
        heldBytes.addAndGet(sizeBytes);
        untaken = new HashSet<>(digests);
        FetchRequest.Builder request = DaemonLayers.request(layers.getFirst());
        digests.stream().skip(1).forEach(digest -> request.addMoreDigests(digest.toString()));
        call = daemon.fetch(request.build(), event -> {
            ImagePullEvent.State state = event.getBlob().getState();
            if (state == ImagePullEvent.State.HERE || state == ImagePullEvent.State.DONE) {
                arrived.add(event.getBlob().getDigest());
            } else if (event.hasPrivateFile()) {
                privateFiles.put(event.getPrivateFile().split("\\.", 2)[0], event.getPrivateFile());
            }
            if (state != ImagePullEvent.State.FAILED) { // a failure is retried
                listener.accept(event);
            }
        });
    }

    /** Keeps the pins until one more {@link #close}. */
    LayerBatch retain() {
        users.incrementAndGet();
        return this;
    }

    boolean has(Digest digest) {
        return untaken.contains(digest);
    }

    boolean isUsedUp() {
        return untaken.isEmpty();
    }

    /** Waits for one layer, and returns whether it is in the store. For the last one, it also waits for the end of the call. */
    boolean take(Digest digest) {
        untaken.remove(digest);
        String text = digest.toString();
        try {
            while (isRunning && (isUsedUp() || !arrived.contains(text))) {
                isRunning = call.awaitBlob();
            }
        } catch (CommandFailed e) {
            isRunning = false; // perhaps other commands have taken the space
        }
        return arrived.contains(text);
    }

    Optional<String> privateFile(Digest digest) {
        return Optional.ofNullable(privateFiles.get(digest.hex()));
    }

    /** Releases the pins of all its layers. */
    @Override
    public void close() {
        if (users.decrementAndGet() == 0) {
            call.close();
            daemon.unpin(digests);
            heldBytes.addAndGet(-sizeBytes);
        }
    }
}
