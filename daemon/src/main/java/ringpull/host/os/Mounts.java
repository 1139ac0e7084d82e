package ringpull.host.os;

import static ringpull.host.os.Libc.LIBC;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;

/** Mounts and locks folders that are open already, so that no path can be replaced in between. Calls may block. */
public final class Mounts {
    // Linux constants.
    private static final long MS_RDONLY = 1;
    private static final long MS_NOSUID = 2;
    private static final long MS_NODEV = 4;
    private static final long MS_NOEXEC = 8;
    private static final long MS_REMOUNT = 32;
    private static final long MS_BIND = 4096;
    private static final long MS_PRIVATE = 1 << 18;
    private static final int MNT_DETACH = 2;
    private static final int UMOUNT_NOFOLLOW = 8;
    private static final int LOCK_EX = 2;
    private static final int LOCK_NB = 4;
    private static final int LOCK_UN = 8;

    private static final int UNMOUNT_ATTEMPTS = 50;
    private static final Duration UNMOUNT_PAUSE = Duration.ofMillis(20);

    private Mounts() {}

    /**
     * Binds a folder to the target, with {@code ro,nosuid,nodev}. A remount would not reach the copies of a mount in other
     * namespaces, so the folder is first bound to itself, and the target inherits the flags from there.
     *
     * @param isLocked whether no copy of the mount may become writable
     */
    public static void bind(Descriptor parent, String name, Descriptor target, boolean isLocked) throws IOException {
        Path path = parent.path().resolve(name);
        try (Descriptor folder = Descriptor.openFolderItself(path)) {
            mount(folder.path(), folder, "none", MS_BIND, "");
            if (isLocked) {
                try (Descriptor locked = takeLocked(path)) {
                    LockedMount.attach(locked, folder);
                }
            }
        }
        try (Descriptor bound = Descriptor.openFolderItself(path)) {
            mount(bound.path(), bound, "none", MS_PRIVATE, "");
            mount(bound.path(), bound, "none", MS_REMOUNT | MS_BIND | MS_RDONLY | MS_NOSUID | MS_NODEV, "");
            mount(bound.path(), target, "none", MS_BIND, "");
        } finally {
            detach(path);
        }
    }

    /**
     * Removes the mount at this path, and returns a locked read-only copy. The other flags stay unlocked, because container runtimes
     * clear them when they make their own copy read-only.
     */
    private static Descriptor takeLocked(Path path) throws IOException {
        try (Descriptor bound = Descriptor.openFolderItself(path)) {
            mount(bound.path(), bound, "none", MS_REMOUNT | MS_BIND | MS_RDONLY, "");
            return LockedMount.copy(bound);
        } finally {
            detach(path);
        }
    }

    /**
     * Mounts a folder as an overlay without an upper layer. Unlike a bind mount, no copy of that can be made writable.
     *
     * @param empty the kernel requires a second layer
     * @param label appears as the source in the table of mounts
     */
    public static void overlay(Descriptor folder, Descriptor empty, String label, Descriptor target)
            throws IOException {
        mount(
                Path.of(label),
                target,
                "overlay",
                MS_RDONLY | MS_NOSUID | MS_NODEV,
                "lowerdir=" + folder.path() + ":" + empty.path());
    }

    /** Mounts a new file system in memory, from which nothing can be run. */
    public static void memory(String label, Descriptor target, String options) throws IOException {
        mount(Path.of(label), target, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, options);
    }

    /** Binds a folder to the target, with the flags of its own mount. */
    public static void bindAsItIs(Descriptor folder, Descriptor target) throws IOException {
        mount(folder.path(), target, "none", MS_BIND, "");
    }

    private static void mount(Path source, Descriptor target, String type, long flags, String options)
            throws IOException {
        if (LIBC.mount(Descriptor.encoded(source), Descriptor.encoded(target.path()), type, flags, options) != 0) {
            throw Errno.failure(type.equals("overlay") ? "cannot mount an overlay" : "cannot mount");
        }
    }

    /**
     * Fails if the mount stays in use for a second. A monitoring agent may have a file open for a moment, and so does a child
     * process between fork and exec.
     */
    public static void unmount(Path point) throws IOException {
        for (int attempt = 1; LIBC.umount2(Descriptor.encoded(point), UMOUNT_NOFOLLOW) != 0; attempt++) {
            if (Errno.last() != Errno.EBUSY || attempt == UNMOUNT_ATTEMPTS) {
                throw Errno.failure("cannot unmount " + point);
            }
            LockSupport.parkNanos(UNMOUNT_PAUSE.toNanos());
        }
    }

    /** Removes the mount at this path, if there is one, even if it is in use. */
    public static void detach(Path point) {
        var _ = LIBC.umount2(Descriptor.encoded(point), UMOUNT_NOFOLLOW | MNT_DETACH);
    }

    /** Waits for an exclusive lock, which ends when the descriptor is closed. It also excludes this process's other descriptors. */
    public static void lock(Descriptor folder) throws IOException {
        while (LIBC.flock(folder.number(), LOCK_EX) != 0) {
            if (Errno.last() != Errno.EINTR) {
                throw Errno.failure("cannot lock a folder");
            }
        }
    }

    /** Like {@link #lock}, but returns false instead of waiting. */
    public static boolean tryLock(Descriptor folder) {
        return LIBC.flock(folder.number(), LOCK_EX | LOCK_NB) == 0;
    }

    public static void unlock(Descriptor folder) {
        var _ = LIBC.flock(folder.number(), LOCK_UN);
    }

    /** The effective user of this process. */
    public static int user() {
        return LIBC.geteuid();
    }
}
