package ringpull.volume.folder;

import java.io.IOException;
import java.util.function.Function;
import ringpull.host.os.Descriptor;
import ringpull.volume.disk.TargetFolder;
import ringpull.volume.disk.UnnamedFile;
import ringpull.volume.list.Original;
import ringpull.volume.list.RelativePath;

/** An {@link UnnamedFile} with its open folder, which can wait in a {@link WriteQueue} for its name. */
record PendingFile(Descriptor folder, UnnamedFile content) implements AutoCloseable {
    interface Naming<T> {
        T run() throws IOException;
    }

    /** @param mode the permissions, before the umask */
    static PendingFile in(TargetFolder target, RelativePath folder, int mode, Original original) throws IOException {
        Descriptor open = target.enter(folder);
        try {
            return new PendingFile(open, UnnamedFile.in(open, original.modeIn(open, mode)));
        } catch (IOException e) {
            open.close();
            throw e;
        }
    }

    /** Call it when the file is filled. The result closes it. */
    <T> WriteQueue.Filled<T> then(Naming<T> naming, Function<IOException, T> failed) {
        content.startSync();
        return new WriteQueue.Filled<>() {
            @Override
            public T finish() {
                try {
                    return naming.run();
                } catch (IOException e) {
                    return failed.apply(e);
                }
            }

            @Override
            public void close() {
                PendingFile.this.close();
            }
        };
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
