package ringpull.host.extract;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static ringpull.host.os.Libc.AT_FDCWD;
import static ringpull.host.os.Libc.LIBC;

import java.nio.file.Path;
import java.time.Instant;
import ringpull.core.layer.Declined;
import ringpull.host.os.Errno;

/** The system calls that the JDK lacks, or makes only for paths in the locale's encoding. */
final class Kernel {
    static final int AT_SYMLINK_NOFOLLOW = 0x100;

    private static final int SHOWN_BYTES_MAX = 200;

    private Kernel() {}

    /** Returns the result of a call unless it has failed. */
    static long check(long result, String action, String path) throws Declined {
        if (result >= 0) {
            return result;
        }
        int errno = Errno.last();
        throw new Declined(
                Errno.isNoSpace(errno) ? Declined.Kind.NO_SPACE : Declined.Kind.FAILED,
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
        check(LIBC.fchownat(AT_FDCWD, c(path), uid, gid, AT_SYMLINK_NOFOLLOW), "set the owner of", path);
    }

    /** The path must not be a symbolic link. */
    static void setMode(String path, int mode) throws Declined {
        check(LIBC.fchmodat(AT_FDCWD, c(path), mode, 0), "set the mode of", path);
    }

    static void setTimes(String path, Instant accessed, Instant modified) throws Declined {
        long[] times = {accessed.getEpochSecond(), accessed.getNano(), modified.getEpochSecond(), modified.getNano()};
        check(LIBC.utimensat(AT_FDCWD, c(path), times, AT_SYMLINK_NOFOLLOW), "set the times of", path);
    }
}
