package ringpull.host.os;

import static ringpull.host.os.Libc.LIBC;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Path;
import java.util.concurrent.FutureTask;
import ringpull.core.limits.Tasks;

/**
 * Copies a mount so that not even root can clear its flags. The kernel locks the flags of the mounts that a new user namespace
 * inherits, and they stay locked in every further copy. Needs Linux 5.2.
 */
final class LockedMount {
    // Linux constants. The numbers of these calls are the same on all processors.
    private static final long SYS_OPEN_TREE = 428;
    private static final long SYS_MOVE_MOUNT = 429;
    private static final int OPEN_TREE_CLONE = 1;
    private static final int AT_EMPTY_PATH = 0x1000;
    private static final int MOVE_MOUNT_EMPTY_PATHS = 0x4 | 0x40;
    private static final int CLONE_FS = 0x200;
    private static final int CLONE_NEWNS = 0x20000;

    private static final byte[] NO_PATH = {0};
    private static final String FAILED = "cannot lock a bind mount";

    private LockedMount() {}

    /**
     * Returns a copy that is not attached anywhere. A process with threads cannot enter a user namespace, so a child does that, and
     * keeps it until its input is closed.
     */
    static Descriptor copy(Descriptor mount) throws IOException {
        Process child = new ProcessBuilder(
                        "unshare", "--user", "--mount", "--propagation=unchanged", "sh", "-c", "echo; read -r _")
                .directory(mount.pathForAll().toFile())
                .redirectErrorStream(true)
                .start();
        try (var _ = child.getOutputStream();
                var output = child.inputReader()) {
            String line = output.readLine();
            if (!"".equals(line)) {
                throw new IOException(
                        FAILED + " (" + line + "): allow user namespaces with sysctl user.max_user_namespaces");
            }
            FutureTask<Descriptor> copy = new FutureTask<>(() -> copyWorkingDirectory(Path.of("/proc/" + child.pid())));
            Thread.ofPlatform().name("lock-mount").start(copy);
            return Tasks.result(copy, Tasks::asIOException);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException(FAILED);
        }
    }

    /** The calling thread stays in the mount namespace of that process, so it must end afterwards. */
    private static Descriptor copyWorkingDirectory(Path process) throws IOException {
        try (Descriptor namespace = Descriptor.open(process.resolve("ns/mnt"));
                Descriptor folder = Descriptor.openFolder(process.resolve("cwd"))) {
            if (LIBC.unshare(CLONE_FS) != 0 || LIBC.setns(namespace.number(), CLONE_NEWNS) != 0) {
                throw Errno.failure(FAILED);
            }
            long copy = LIBC.syscall(
                    SYS_OPEN_TREE, folder.number(), NO_PATH, AT_EMPTY_PATH | OPEN_TREE_CLONE | Libc.O_CLOEXEC, 0);
            if (copy < 0) {
                throw Errno.failure(FAILED + ", which needs Linux 5.2");
            }
            return new Descriptor((int) copy);
        }
    }

    static void attach(Descriptor copy, Descriptor target) throws IOException {
        if (LIBC.syscall(SYS_MOVE_MOUNT, copy.number(), NO_PATH, target.number(), NO_PATH, MOVE_MOUNT_EMPTY_PATHS)
                != 0) {
            throw Errno.failure(FAILED);
        }
    }
}
