package ringpull.store;

import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import ringpull.core.files.FileProblem;

/** Finds what keeps this process from using a store. It changes nothing, and does not open the index. */
public final class StoreCheck {
    /** The folders in which an open store writes. */
    static final List<String> FOLDERS =
            List.of("blobs/sha256", "partial", "private/blobs", "private/partial", "library", "index", "names", "pins");

    /** Files are renamed from each key to its value. */
    private static final Map<String, String> MOVES =
            Map.of("partial", "blobs/sha256", "private/partial", "private/blobs");

    /** Further folders and files that a start needs. */
    private static final List<String> OTHER_FOLDERS = List.of("blobs", "private", "private/staging", "published");

    private static final List<String> FILES = List.of(NodeKey.FILE, "member-id", "epoch");

    private StoreCheck() {}

    /** A fault whose message ends with its fix. */
    static final class Finding extends IOException {
        private Finding(String message) {
            super(message);
        }
    }

    /** Checks all folders and files that exist. Its time grows with the number of blobs. */
    public static void all(Path state) throws IOException {
        if (!Files.isDirectory(state)) {
            return;
        }
        for (String name : OTHER_FOLDERS) {
            folder(state, state.resolve(name));
        }
        for (String name : FILES) {
            access(state, state.resolve(name));
        }
        folders(state);
        for (String name : FOLDERS) {
            if (Files.isDirectory(state.resolve(name))) {
                files(state, state.resolve(name));
            }
        }
    }

    /** Checks only the folders that exist, which is cheap. */
    static void folders(Path state) throws IOException {
        for (String name : FOLDERS) {
            folder(state, state.resolve(name));
        }
        for (Map.Entry<String, String> move : MOVES.entrySet()) {
            Path from = state.resolve(move.getKey());
            Path to = state.resolve(move.getValue());
            if (!StateDisk.device(from).equals(StateDisk.device(to))) {
                throw new Finding(from + " and " + to + " are on different file systems, so no download can be moved"
                        + " between them: keep the store in one piece, and set [node] state to move it");
            }
        }
    }

    private static void files(Path state, Path folder) throws IOException {
        try (DirectoryStream<Path> files = Files.newDirectoryStream(folder)) {
            for (Path file : files) {
                // A link leads to containerd's file, which only the running daemon can reach.
                if (!Files.isReadable(file) && Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
                    throw foreign(state, "a file in " + folder + " cannot be read");
                }
            }
        } catch (DirectoryIteratorException e) {
            throw new IOException("cannot list " + folder + ": " + FileProblem.describe(e), e);
        }
    }

    private static void folder(Path state, Path folder) throws IOException {
        for (Path path = folder; path != null && !path.equals(state); path = path.getParent()) {
            if (Files.exists(path, LinkOption.NOFOLLOW_LINKS) && !Files.isDirectory(path)) {
                throw new Finding(path + " is not a directory: move it away, or put the directory back");
            }
        }
        access(state, folder);
    }

    private static void access(Path state, Path path) throws IOException {
        if (Files.isDirectory(path) && !Files.isWritable(path)) {
            throw Files.getFileStore(path).isReadOnly()
                    ? new Finding(path + " is on a read-only file system: look for the cause with dmesg, repair the"
                            + " file system, and mount it for writing")
                    : foreign(state, path + " cannot be written");
        }
        if (Files.exists(path) && !Files.isReadable(path)) {
            throw foreign(state, path + " cannot be read");
        }
    }

    private static Finding foreign(Path state, String what) {
        return new Finding(what + ", as after a run of the daemon as root; allow it with: " + chown(state));
    }

    static String chown(Path state) {
        return "chown -R " + FileProblem.user() + " " + state;
    }
}
