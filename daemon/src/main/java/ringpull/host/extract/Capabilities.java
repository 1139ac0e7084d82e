package ringpull.host.extract;

import static ringpull.host.os.Libc.LIBC;

import com.google.common.util.concurrent.Uninterruptibles;
import java.io.IOException;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import ringpull.core.layer.Declined;

/**
 * Starts a program with only the capabilities of the extractor. Capabilities belong to a thread, and a JVM has many threads before it
 * runs any code, so the program cannot give them up itself. Here a thread gives them up, starts the program, and ends.
 */
final class Capabilities {
    private static final int CAP_CHOWN = 0;
    private static final int CAP_DAC_OVERRIDE = 1;
    private static final int CAP_FOWNER = 3;
    private static final int CAP_FSETID = 4;
    private static final int CAP_SYS_CHROOT = 18;
    private static final int CAP_SETFCAP = 31;

    /** The filter of system calls makes CAP_SYS_CHROOT useless after its one use. */
    static final int KEPT = 1 << CAP_CHOWN
            | 1 << CAP_DAC_OVERRIDE
            | 1 << CAP_FOWNER
            | 1 << CAP_FSETID
            | 1 << CAP_SYS_CHROOT
            | 1 << CAP_SETFCAP;

    private static final int LINUX_CAPABILITY_VERSION_3 = 0x20080522;
    private static final int PR_SET_NO_NEW_PRIVS = 38;

    private Capabilities() {}

    static Process start(ProcessBuilder program) throws IOException {
        FutureTask<Process> start = new FutureTask<>(() -> {
            drop();
            return program.start();
        });
        Thread.ofPlatform().daemon().name("extractor-start").start(start);
        try {
            // An interrupt would leave the process without an owner.
            return Objects.requireNonNull(Uninterruptibles.getUninterruptibly(start));
        } catch (ExecutionException e) {
            throw Declined.of(Declined.Kind.FAILED, e.getCause() == null ? e : e.getCause());
        }
    }

    private static void drop() throws IOException {
        int[] thisThread = {LINUX_CAPABILITY_VERSION_3, 0};
        int[] sets = {KEPT, KEPT, 0, 0, 0, 0}; // effective, permitted and inheritable, for the low and the high 32 bits
        // Without no_new_privs, root would get all capabilities back from execve.
        if (LIBC.prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 || LIBC.capset(thisThread, sets) != 0) {
            throw new IOException("the unpacker needs the capabilities CHOWN, DAC_OVERRIDE, FOWNER, FSETID, SETFCAP and"
                    + " SYS_CHROOT, and the system call capset");
        }
    }
}
