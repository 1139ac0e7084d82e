package ringpull.host.os;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import jnr.ffi.LibraryLoader;
import jnr.ffi.annotations.Out;

/** Finds out with inotify(7) which files any process reads. It does not see reads through a memory mapping. */
public final class FileReads implements AutoCloseable {
    private static final int IN_NONBLOCK = 04000;
    private static final int IN_ACCESS = 1;
    private static final int IN_ONESHOT = 1 << 31;
    private static final int EVENT_INTS = 4;

    private final Descriptor events = new Descriptor(Inotify.INSTANCE.inotify_init1(IN_NONBLOCK | Libc.O_CLOEXEC));
    private final Map<Integer, Path> watched = new HashMap<>();

    public FileReads(List<Path> files) throws IOException {
        for (Path file : files) {
            int watch = Inotify.INSTANCE.inotify_add_watch(events.number(), file.toString(), IN_ACCESS | IN_ONESHOT);
            if (watch < 0) {
                throw Errno.failure("cannot watch " + file);
            }
            watched.put(watch, file);
        }
    }

    /** The files that were read for the first time since the last call. */
    public List<Path> files() {
        List<Path> read = new ArrayList<>();
        int[] event = new int[EVENT_INTS];
        while (Inotify.INSTANCE.read(events.number(), event, EVENT_INTS * Integer.BYTES) > 0) {
            if ((event[1] & IN_ACCESS) != 0) {
                read.add(Objects.requireNonNull(watched.get(event[0])));
            }
        }
        return read;
    }

    @Override
    public void close() {
        events.close();
    }

    /** The functions of libc that only tests need. */
    public interface Inotify {
        Inotify INSTANCE = LibraryLoader.create(Inotify.class).load("c");

        int inotify_init1(int flags);

        int inotify_add_watch(int events, String path, int mask);

        long read(int events, @Out int[] event, long length);
    }
}
