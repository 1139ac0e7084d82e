package ringpull.volume.pull;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.PullStream;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Source;
import ringpull.core.limits.Pools;
import ringpull.core.manifest.ContentPart;
import ringpull.v1.Contents;
import ringpull.v1.FetchRequest;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ResolveRequest;
import ringpull.volume.list.ArtifactSource;

/**
 * Gets layers from the daemon for {@code pull --to}. They are downloaded ahead in batches, as far as the store has space, and each
 * batch is pinned only until it has been written. Used by one thread, but other threads may read and close the stored layers.
 */
public final class DaemonLayers implements ArtifactSource, AutoCloseable {
    private static final int BATCHES_MAX = Pools.FILES_AT_ONCE;

    private final ControlClient daemon;
    private final StoreReader reader;
    private final Path store;
    private final Map<Digest, Layer> expected = new LinkedHashMap<>();
    private final List<LayerBatch> ahead = new ArrayList<>();

    /** The size of the layers that are pinned: downloaded ahead, or not yet closed. */
    private final AtomicLong heldBytes = new AtomicLong();

    private PullReport report = new PullReport();
    private Consumer<ImagePullEvent> listener = _ -> {};

    DaemonLayers(ControlClient daemon) throws CommandFailed {
        this.daemon = daemon;
        reader = new StoreReader(daemon);
        store = Path.of(daemon.status().getStoreDirectory());
    }

    Path store() {
        return store;
    }

    /**
     * Begins with the next name of the command.
     *
     * @param events receives the events about layers
     */
    void begin(PullReport first, Consumer<ImagePullEvent> events) {
        dropAhead();
        report = first;
        listener = event -> {
            if (event.hasBlob() || event.hasQueued()) {
                events.accept(event);
            }
        };
    }

    @Override
    public Artifact resolve(String reference) throws IOException {
        Reference name = Reference.parse(reference);
        if (name.hasScheme() || name instanceof Reference.Added) {
            throw new IOException("it is not the name of an artifact");
        }
        Contents contents = daemon.resolve(
                ResolveRequest.newBuilder().setName(reference).setCopy(true).build(), listener);
        // A list of added files may have links that leave the folder, so no registry's artifact may build on one.
        if (contents.getManifestsCount() == 0
                || PullReport.artifact(contents).repository().equals(Source.RING_ONLY)) {
            throw new IOException("it is not the name of an artifact");
        }
        return PullReport.artifact(contents);
    }

    @Override
    public byte[] manifest(Source repository, Digest digest) throws IOException {
        return reader.manifest(repository, digest);
    }

    @Override
    public void expect(List<Layer> layers) {
        layers.forEach(layer -> expected.putIfAbsent(layer.part().digest(), layer));
    }

    @Override
    public boolean hasSpaceFor(Layer layer) {
        startAhead(BATCHES_MAX, 0);
        return ahead.stream().anyMatch(batch -> batch.has(layer.part().digest()));
    }

    @Override
    public Content get(Layer layer) throws IOException {
        Digest digest = layer.part().digest();
        expected.remove(digest);
        LayerBatch batch =
                ahead.stream().filter(early -> early.has(digest)).findFirst().orElse(null);
        if (batch != null) {
            // The writer has skipped what is left of earlier batches.
            while (!ahead.getFirst().equals(batch)) {
                ahead.removeFirst().close();
            }
            startAhead(BATCHES_MAX, 0);
            try {
                if (batch.take(digest)) {
                    return stored(layer, batch.privateFile(digest), report.isList(), batch.retain()::close);
                }
            } finally {
                releaseIfUsedUp(batch);
            }
        }
        PullStream call = daemon.fetch(
                request(layer).setMayBypassStore(true).build(), event -> listener.accept(withRole(event, layer)));
        startAhead(BATCHES_MAX - 1, layer.part().sizeBytes());
        if (call.await().isPresent()) {
            return unstored(call, layer.part());
        }
        try (call) {
            call.checkArrived();
        }
        heldBytes.addAndGet(layer.part().sizeBytes());
        return stored(layer, call.privateFile(), report.isList(), () -> {
            daemon.unpin(digest);
            heldBytes.addAndGet(-layer.part().sizeBytes());
        });
    }

    /** The daemon takes every single blob for a layer, also a config. */
    private static ImagePullEvent withRole(ImagePullEvent event, Layer layer) {
        return event.hasBlob()
                ? event.toBuilder()
                        .setBlob(event.getBlob().toBuilder()
                                .setRole(layer.part().role().toString()))
                        .build()
                : event;
    }

    public static FetchRequest.Builder request(Layer layer) {
        return FetchRequest.newBuilder()
                .setBlob(FetchRequest.Blob.newBuilder()
                        .setRepository(layer.repository().wireName())
                        .setDigest(layer.part().digest().toString()));
    }

    /** @param otherBytes the size of a layer that is being downloaded outside the batches */
    private void startAhead(int batchesMax, long otherBytes) {
        long availableBytes = report.contents().getAvailableBytes();
        while (ahead.size() < batchesMax) {
            List<Layer> next =
                    nextBatch(availableBytes - (otherBytes > availableBytes ? 0 : otherBytes) - heldBytes.get());
            if (next.isEmpty()) {
                return;
            }
            next.forEach(layer -> expected.remove(layer.part().digest()));
            ahead.add(new LayerBatch(daemon, next, listener, heldBytes));
        }
    }

    private List<Layer> nextBatch(long freeBytes) {
        List<Layer> batch = new ArrayList<>();
        long bytes = 0;
        for (Layer layer : expected.values()) {
            bytes += layer.part().sizeBytes();
            boolean fits = batch.isEmpty()
                    || (batch.size() < LayerBatch.LAYERS_MAX
                            && bytes <= LayerBatch.BYTES_MAX
                            && layer.repository().equals(batch.getFirst().repository()));
            if (!fits || bytes > freeBytes) {
                break;
            }
            batch.add(layer);
        }
        return batch;
    }

    private void releaseIfUsedUp(LayerBatch batch) {
        if (batch.isUsedUp() && ahead.remove(batch)) {
            batch.close();
        }
    }

    /** A blob that the store has pinned for this command. */
    Content stored(Layer layer) {
        return stored(
                layer,
                report.privateFile(),
                false,
                () -> daemon.unpin(layer.part().digest()));
    }

    /** Thread-safe. For a file of a list, the mirror would ask the origin again whether this user may read it. */
    Content stored(Layer layer, Optional<String> privateFile, boolean isOfList, Runnable release) {
        Path file = store.resolve(privateFile.orElse(layer.part().digest().hex()));
        return reader.content(layer, file, !isOfList && privateFile.isEmpty(), release);
    }

    /** A blob that the daemon sends in this call. */
    static Content unstored(PullStream call, ContentPart blob) {
        return new Content() {
            @Override
            public Optional<ContentPart> learned() {
                return Optional.of(blob);
            }

            @Override
            public Optional<Path> stored() {
                return Optional.empty();
            }

            @Override
            public InputStream open() {
                return call.data();
            }

            @Override
            public void close() {
                call.close();
            }
        };
    }

    private void dropAhead() {
        ahead.forEach(LayerBatch::close);
        ahead.clear();
        expected.clear();
    }

    @Override
    public void close() {
        dropAhead();
        reader.close();
    }
}
