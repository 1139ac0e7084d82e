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
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.Digest;
import ringpull.host.containerd.Snapshotter;
import ringpull.host.containerd.Snapshotter.Lease;
import ringpull.host.helper.HelperRequest;
import ringpull.host.os.Descriptor;
import ringpull.host.os.UnixSocket.Message;
import ringpull.host.unpack.UnpackState.Decline;

/**
 * Answers the requests of one connection, which {@link UnpackerClient} describes. Requests contain no paths: files are passed as open
 * descriptors. Not thread-safe.
 */
final class UnpackerConnection implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(UnpackerConnection.class);
    private static final Pattern NAMESPACE = Pattern.compile("[A-Za-z0-9]+(?:[._-][A-Za-z0-9]+)*");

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

    UnpackerConnection(
            UnpackerServer.Settings settings, Staging staging, Leases leases, Claims claims, LeaseEviction eviction) {
        this.eviction = eviction;
        this.settings = settings;
        this.staging = staging;
        this.leases = leases;
        this.claims = claims;
    }

    /** Takes ownership of the request's descriptor. A malformed request gets an error, and other failures a decline. */
    Message answer(Message request) {
        String[] words = HelperRequest.LINE.matcher(request.text()).matches()
                ? request.text().split(" ", -1)
                : new String[1];
        boolean isTaken = false;
        try {
            String form = words[0] + " " + (words.length - 1) + (request.file().isPresent() ? " file" : "");
            if (form.equals("extraction 1")) {
                return image().extraction(Integer.parseInt(words[1]));
            }
            Optional<Object> value = value(form, words);
            if (value.isPresent()) {
                return new Message("ok " + value.get(), Optional.empty());
            }
            if (form.equals("claim 0")) {
                return image().claim()
                        .map(UnpackerConnection::reply)
                        .orElse(new Message(UnpackerClient.WAIT, Optional.empty()));
            }
            UnpackState state = answer(form, words, request.file());
            isTaken = true;
            return reply(state);
        } catch (IllegalArgumentException e) {
            return new Message("no " + e.getMessage(), Optional.empty());
        } catch (IOException e) {
            Outcome outcome = e instanceof Snapshotter.Unsupported ? Outcome.OTHER_SETUP : Outcome.UNAVAILABLE;
            return reply(refuse(outcome, String.valueOf(e.getMessage())));
        } finally {
            if (!isTaken) {
                request.close();
            }
        }
    }

    /** Answers the requests whose result is a value, and not a state. Returns empty for the others. */
    private Optional<Object> value(String form, String[] words) throws IOException {
        return Optional.ofNullable(
                switch (form) {
                    case "device 0" -> image().device();
                    case "reserved 0" -> keepsReserve();
                    case "namespace 0" -> image().namespace();
                    case "written 0" ->
                        Optional.ofNullable(write)
                                .orElseThrow(() -> new IllegalArgumentException("this connection writes no layer"))
                                .hasEnded();
                    case "sync 0" -> image().sync();
                    case "evict 1" ->
                        eviction.makeSpace(containerd(), image(), Long.parseLong(words[1]), since, kept != null);
                    case "exists 2" -> containerd().exists(namespace(words[1]), digest(words[2]));
                    case "unused 0" -> eviction.unusedImageBytes(containerd(), Files.getFileStore(root()));
                    case "free 0" -> {
                        FileStore disk = Files.getFileStore(root());
                        yield 100 * disk.getUsableSpace() / Math.max(1, disk.getTotalSpace());
                    }
                    case "leases 1" -> {
                        listed = Leases.kept(containerd(), namespace(words[1]));
                        yield listed.size();
                    }
                    case "lease 1" -> {
                        int index = Integer.parseInt(words[1]);
                        require(index >= 0 && index < listed.size(), "no such lease was listed");
                        yield listed.get(index).line();
                    }
                    default -> null;
                });
    }

    /** Only a held pull has a faster alternative. After a decline, the daemon closes the connection, which ends the extractor. */
    private Optional<Decline> starved() {
        return isHeldPull ? starvation.poll(image().extractorPid()) : Optional.empty();
    }

    private boolean keepsReserve() {
        return !isHeldPull || settings.reserveBindsPulls();
    }

    private static Message reply(UnpackState state) {
        return new Message("ok " + state.line(), Optional.empty());
    }

    private static UnpackState refuse(Outcome outcome, String why) {
        return UnpackState.refused(new Decline(outcome, why));
    }

    private UnpackState answer(String form, String[] words, Optional<Descriptor> file) throws IOException {
        switch (form) {
            case "probe 0" -> probe();
            case "release 2" -> leases.release(containerd(), namespace(words[1]), digest(words[2]), "");
            case "diff 1" -> {
                require(lease == null && diffIds.size() < UnpackerClient.LAYERS_MAX, "too many layers, or too late");
                diffIds.add(digest(words[1]));
            }
            case "renewer 1" -> renewer = Optional.of(digest(words[1]));
            case "since 1" -> since = Instant.ofEpochMilli(Long.parseLong(words[1]));
            case "ample 0" -> image().requireAmpleSpace();
            case "pull 1" -> {
                isHeldPull = true;
                var _ = starvation.poll(Optional.empty());
                return pull(digest(words[1]));
            }
            case "import 2" -> {
                String namespace = namespace(words[1]);
                Digest config = digest(words[2]);
                return containerd().refersToSnapshot(namespace, config).isEmpty()
                        ? refuse(Outcome.NOT_PULLING, "the unpacker serves another containerd")
                        : begin(namespace, config);
            }
            case "keep 3" -> {
                String namespace = namespace(words[1]);
                Digest key = digest(words[2]);
                Duration lifetime = Duration.ofSeconds(Integer.toUnsignedLong(Integer.parseInt(words[3])));
                return keep(namespace, key, lifetime);
            }
            case "points 1 file" -> file.orElseThrow().close(); // a daemon of 0.5.0 passes restart points
            case "layer 1 file" -> image().layer(Integer.parseInt(words[1]), file.orElseThrow());
            case "content 3 file" -> {
                return content(namespace(words[1]), digest(words[2]), digest(words[3]), file.orElseThrow());
            }
            case "reserve 1" -> {
                return image().reserve(Long.parseLong(words[1])) ? ACCEPTED : refuse(Outcome.NO_SPACE, "not reserved");
            }
            case "start 0" -> {
                Optional<Decline> starved = starved();
                return starved.isPresent()
                        ? UnpackState.refused(starved.get())
                        : image().start(!isHeldPull || settings.syncs().getAsBoolean(), keepsReserve());
            }
            case "state 0" -> {
                UnpackState state = image().awaitChange();
                return new UnpackState(
                        state.snapshots(), state.progress(), state.declined().or(this::starved));
            }
            default -> throw new IllegalArgumentException("no such request");
        }
        return ACCEPTED;
    }

    /**
     * Finds the namespace that is waiting for a config. If several are, the daemon's request may belong to any of them, and the layers
     * that one client may read must not end up in the namespace of another.
     */
    private UnpackState pull(Digest config) throws IOException {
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

    private static Digest digest(String hex) {
        return Digest.parse("sha256:" + hex);
    }

    private static String namespace(String name) {
        require(NAMESPACE.matcher(name).matches(), "not a namespace");
        return name;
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
