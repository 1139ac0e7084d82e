package ringpull.jobs.pages;

import java.io.IOException;
import java.net.SocketAddress;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.host.os.Descriptor;
import ringpull.store.BlobSummary;
import ringpull.store.FileBlobStore;
import ringpull.store.PinOwner;
import ringpull.transport.ChunkSource;

/**
 * Drops blobs from the page cache when their readers have finished. kubelet counts pages that were read twice as used memory, and would
 * evict jobs for them. Mounted and hard-linked files stay, and the kernel keeps mapped pages. Thread-safe.
 */
public final class ServedPages implements ChunkSource {
    private static final Logger log = LoggerFactory.getLogger(ServedPages.class);

    /** How often to {@link #sweep}. A blob that other members have read is dropped after this time. */
    public static final Duration PERIOD = Duration.ofSeconds(10);

    /** Unless memory is short, any other blob stays this long after its last use, because more clients on this host may follow. */
    static final Duration KEPT = Duration.ofMinutes(10);

    /** Above this number, blobs are dropped after one {@link #PERIOD}, so that a data set of small files does not fill the heap. */
    private static final int KEPT_BLOBS_MAX = 50_000;

    private final ChunkSource source;
    private final FileBlobStore store;
    private final Predicate<Digest> wasDelivered;
    private final LongSupplier nanoTime;

    /** The blobs that are still to be dropped. */
    private final Map<Digest, Use> cached = new ConcurrentHashMap<>();

    /** @param wasServed whether a member has read the blob since it was last dropped */
    private record Use(long lastNanos, boolean wasServed) {
        Use then(Use next) {
            return new Use(next.lastNanos, wasServed || next.wasServed);
        }
    }

    /** @param wasDelivered whether a client on this host has received the blob in the last ten minutes */
    public ServedPages(ChunkSource source, FileBlobStore store, Predicate<Digest> wasDelivered, LongSupplier nanoTime) {
        this.source = source;
        this.store = store;
        this.wasDelivered = wasDelivered;
        this.nanoTime = nanoTime;
        store.onUse(digest -> note(digest, false));
    }

    private void note(Digest digest, boolean isServed) {
        cached.merge(digest, new Use(nanoTime.getAsLong(), isServed), Use::then);
    }

    @Override
    public Optional<BlobFile> open(Digest digest) throws IOException {
        Optional<BlobFile> file = source.open(digest);
        file.ifPresent(found -> note(found.digest(), true));
        return file;
    }

    @Override
    public CompletableFuture<Optional<Serving>> serve(Digest digest, ByteRange range, SocketAddress reader) {
        CompletableFuture<Optional<Serving>> serving = source.serve(digest, range, reader);
        var _ = serving.thenAccept(
                found -> found.ifPresent(one -> note(one.file().digest(), true)));
        return serving;
    }

    @Override
    public boolean isNonBlocking(Digest digest, ByteRange range) {
        return source.isNonBlocking(digest, range);
    }

    /** Drops the blobs whose time has passed. */
    public void sweep() {
        long now = nanoTime.getAsLong();
        Map<Digest, Use> idle = new HashMap<>();
        boolean isCrowded = cached.size() > KEPT_BLOBS_MAX
                || (!cached.isEmpty() && store.pages().isMemoryShort());
        cached.forEach((digest, use) -> {
            if (now - use.lastNanos >= (use.wasServed || isCrowded ? PERIOD : KEPT).toNanos() && !isWanted(digest)) {
                idle.put(digest, use);
            }
        });
        if (idle.isEmpty()) {
            return;
        }
        Set<Digest> mounted = new HashSet<>();
        store.pins()
                .of(PinOwner.Kind.MOUNT)
                .forEach(pin -> pin.content().parts().forEach(part -> mounted.add(part.digest())));
        Set<Path> open = namesOfOpenFiles();
        idle.forEach((digest, use) -> {
            // The name in the map may not suffice to find the file of a private blob.
            Path file = store.summary(digest)
                    .map(BlobSummary::digest)
                    .map(store::fileOf)
                    .orElse(null);
            if (file == null || mounted.contains(digest)) {
                cached.remove(digest, use); // the end of a mount is a new use
            } else if (now - use.lastNanos >= KEPT.toNanos() || !open.contains(file.getFileName())) {
                // An open file delays this only for a limited time, because the scrub keeps one open for days.
                if (!store.awaitsSync(digest)) { // dirty pages cannot be dropped, and need another attempt
                    cached.remove(digest, use);
                }
                drop(file);
            }
        });
    }

    private boolean isWanted(Digest digest) {
        return store.partial(digest).isPresent() || store.pins().isInUse(digest) || wasDelivered.test(digest);
    }

    /** Shows the responses that are still running, which count as deliveries only when they end. */
    private static Set<Path> namesOfOpenFiles() {
        Set<Path> names = new HashSet<>();
        try (DirectoryStream<Path> descriptors = Files.newDirectoryStream(Path.of("/proc/self/fd"))) {
            for (Path descriptor : descriptors) {
                try {
                    names.add(Files.readSymbolicLink(descriptor).getFileName());
                } catch (IOException e) {
                    // It was closed meanwhile.
                }
            }
        } catch (IOException e) {
            log.debug("cannot list the open files: {}", e.toString());
        }
        return names;
    }

    private static void drop(Path file) {
        try (Descriptor descriptor = Descriptor.open(file)) {
            if (Files.getAttribute(file, "unix:nlink").equals(1)) { // a program may read it under another name
                descriptor.dropCache();
            }
        } catch (IOException e) {
            log.debug("cannot drop {} from the page cache: {}", file, e.toString());
        }
    }
}
