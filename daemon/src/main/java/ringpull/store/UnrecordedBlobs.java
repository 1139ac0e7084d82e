package ringpull.store;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Ladder;

/**
 * The ladders of complete blobs that are not in the index yet, because their files may not be synced. Thread-safe.
 *
 * <p>The delay leaves the disk to containerd, which writes the same data at the same time. If containerd's file then replaces
 * ours, ours is never written.
 */
final class UnrecordedBlobs {
    private final Map<Digest, Arrived> blobs = new ConcurrentHashMap<>();
    private Set<Digest> seen = Set.of();

    /** One file of a blob: another one may follow under the same digest. */
    static final class Arrived {
        private final Ladder ladder;
        private volatile @Nullable IOException failure;

        /** See {@link CompleteBlobs#watch}. The thread that takes it closes it. */
        private final AtomicReference<@Nullable FileChannel> watched = new AtomicReference<>();

        private volatile boolean isMounted;

        private Arrived(Ladder ladder) {
            this.ladder = ladder;
        }

        Ladder ladder() {
            return ladder;
        }

        boolean isMounted() {
            return isMounted;
        }

        /** Keeps the file open until it is synced or removed. Calls must not overlap. */
        void watch(Path file) throws IOException {
            if (!isMounted) {
                watched.set(FileChannel.open(file, StandardOpenOption.READ));
                isMounted = true;
            }
        }

        private void unwatch() {
            try (FileChannel _ = watched.getAndSet(null)) {
                // It only needs to be closed.
            } catch (IOException e) {
                // Nothing was written through it.
            }
        }

        /**
         * Syncs the file. After a failure every further call fails too: the kernel reports a write error only once, and then
         * treats the lost pages as clean.
         */
        synchronized void sync(FileChannel file) throws IOException {
            try (FileChannel earlier = watched.getAndSet(null)) {
                if (failure == null) {
                    Objects.requireNonNullElse(earlier, file).force(true);
                }
            } catch (IOException e) {
                failure = e;
            }
            IOException cause = failure;
            if (cause != null) {
                throw cause;
            }
        }
    }

    void add(Digest digest, Ladder ladder) {
        blobs.put(digest, new Arrived(ladder));
    }

    boolean has(Digest digest) {
        return blobs.containsKey(digest);
    }

    @Nullable
    Arrived find(Digest digest) {
        return blobs.get(digest);
    }

    void remove(Digest digest) {
        Optional.ofNullable(blobs.remove(digest)).ifPresent(Arrived::unwatch);
    }

    void unwatchAll() {
        blobs.values().forEach(Arrived::unwatch);
    }

    /** Makes the sync of each of these files fail. */
    void failAll(IOException cause) {
        blobs.values().forEach(file -> file.failure = cause);
    }

    List<Digest> list() {
        return List.copyOf(blobs.keySet());
    }

    /** The blobs that were already waiting at the previous call. */
    synchronized List<Digest> due() {
        List<Digest> due = new ArrayList<>(seen);
        due.retainAll(blobs.keySet());
        seen = Set.copyOf(blobs.keySet());
        return due;
    }
}
