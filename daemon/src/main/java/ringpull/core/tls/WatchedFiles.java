package ringpull.core.tls;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import ringpull.core.files.FileStamp;

/**
 * A value that is read from files and reloaded when they change, including when a symbolic link in their path gets a
 * new target. If a reload fails, the last good value stays in effect. Only one thread may refresh the value; any thread
 * may read it.
 */
final class WatchedFiles<T> {
    private final List<Path> files;
    private final Reader<T> reader;
    private List<FileStamp> seen;
    private List<FileStamp> read;
    private volatile T value;
    private volatile String problem = "";

    /** Reads all the files. */
    interface Reader<T> {
        /**
         * @param before the value currently in effect; null on the first read
         * @throws IOException with a message that names the file
         */
        T read(@Nullable T before) throws IOException;
    }

    /** @throws IOException if the first read fails */
    WatchedFiles(List<Path> files, Reader<T> reader) throws IOException {
        this.files = List.copyOf(files);
        this.reader = reader;
        seen = stamps();
        read = seen;
        value = reader.read(null);
    }

    T value() {
        return value;
    }

    /** Returns why the current files could not be loaded, or an empty string if they were. */
    String problem() {
        return problem;
    }

    /**
     * Polls the files. Changed files are reloaded only once they are the same on two consecutive calls, so that a
     * partial update is not loaded. A failed reload is retried on the next call.
     *
     * @return whether the value changed; false if the files were rewritten with the same content
     */
    boolean refresh() {
        List<FileStamp> now = stamps();
        boolean settled = now.equals(seen);
        seen = now;
        if (!settled || (now.equals(read) && problem.isEmpty())) {
            return false;
        }
        try {
            T next = reader.read(value);
            if (!stamps().equals(now)) {
                return false;
            }
            read = now;
            problem = "";
            boolean isNew = !next.equals(value);
            value = next;
            return isNew;
        } catch (IOException e) {
            problem = String.valueOf(e.getMessage());
            return false;
        }
    }

    private List<FileStamp> stamps() {
        List<FileStamp> stamps = new ArrayList<>();
        files.forEach(file -> stamps.add(FileStamp.of(file)));
        return stamps;
    }
}
