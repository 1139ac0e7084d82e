package ringpull.host.os;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Detects the type of the file system that contains a file. */
public final class FileSystem {
    private FileSystem() {}

    /** Returns the type as in {@code /proc/mounts}, such as {@code xfs}. */
    public static String typeOf(Path existing) throws IOException {
        return Files.getFileStore(existing).type();
    }

    /** Returns whether the file is on an overlay file system, such as a container's root. */
    public static boolean isOverlay(Path existing) throws IOException {
        return typeOf(existing).equals("overlay");
    }
}
