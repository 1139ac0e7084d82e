package ringpull.host.os;

import com.google.common.util.concurrent.Uninterruptibles;
import java.io.IOException;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs background work at the lowest priority for CPU and disk. */
public final class IdlePriority {
    private static final Logger log = LoggerFactory.getLogger(IdlePriority.class);

    // Linux ABI constants.
    private static final int PRIO_PROCESS = 0;
    private static final int IOPRIO_WHO_PROCESS = 1;
    private static final int IOPRIO_CLASS_IDLE = 3;
    private static final int IOPRIO_CLASS_SHIFT = 13;
    private static final int CALLING_THREAD = 0;
    private static final int NICEST = 19;
    private static final int SYS_IOPRIO_SET = "amd64".equals(System.getProperty("os.arch")) ? 251 : 30;

    private IdlePriority() {}

    /** Work that may throw one more kind of exception. */
    public interface Work<T, E extends Exception> {
        T run() throws IOException, E;
    }

    /**
     * Runs the work on a new thread at nice 19 and in the idle I/O scheduling class, and waits until it ends. An interrupt is
     * passed on to the work.
     *
     * <p>The work must not use a thread pool, a timer or a {@code FoldedLog}, and must not start or wake a virtual thread. Each of these
     * may start a thread, which inherits both priorities, and an unprivileged process cannot raise them again.
     */
    public static <T, E extends Exception> T call(Work<T, E> work) throws IOException, E {
        CountDownLatch loaded = new CountDownLatch(1);
        FutureTask<T> task = new FutureTask<>(() -> {
            try {
                Objects.requireNonNull(Libc.LIBC);
            } finally {
                loaded.countDown();
            }
            take();
            return work.run();
        });
        Thread thread = Thread.ofPlatform()
                .daemon()
                .name(Thread.currentThread().getName() + "-idle")
                .start(task);
        // An interrupt while jnr-ffi unpacks its library would disable it for the whole process.
        Uninterruptibles.awaitUninterruptibly(loaded);
        boolean interrupted = false;
        try {
            // A virtual thread that waited in task.get() would be woken by the idle thread, which may start a carrier
            // for it.
            while (thread.isAlive()) {
                try {
                    thread.join();
                } catch (InterruptedException e) {
                    interrupted = true;
                    thread.interrupt();
                }
            }
            if (task.state() == Future.State.SUCCESS) {
                return task.resultNow();
            }
            Throwable cause = task.exceptionNow();
            if (cause instanceof Error error) {
                throw error;
            }
            @SuppressWarnings("unchecked") // or one that this method may throw anyway
            E failure = (E) cause;
            throw failure;

        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** On Linux, both priorities apply to a single thread. If the kernel refuses, the thread continues at normal priority. */
    private static void take() {
        int ioprio = IOPRIO_CLASS_IDLE << IOPRIO_CLASS_SHIFT;
        if (Libc.LIBC.setpriority(PRIO_PROCESS, CALLING_THREAD, NICEST) != 0
                || Libc.LIBC.syscall(SYS_IOPRIO_SET, IOPRIO_WHO_PROCESS, CALLING_THREAD, ioprio) != 0) {
            int errno = Errno.last();
            log.info(
                    "{} runs at normal priority: errno {}",
                    Thread.currentThread().getName(),
                    errno);
        }
    }
}
