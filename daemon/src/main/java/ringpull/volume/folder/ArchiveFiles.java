package ringpull.volume.folder;

import com.google.common.io.ByteStreams;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import ringpull.volume.disk.TargetFolder;
import ringpull.volume.disk.UnnamedFile;
import ringpull.volume.list.Original;
import ringpull.volume.list.RelativePath;

/** Writes the new files of an archive. Each gets its name when it is durable: a large one at once, and a small one by {@link #flush}. Used by one thread. */
final class ArchiveFiles implements AutoCloseable {
    private final TargetFolder target;
    private final Consumer<RelativePath> named;
    private final Set<RelativePath> waiting = new HashSet<>();
    private final WriteQueue<Outcome> queue = new WriteQueue<>(WriteQueue.GROUP_FILES_MAX, this::ended);
    private @Nullable IOException firstFailure;

    private interface Filling {
        void fill(UnnamedFile into) throws IOException;
    }

    private record Outcome(RelativePath path, Optional<IOException> failure) {}

    /** @param named receives each file that has got its name, on any thread */
    ArchiveFiles(TargetFolder target, Consumer<RelativePath> named) {
        this.target = target;
        this.named = named;
    }

    /**
     * Reads the entry's content, for a file whose folder exists.
     *
     * @throws IOException also if an earlier file has failed
     */
    void add(RelativePath path, int mode, long sizeBytes, InputStream content, LongConsumer progress)
            throws IOException, InterruptedException {
        target.spend(sizeBytes);
        if (sizeBytes > WriteQueue.FILE_BYTES_MAX) {
            try (PendingFile file = fill(path, mode, into -> into.write(content, sizeBytes, progress))) {
                place(file, path);
            }
        } else {
            byte[] bytes = new byte[(int) sizeBytes];
            ByteStreams.readFully(content, bytes);
            waiting.add(path);
            queue.addSmall(() -> fillSmall(path, mode, bytes));
        }
        check();
    }

    private WriteQueue.Filled<Outcome> fillSmall(RelativePath path, int mode, byte[] bytes) {
        try {
            PendingFile file = fill(path, mode, into -> into.write(ByteBuffer.wrap(bytes)));
            return file.then(
                    () -> place(file, path),
                    () -> new Outcome(path, Optional.empty()),
                    e -> new Outcome(path, Optional.of(e)));
        } catch (IOException e) {
            return () -> new Outcome(path, Optional.of(e));
        }
    }

    /** The file has no setuid bit, and its owner can always read and write it. */
    private PendingFile fill(RelativePath path, int mode, Filling filling) throws IOException {
        PendingFile file = PendingFile.in(target, path.parent(), (mode & 0777) | 0600, Original.UNLISTED);
        try {
            filling.fill(file.content());
            return file;
        } catch (IOException | RuntimeException e) {
            file.close();
            throw e;
        }
    }

    private void place(PendingFile file, RelativePath path) throws IOException {
        file.content().place(path.name());
        named.accept(path);
    }

    private void ended(Outcome outcome) {
        waiting.remove(outcome.path);
        if (firstFailure == null) {
            firstFailure = outcome.failure.orElse(null);
        }
    }

    private void check() throws IOException {
        if (firstFailure != null) {
            throw firstFailure;
        }
    }

    /** Waits for all files if one of them has this path, or that of a folder above it. */
    void await(RelativePath path) throws IOException, InterruptedException {
        if (!Collections.disjoint(waiting, path.withParents())) {
            flush();
        }
    }

    void flush() throws IOException, InterruptedException {
        queue.flush();
        check();
    }

    /** No file gets its name afterwards. */
    @Override
    public void close() {
        queue.close();
    }
}
