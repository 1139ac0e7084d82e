package ringpull.host.unpack;

import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.Digest;
import ringpull.host.containerd.Snapshotter;
import ringpull.host.containerd.Snapshotter.Lease;
import ringpull.host.os.Descriptor;
import ringpull.host.os.UnixSocket.Message;
import ringpull.host.unpack.UnpackState.Decline;
import ringpull.host.unpack.UnpackerRequest.Word;

/** Answers the requests of one connection. Not thread-safe. */
final class UnpackerConnection implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(UnpackerConnection.class);

    /** Docker and BuildKit need the layers in the content store, to save, push and build. */
    private static final Set<String> LEFT_ALONE = Set.of("moby", "plugins.moby", "buildkit");

    /** An older pull has been abandoned, or reads from a slow registry. It has not sent the request that the mirror holds. */
    private static final Duration PULL_AGE_MAX = Duration.ofMinutes(1);

    private static final UnpackState ACCEPTED = new UnpackState(0, 0, Optional.empty());

    private final UnpackerServer.Settings settings;
    private final Staging staging;
    private final Leases leases;
    private final Claims claims;
    private final LeaseEviction eviction;
    private final Starvation starvation = new Starvation();
    private final List<Digest> diffIds = new ArrayList<>();
    private @Nullable Snapshotter containerd;
    private @Nullable Lease lease;
    private @Nullable Lease kept;
    private @Nullable ImageCommit image;
    private @Nullable ContentWrite write;
    private boolean isHeldPull;
    private Optional<Digest> renewer = Optional.empty();
    private Instant since = Instant.now();
    private List<KeptLease> listed = List.of();
    private List<MissingLayer> missing = List.of();

    UnpackerConnection(
            UnpackerServer.Settings settings, Staging staging, Leases leases, Claims claims, LeaseEviction eviction) {
        this.eviction = eviction;
        this.settings = settings;
        this.staging = staging;
        this.leases = leases;
        this.claims = claims;
    }

    /** Takes ownership of the request's descriptor. A malformed request gets an error, and other failures a decline. */
    String answer(Message request) {
        boolean isTaken = false;
        try {
            Object result = run(UnpackerRequest.parse(request.text(), request.file()));
            isTaken = true;
            return "ok " + (result instanceof UnpackState state ? state.line() : result);
        } catch (IllegalArgumentException e) {
            return "no " + e.getMessage();
        } catch (IOException e) {
            Outcome outcome = e instanceof Snapshotter.Unsupported ? Outcome.OTHER_SETUP : Outcome.UNAVAILABLE;
            return "ok " + refuse(outcome, String.valueOf(e.getMessage())).line();
        } finally {
            if (!isTaken) {
                request.close();
            }
        }
    }

    /** Returns a state, or the value that was asked for. */
    private Object run(UnpackerRequest request) throws IOException {
        return switch (request) {
            case Word.PROBE -> accept(this::probe);
            case Word.AMPLE -> accept(() -> image().requireAmpleSpace());
            case Word.CLAIM -> image().claim().map(UnpackState::line).orElse(UnpackerClient.WAIT);
            case Word.START -> start();
            case Word.STATE -> state();
            case Word.SYNC -> image().sync();
            case Word.DEVICE -> image().device();
            case Word.RESERVED -> keepsReserve();
            case Word.NAMESPACE -> image().namespace();
            case Word.WRITTEN ->
                Optional.ofNullable(write)
                        .orElseThrow(() -> new IllegalArgumentException("this connection writes no layer"))
                        .hasEnded();
            case Word.UNUSED -> eviction.unusedImageBytes(containerd(), Files.getFileStore(root()));
            case Word.FREE -> {
                FileStore disk = Files.getFileStore(root());
                yield 100 * disk.getUsableSpace() / Math.max(1, disk.getTotalSpace());
            }
            case UnpackerRequest.Diff(Digest diffId) -> {
                require(lease == null && diffIds.size() < UnpackerClient.LAYERS_MAX, "too many layers, or too late");
                yield accept(() -> diffIds.add(diffId));
            }
            case UnpackerRequest.Renewer(Digest daemon) -> accept(() -> renewer = Optional.of(daemon));
            case UnpackerRequest.Since(Instant time) -> accept(() -> since = time);
            case UnpackerRequest.Pull(Digest config) -> pull(config);
            case UnpackerRequest.Import(String namespace, Digest config) ->
                containerd().refersToSnapshot(namespace, config).isEmpty()
                        ? refuse(Outcome.NOT_PULLING, "the unpacker serves another containerd")
                        : begin(namespace, config);
            case UnpackerRequest.Keep r -> keep(r.namespace(), r.key(), r.lifetime());
            case UnpackerRequest.Release r -> accept(() -> leases.release(containerd(), r.namespace(), r.key(), ""));
            case UnpackerRequest.Reserve(long bytes) ->
                image().reserve(bytes) ? ACCEPTED : refuse(Outcome.NO_SPACE, "not reserved");
            case UnpackerRequest.Evict r -> eviction.makeSpace(containerd(), image(), r.bytes(), since, kept != null);
            case UnpackerRequest.Layer(int index, Descriptor blob) -> accept(() -> image().layer(index, blob));
            case UnpackerRequest.Skipped(int index, Digest layer) -> accept(() -> image().skipped(index, layer));
            case Word.MISSING -> {
                missing = MissingLayer.findAll(containerd());
                yield missing.size();
            }
            case UnpackerRequest.ListedMissing(int index) -> {
                require(index >= 0 && index < missing.size(), "no such layer was listed");
                yield missing.get(index).line();
            }
            case UnpackerRequest.Extraction(int layer) -> image().extraction(layer);
            case UnpackerRequest.Content r -> content(r.namespace(), r.manifest(), r.layer(), r.blob());
            case UnpackerRequest.Exists r -> containerd().exists(r.namespace(), r.snapshot());
            case UnpackerRequest.ListLeases(String namespace) -> {
                listed = Leases.kept(containerd(), namespace);
                yield listed.size();
            }
            case UnpackerRequest.ListedLease(int index) -> {
                require(index >= 0 && index < listed.size(), "no such lease was listed");
                yield listed.get(index).line();
            }
        };
    }

    private interface Action {
        void run() throws IOException;
    }

    private static UnpackState accept(Action action) throws IOException {
        action.run();
        return ACCEPTED;
    }

    private UnpackState start() throws IOException {
        Optional<Decline> starved = starved();
        return starved.isPresent()
                ? UnpackState.refused(starved.get())
                : image().start(!isHeldPull || settings.syncs().getAsBoolean(), keepsReserve());
    }

    private UnpackState state() throws IOException {
        UnpackState state = image().awaitChange();
        return new UnpackState(
                state.snapshots(), state.progress(), state.declined().or(this::starved));
    }

    /** Only a held pull has a faster alternative. After a decline, the daemon closes the connection, which ends the extractor. */
    private Optional<Decline> starved() {
        return isHeldPull ? starvation.poll(image().extractorPid()) : Optional.empty();
    }

    private boolean keepsReserve() {
        return !isHeldPull || settings.reserveBindsPulls();
    }

    private static UnpackState refuse(Outcome outcome, String why) {
        return UnpackState.refused(new Decline(outcome, why));
    }

    /**
     * Finds the namespace that is waiting for a config. If several are, the daemon's request may belong to any of them, and the layers
     * that one client may read must not end up in the namespace of another.
     */
    private UnpackState pull(Digest config) throws IOException {
        isHeldPull = true;
        var _ = starvation.poll(Optional.empty());
        Map<String, Instant> waiting = new HashMap<>();
        for (String namespace : containerd().namespaces()) {
            containerd().ingestStart(namespace, config).ifPresent(start -> waiting.put(namespace, start));
        }
        if (waiting.size() > 1) {
            return refuse(Outcome.NOT_PULLING, "several namespaces are pulling this image");
        }
        Instant oldest = Instant.now().minus(PULL_AGE_MAX);
        for (Map.Entry<String, Instant> one : waiting.entrySet()) {
            if (one.getValue().isAfter(oldest) || containerd().isIngestResumed(one.getKey(), config, oldest)) {
                return begin(one.getKey(), config);
            }
        }
        return refuse(Outcome.NOT_PULLING, "the unpacker's containerd has not just requested this config");
    }

    /** The key stands for a config that containerd does not have, so the working lease ends right after the connection. */
    private UnpackState keep(String namespace, Digest key, Duration lifetime) throws IOException {
        if (!namespace.equals(settings.keepNamespace())) {
            return refuse(Outcome.OTHER_SETUP, "the unpacker's --prefetch-namespace is not " + namespace);
        }
        UnpackState state = begin(namespace, key);
        if (state.declined().isPresent()) {
            return state;
        }
        // A new lease would be released at once. If layers are missing, their reservation decides.
        if (state.snapshots() == diffIds.size()
                && image().isFull()
                && containerd().leases(namespace).stream().map(Leases::key).noneMatch(Optional.of(key)::equals)) {
            return refuse(Outcome.NO_SPACE, "containerd's file system is nearly full");
        }
        kept = leases.forKey(containerd(), namespace, key, lifetime, renewer, since, image());
        return state;
    }

    /** Starts to write a layer that containerd would have kept. Takes ownership of the descriptor, unless it throws. */
    private UnpackState content(String namespace, Digest manifest, Digest layer, Descriptor blob) throws IOException {
        require(write == null && lease == null, "a connection serves one image or one layer");
        require(blob.isFile() && blob.isReadOnly(), "a regular file that is open for reading is needed");
        if (!containerd().refersToLayer(namespace, manifest, layer)) {
            blob.close();
            return refuse(Outcome.NOT_PULLING, "containerd discards layers, or the image was removed");
        }
        // A runtime with another snapshotter may have been added since the pull, and needs the layer all the more.
        FileStore disk = Files.getFileStore(Path.of(containerd().directory()));
        if (disk.getUsableSpace() - blob.sizeBytes() < settings.freeBytesMin(disk)) {
            blob.close();
            return refuse(Outcome.NO_SPACE, "containerd's file system is nearly full");
        }
        write = new ContentWrite(settings.containerd(), namespace, manifest, layer, blob);
        return ACCEPTED;
    }

    /** Also releases kept images when the disk is nearly full. */
    private void probe() throws IOException {
        Path root = root();
        var _ = staging.in(root);
        eviction.relieve(containerd(), Files.getFileStore(root));
    }

    /** A runtime with another snapshotter unpacks from the content store, which would lack the layers. */
    private Path root() throws IOException {
        Optional<String> other = settings.otherSnapshotter().get();
        if (other.isPresent()) {
            throw new Snapshotter.Unsupported(
                    "only the overlayfs snapshotter is supported, and containerd sets " + other.get());
        }
        return containerd().root();
    }

    private UnpackState begin(String namespace, Digest config) throws IOException {
        require(lease == null && !diffIds.isEmpty(), "a connection serves one image, whose diffIDs come first");
        if (LEFT_ALONE.contains(namespace)) {
            return refuse(Outcome.OTHER_SETUP, "the namespace " + namespace + " belongs to Docker or BuildKit");
        }
        Path folder = staging.in(root());
        Lease created = leases.forConfig(containerd(), namespace, config);
        lease = created;
        ImageCommit started = new ImageCommit(settings, containerd(), created, diffIds, folder, claims.open(namespace));
        image = started;
        return started.retain();
    }

    private Snapshotter containerd() throws IOException {
        if (containerd == null) {
            containerd = Snapshotter.open(settings.containerd());
        }
        return containerd;
    }

    private ImageCommit image() {
        if (image == null) {
            throw new IllegalArgumentException("this connection has no image");
        }
        return image;
    }

    static void require(boolean condition, String otherwise) {
        if (!condition) {
            throw new IllegalArgumentException(otherwise);
        }
    }

    @Override
    public void close() {
        if (write != null) {
            write.close();
        }
        if (image != null) {
            image.close();
        }
        if (containerd != null) {
            try (Snapshotter open = containerd) {
                try {
                    if (kept != null && image().top().isPresent()) {
                        var _ = open.retain(kept, image().top().get());
                    }
                } finally {
                    if (lease != null) {
                        leases.finish(open, lease);
                    }
                }
                if (kept != null && lease != null) {
                    open.delete(lease); // at once, so that the snapshots can give way to the next image
                }
            } catch (IOException e) {
                log.warn("a lease stays until it expires: {}", e.getMessage());
            }
        }
    }
}
