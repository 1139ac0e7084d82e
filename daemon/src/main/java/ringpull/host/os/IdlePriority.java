package ringpull.host.os;

import jnr.ffi.LibraryLoader;
import jnr.ffi.Runtime;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Gives a thread the lowest priority for CPU and disk. */
public final class IdlePriority {
    private static final Logger log = LoggerFactory.getLogger(IdlePriority.class);

    // Linux ABI constants.
    private static final int PRIO_PROCESS = 0;
    private static final int IOPRIO_WHO_PROCESS = 1;
    private static final int IOPRIO_IDLE = 3 << 13;
    private static final int CALLING_THREAD = 0;
    private static final int NICEST = 19;
    private static final int IOPRIO_SET_X86_64 = 251;
    private static final int IOPRIO_SET_OTHERS = 30;

    private IdlePriority() {}

    /**
     * Permanently lowers the calling platform thread to nice 19 and the idle I/O scheduling class. If the kernel
     * refuses, the failure is logged and the thread continues.
     */
    public static void take() {
        int ioprioSet = "amd64".equals(System.getProperty("os.arch")) ? IOPRIO_SET_X86_64 : IOPRIO_SET_OTHERS;
        if (Libc.INSTANCE.setpriority(PRIO_PROCESS, CALLING_THREAD, NICEST) != 0
                || Libc.INSTANCE.syscall(ioprioSet, IOPRIO_WHO_PROCESS, CALLING_THREAD, IOPRIO_IDLE) != 0) {
            int errno = Runtime.getRuntime(Libc.INSTANCE).getLastError();
            log.info(
                    "{} runs at normal priority: errno {}",
                    Thread.currentThread().getName(),
                    errno);
        }
    }

    /** The libc functions bound by jnr-ffi. On Linux, both priorities apply to a single thread. */
    public interface Libc {
        Libc INSTANCE = LibraryLoader.create(Libc.class).load("c");

        int setpriority(int which, int who, int priority);

        long syscall(long number, long which, long who, long priority);
    }
}
