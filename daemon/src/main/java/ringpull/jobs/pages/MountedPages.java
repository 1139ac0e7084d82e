package ringpull.jobs.pages;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Pools;
import ringpull.host.os.Descriptor;
import ringpull.host.os.ReadAhead;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.PageBudget;
import ringpull.store.Pins;

/** Reads the files of mounts ahead, as far as the {@link PageBudget} allows, and gives their pages back when memory is short. Thread-safe. */
public final class MountedPages implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(MountedPages.class);

    /** How often to call {@link #dropIfShort}. kubelet checks the memory every ten seconds. */
    public static final Duration PERIOD = Duration.ofSeconds(1);

    /** A loader unmaps the shards when it has read them, but some engines never do. */
    private static final int DROPS_MAX = 600;

    /** How often each blob has been dropped in vain. Used by the thread of {@link #dropIfShort}. */
    private final Map<Digest, Integer> drops = new HashMap<>();

    private final FileBlobStore store;
    private final PageBudget budget;
    private final ExecutorService readers = Pools.platform("read-ahead", ReadAhead.FILES_AT_ONCE);

    public MountedPages(FileBlobStore store) {
        this.store = store;
        this.budget = store.pages();
    }

    /** Starts to read the stored files of a mount, in the order of their names. */
    public void readAhead(Pins.Pin mount) {
        Map<Digest, Long> mounted = new HashMap<>(mount.sizes());
        mounted.keySet().removeIf(digest -> !isLinked(digest));
        budget.admit(mounted);
        mount.content().parts().stream()
                .filter(part -> mounted.containsKey(part.digest()) && budget.allows(part.digest()))
                .sorted(Comparator.comparing(NamedContent.Part::path))
                .forEach(part -> readers.execute(() -> read(part.digest())));
    }

    /** A mount has no link to a packed layer, because it shows the unpacked files. */
    private boolean isLinked(Digest digest) {
        try {
            return (int) Files.getAttribute(store.fileOf(digest), "unix:nlink") > 1;
        } catch (IOException e) {
            return false;
        }
    }

    private void read(Digest digest) {
        try {
            ReadAhead.read(store.fileOf(digest), () -> budget.allows(digest));
        } catch (IOException e) {
            log.debug("cannot read {} ahead: {}", digest, e.toString());
        }
    }

    /**
     * Drops what the daemon has cached. Dirty and mapped pages stay, and need another attempt. A blob that is gone is not dropped again,
     * because pages that a job reads afterwards are charged to that job.
     */
    public void dropIfShort() {
        drops.keySet().retainAll(budget.cached());
        if (budget.cached().isEmpty() || !budget.isMemoryShort()) {
            return;
        }
        for (Digest digest : budget.cached()) {
            budget.revoke(digest);
            boolean isClean = store.partial(digest).isEmpty() && !store.awaitsSync(digest);
            boolean isGone = drop(store.fileOf(digest));
            if (isClean && (isGone || drops.merge(digest, 1, Integer::sum) >= DROPS_MAX)) {
                budget.release(digest);
            }
        }
    }

    /** Returns false if pages remain. */
    private static boolean drop(Path file) {
        try (Descriptor descriptor = Descriptor.open(file)) {
            descriptor.dropCache();
            return !ReadAhead.seemsCached(file);
        } catch (IOException e) {
            log.debug("cannot drop {} from the page cache: {}", file, e.toString());
            return true;
        }
    }

    @Override
    public void close() {
        readers.shutdownNow();
    }
}
