package ringpull.volume.folder;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import ringpull.host.os.Descriptor;
import ringpull.volume.disk.TargetFolder;
import ringpull.volume.disk.UnnamedFile;
import ringpull.volume.list.Original;
import ringpull.volume.list.RelativePath;

/** An {@link UnnamedFile} with its open folder, which can wait in a {@link WriteQueue} for its name. Used by one thread. */
final class PendingFile implements AutoCloseable {
    private final TargetFolder target;
    private final Descriptor folder;
    private final UnnamedFile content;
    private Naming naming = () -> {};
    private @Nullable IOException failure;

    interface Naming {
        void run() throws IOException;
    }

    private PendingFile(TargetFolder target, Descriptor folder, UnnamedFile content) {
        this.target = target;
        this.folder = folder;
        this.content = content;
    }

    /** @param mode the permissions, before the umask */
    static PendingFile in(TargetFolder target, RelativePath folder, int mode, Original original) throws IOException {
        Descriptor open = target.enter(folder);
        try {
            return new PendingFile(target, open, UnnamedFile.in(open, original.modeIn(open, mode)));
        } catch (IOException e) {
            open.close();
            throw e;
        }
    }

    Descriptor folder() {
        return folder;
    }

    UnnamedFile content() {
        return content;
    }

    /**
     * Call it when the file is filled. The result closes it.
     *
     * @param named makes the result when the file is durable
     */
    <T> WriteQueue.Filled<T> then(Naming step, Supplier<T> named, Function<IOException, T> failed) {
        content.startSync();
        naming = step;
        return new WriteQueue.Filled<>() {
            @Override
            public Optional<PendingFile> file() {
                return Optional.of(PendingFile.this);
            }

            @Override
            public T finish() {
                return failure == null ? named.get() : failed.apply(failure);
            }
        };
    }

    /** Syncs and names files of one target folder. Each step runs for all of them before the next, so that they share the disk's work. */
    static void nameAll(List<PendingFile> files) {
        if (files.isEmpty()) {
            return;
        }
        TargetFolder target = files.getFirst().target;
        target.syncTogether(files.stream().map(PendingFile::content).toList());
        try {
            target.checkLock();
        } catch (IOException e) {
            files.forEach(file -> file.failure = e);
        }
        files.forEach(file -> file.attempt(file.naming));
        files.forEach(file -> file.attempt(file.content::syncName));
    }

    private void attempt(Naming step) {
        try {
            if (failure == null) {
                step.run();
            }
        } catch (IOException e) {
            failure = e;
        }
    }

    @Override
    public void close() {
        try (folder) {
            content.close();
        } catch (IOException e) {
            // The file is synced already, or has got no name.
        }
    }
}
