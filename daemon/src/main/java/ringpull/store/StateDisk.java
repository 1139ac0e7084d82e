package ringpull.store;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Map;

/**
 * The file system that the state directory was on at the start. If that is unmounted, the same path leads to another disk, usually the
 * system's. Nothing may be created there, and a file that is missing there is not lost. Thread-safe.
 */
public final class StateDisk {
    /** These identify a directory also if its disk returns under another device number. */
    private static final String IDENTITY = "unix:ino,creationTime";

    private final Path state;
    private final Map<String, Object> identity;
    private volatile Object device;

    /** The state directory is no longer on its disk. */
    static final class Missing extends IOException {
        private Missing() {
            super("its disk is no longer mounted");
        }
    }

    /** @param state must exist */
    public StateDisk(Path state) throws IOException {
        this.state = state.toAbsolutePath();
        identity = Files.readAttributes(state, IDENTITY);
        device = device(state);
    }

    /** Throws unless the state directory is on this disk, or would be created there. */
    public void require() throws IOException {
        Object now = device(state);
        if (!now.equals(device)) {
            if (Files.notExists(state) || !Files.readAttributes(state, IDENTITY).equals(identity)) {
                throw new Missing();
            }
            device = now;
        }
    }

    /** The device of a path, or of its nearest ancestor that exists. */
    static Object device(Path path) throws IOException {
        try {
            return Files.getAttribute(path, "unix:dev");
        } catch (NoSuchFileException e) {
            Path parent = path.toAbsolutePath().getParent();
            if (parent == null) {
                throw e;
            }
            if (Files.isSymbolicLink(path)) {
                throw new Missing();
            }
            return device(parent);
        }
    }
}
