package ringpull.host.extract;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import jnr.ffi.LibraryLoader;
import jnr.ffi.Runtime;
import jnr.ffi.annotations.In;
import jnr.ffi.annotations.Out;
import ringpull.core.layer.Declined;

/** The system calls that the JDK lacks, or makes only for paths in the locale's encoding. The constants are Linux's. */
final class Kernel {
    static final Libc LIBC = LibraryLoader.create(Libc.class).load("c");

    static final int CURRENT_FOLDER = -100;
    static final int NO_FOLLOW = 0x100;

    // File types.
    static final int PIPE = 0010000;
    static final int CHARACTER_DEVICE = 0020000;

    static final int EPERM = 1;
    static final int ENOENT = 2;
    static final int EINTR = 4;
    static final int EEXIST = 17;
    static final int ENOSYS = 38;
    static final int ENOTSUP = 95;

    private static final int ENOSPC = 28;
    private static final int EDQUOT = 122;
    private static final int SHOWN_BYTES_MAX = 200;

    private Kernel() {}

    /** The errno of this thread's last call. */
    static int errno() {
        return Runtime.getSystemRuntime().getLastError();
    }

    /** Returns the result of a call unless it has failed. */
    static long check(long result, String action, String path) throws Declined {
        if (result >= 0) {
            return result;
        }
        int errno = errno();
        throw new Declined(
                errno == ENOSPC || errno == EDQUOT ? Declined.Kind.NO_SPACE : Declined.Kind.FAILED,
                "cannot " + action + " " + shown(path) + ": " + LIBC.strerror(errno));
    }

    /** Returns a path of this host with one character for each byte. */
    static String raw(Path path) {
        return new String(path.toAbsolutePath().toString().getBytes(UTF_8), ISO_8859_1);
    }

    /** Returns a path for a message. */
    static String shown(String path) {
        return new String(
                path.substring(0, Math.min(path.length(), SHOWN_BYTES_MAX)).getBytes(ISO_8859_1), UTF_8);
    }

    /** Returns a path as a C string. */
    static byte[] c(String path) {
        return (path + '\0').getBytes(ISO_8859_1);
    }

    static void setOwner(String path, int uid, int gid) throws Declined {
        check(LIBC.fchownat(CURRENT_FOLDER, c(path), uid, gid, NO_FOLLOW), "set the owner of", path);
    }

    /** The path must not be a symbolic link. */
    static void setMode(String path, int mode) throws Declined {
        check(LIBC.fchmodat(CURRENT_FOLDER, c(path), mode, 0), "set the mode of", path);
    }

    static void setTimes(String path, Instant accessed, Instant modified) throws Declined {
        long[] times = {accessed.getEpochSecond(), accessed.getNano(), modified.getEpochSecond(), modified.getNano()};
        check(LIBC.utimensat(CURRENT_FOLDER, c(path), times, NO_FOLLOW), "set the times of", path);
    }

    /** The functions that jnr-ffi binds. glibc 2.28 has them all. */
    public interface Libc {
        int openat(int folder, @In byte[] path, int flags, int mode);

        long pwrite(int file, @In ByteBuffer bytes, long length, long offset);

        int close(int file);

        int mkdirat(int folder, @In byte[] path, int mode);

        int symlinkat(@In byte[] target, int folder, @In byte[] path);

        int linkat(int targetFolder, @In byte[] target, int folder, @In byte[] path, int flags);

        int unlinkat(int folder, @In byte[] path, int flags);

        int fchownat(int folder, @In byte[] path, int uid, int gid, int flags);

        int fchmodat(int folder, @In byte[] path, int mode, int flags);

        int utimensat(int folder, @In byte[] path, @In long[] times, int flags);

        int lsetxattr(@In byte[] path, @In byte[] name, @In byte[] value, long length, int flags);

        long lgetxattr(@In byte[] path, @In byte[] name, @Out byte[] value, long length);

        long llistxattr(@In byte[] path, @Out byte[] names, long length);

        int statx(int folder, @In byte[] path, int flags, int mask, @Out byte[] status);

        int statfs(@In byte[] path, @Out long[] status);

        int fcntl(int file, int command, long argument);

        int umask(int mask);

        int prctl(int option, long second, long third, long fourth, long fifth);

        int capset(@In int[] header, @In int[] sets);

        int chroot(@In byte[] path);

        int kill(int pid, int signal);

        int waitid(int type, int pid, @Out byte[] information, int options);

        /** For mknodat, which has a function only since glibc 2.33. */
        long syscall(long number, long folder, @In byte[] path, long mode, long device);

        /** For seccomp, which has no function. */
        long syscall(long number, long operation, long flags, long program);

        String strerror(int errno);
    }
}
