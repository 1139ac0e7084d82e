package ringpull.catalog.publish;

import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import ringpull.catalog.publish.keep.NameLoop;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Periodic;
import ringpull.core.limits.Tasks;
import ringpull.store.BlobStore;
import ringpull.store.StoredBlob;

/** Runs the {@link NameLoop}: one thread checks names, and another restores copies, one at a time. */
final class LoopThreads implements AutoCloseable {
    private static final Duration TICK = Duration.ofSeconds(1);
    private static final int NAMES_AT_ONCE = 16;

    private final PublishedNames.Parts parts;
    private final NameLoop loop;
    private final VersionPins versions;
    private final Periodic checks = Periodic.virtual("name-checks");
    private final Periodic repairs = Periodic.virtual("name-repairs");
    private final Lock turn = new ReentrantLock();

    /** The blobs that have left the store since the last tick. A pinned one is removed if it is damaged. */
    private final Set<Digest> removed = ConcurrentHashMap.newKeySet();

    LoopThreads(PublishedNames.Parts parts, NameLoop loop, VersionPins versions) {
        this.parts = parts;
        this.loop = loop;
        this.versions = versions;
    }

    void start() {
        parts.store().listen(new BlobStore.Listener() {
            @Override
            public void added(StoredBlob blob) {}

            @Override
            public void removed(Digest digest) {
                removed.add(digest);
            }
        });
        checks.start(TICK, this::check);
        repairs.start(TICK, () -> {
            while (loop.repair()) {
                // The next one may be due too.
            }
        });
    }

    /** Checks the names that are due, once this node knows its ring. */
    void check() throws InterruptedException {
        List<Digest> blobs = List.copyOf(removed);
        blobs.forEach(removed::remove);
        if (blobs.stream().anyMatch(parts.store()::hasLastingPin)) {
            versions.names().forEach(loop::wake);
        }
        turn.lockInterruptibly();
        try {
            List<String> due = parts.pictures().hasJoined() ? loop.due() : List.of();
            if (!due.isEmpty()) {
                Tasks.inParallel("name-check", NAMES_AT_ONCE, due, name -> () -> {
                            loop.check(name);
                            return name;
                        })
                        .stream()
                        .filter(_ -> !checks.isStopped())
                        .forEach(Future::resultNow);
            }
        } finally {
            turn.unlock();
        }
    }

    @Override
    public void close() {
        checks.close();
        repairs.close();
        var _ = checks.awaitEnd(TICK) && repairs.awaitEnd(TICK);
    }
}
