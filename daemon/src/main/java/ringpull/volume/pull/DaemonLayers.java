package ringpull.volume.pull;

import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.PullStream;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ImagePart;
import ringpull.host.containerd.LocalRepository;
import ringpull.v1.Contents;
import ringpull.v1.FetchRequest;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ResolveRequest;
import ringpull.volume.folder.ArtifactSource;

/**
 * Gets layers from the daemon for {@code pull --to}. A layer is pinned only until it has been written, and the next few are
 * downloaded meanwhile, as far as the store has space. Used by one thread.
 */
public final class DaemonLayers implements ArtifactSource, AutoCloseable {
    private static final int AHEAD_MAX = 4;

    private final ControlClient daemon;
    private final URI mirror;
    private final Path store;
    private final Map<Source, LocalRepository> repositories = new HashMap<>();
    private final Map<Digest, Layer> expected = new LinkedHashMap<>();
    private final Map<Digest, Started> ahead = new HashMap<>();

    /** The requests that resolve the current name, and the artifacts that it builds on, to the same versions again. */
    private final List<ResolveRequest> resolved = new ArrayList<>();

    /** The mirror does not serve these. */
    private final Set<String> privateManifests = new HashSet<>();

    private PullReport report = new PullReport();
    private Consumer<ImagePullEvent> listener = _ -> {};

    private record Started(long sizeBytes, PullStream call) {}

    public DaemonLayers(ControlClient daemon, URI mirror, Path store) {
        this.daemon = daemon;
        this.mirror = mirror;
        this.store = store;
    }

    public Path store() {
        return store;
    }

    /**
     * Begins with the next name of the command.
     *
     * @param events receives the events about layers
     */
    public void begin(PullReport first, String platform, Consumer<ImagePullEvent> events) {
        dropAhead();
        resolved.clear();
        if (first.contents().getManifestsCount() > 0) {
            remember(first.contents(), platform);
        }
        report = first;
        listener = event -> {
            if (event.hasBlob() || event.hasQueued()) {
                events.accept(event);
            }
        };
    }

    private Artifact remember(Contents contents, String platform) {
        Artifact artifact = PullReport.artifact(contents);
        contents.getManifestsMap().forEach((digest, file) -> {
            if (!digest.endsWith(":" + file)) {
                privateManifests.add(digest);
            }
        });
        String repository =
                artifact.repository().known().map(known -> known + "@").orElse("");
        resolved.add(ResolveRequest.newBuilder()
                .setName(repository + artifact.root())
                .setPlatform(platform)
                .setCopy(true)
                .build());
        return artifact;
    }

    @Override
    public Artifact resolve(String reference) throws IOException {
        Reference name = Reference.parse(reference);
        if (name.hasScheme() || name instanceof Reference.Added) {
            throw new IOException("it is not the name of an artifact");
        }
        Contents contents = daemon.resolve(
                ResolveRequest.newBuilder().setName(reference).setCopy(true).build(), listener);
        if (contents.getManifestsCount() == 0) {
            throw new IOException("it is not the name of an artifact");
        }
        return remember(contents, "");
    }

    @Override
    public byte[] manifest(Source repository, Digest digest) throws IOException, InterruptedException {
        if (privateManifests.contains(digest.toString())) {
            try (PullStream call = daemon.read(digest)) {
                return call.data().readAllBytes();
            }
        }
        return mirror(repository).manifest(digest).json().toByteArray();
    }

    private LocalRepository mirror(Source repository) {
        return repositories.computeIfAbsent(repository, _ -> new LocalRepository(mirror, repository));
    }

    @Override
    public void expect(List<Layer> layers) {
        layers.forEach(layer -> expected.putIfAbsent(layer.part().digest(), layer));
    }

    @Override
    public Content get(Layer layer) throws IOException {
        try {
            return fetch(layer);
        } catch (CommandFailed e) {
            if (!e.is(Reason.FORBIDDEN) || resolved.isEmpty()) {
                throw e;
            }
            // A daemon that has restarted no longer knows what it has granted.
            for (ResolveRequest request : resolved) {
                var _ = daemon.resolve(request, _ -> {});
            }
            return fetch(layer);
        }
    }

    private Content fetch(Layer layer) throws CommandFailed {

        Digest digest = layer.part().digest();
        expected.remove(digest);
        Started early = ahead.remove(digest);
        if (early != null) {
            startAhead(layer.part());
            try (PullStream call = early.call()) {
                call.checkArrived();
                return stored(layer, call.privateFile());
            } catch (CommandFailed e) {
                // Perhaps other commands have taken the space. The next request does not need any.
            }
        }
        PullStream call = daemon.fetch(
                request(layer).setMayBypassStore(true).build(), event -> listener.accept(withRole(event, layer)));
        startAhead(layer.part());
        if (call.await().isPresent()) {
            return unstored(call);
        }
        try (call) {
            call.checkArrived();
        }
        return stored(layer, call.privateFile());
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

    private void startAhead(ImagePart current) {
        long availableBytes = report.contents().getAvailableBytes();
        long freeBytes = availableBytes
                - (current.sizeBytes() > availableBytes ? 0 : current.sizeBytes())
                - ahead.values().stream().mapToLong(Started::sizeBytes).sum();
        Iterator<Layer> next = expected.values().iterator();
        while (next.hasNext() && ahead.size() < AHEAD_MAX - 1) {
            Layer layer = next.next();
            freeBytes -= layer.part().sizeBytes();
            if (freeBytes < 0) {
                return;
            }
            next.remove();
            PullStream call = daemon.fetch(request(layer).build(), event -> {
                if (event.getBlob().getState() != ImagePullEvent.State.FAILED) { // a failure is retried
                    listener.accept(event);
                }
            });
            ahead.put(layer.part().digest(), new Started(layer.part().sizeBytes(), call));
        }
    }

    /** A blob that the store has pinned for this command. */
    Content stored(Layer layer) {
        return stored(layer, Optional.empty());
    }

    private Content stored(Layer layer, Optional<String> privateFile) {
        Digest digest = layer.part().digest();
        return new Content() {
            private @Nullable PullStream sending;

            @Override
            public Optional<Path> stored() {
                return Optional.of(store.resolve(privateFile.orElse(digest.hex())));
            }

            @Override
            public InputStream open() throws IOException, InterruptedException {
                if (!report.isList() && privateFile.isEmpty()) {
                    return mirror(layer.repository()).blob(digest);
                }
                // The mirror would ask the origin again whether this user may read the file.
                sending = daemon.read(digest);
                return sending.data();
            }

            @Override
            public void close() {
                if (sending != null) {
                    sending.close();
                }
                daemon.unpin(digest);
            }
        };
    }

    /** A blob that the daemon sends in this call. */
    static Content unstored(PullStream call) {
        return new Content() {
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
        ahead.forEach((digest, started) -> {
            started.call().close();
            daemon.unpin(digest);
        });
        ahead.clear();
        expected.clear();
    }

    @Override
    public void close() {
        dropAhead();
        repositories.values().forEach(LocalRepository::close);
    }
}
