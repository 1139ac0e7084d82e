package ringpull.core.limits;

import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/** Guards the runs of a repeated task. An unchecked exception is logged, and is a problem until a run succeeds. Thread-safe. */
public final class Job {
    /** Each job has its own, so that one that fails often does not hide the stack trace of another. */
    private final FoldedLog log = FoldedLog.of(Job.class);

    private final FailingJobs failing = FailingJobs.current();
    private final String name;
    private boolean hasEnded;

    @FunctionalInterface
    public interface Run<E extends Exception> {
        void run() throws E;
    }

    public Job(String name) {
        this.name = name;
    }

    /** Runs the task once on this thread, and returns whether it succeeded. */
    public <E extends Exception> boolean run(Run<E> task) throws E {
        try {
            task.run();
            failing.failures.remove(this);
            return true;
        } catch (RuntimeException | LinkageError | StackOverflowError e) {
            failed(e);
            return false;
        }
    }

    /** Wraps a task for a scheduled executor, which would cancel it silently at its first exception. */
    public Runnable guard(Runnable task) {
        return () -> run(task::run);
    }

    private synchronized void failed(Throwable cause) {
        if (hasEnded) {
            return;
        }
        String text = "the background job " + name + " has failed (" + cause
                + "): it is retried. If this lasts, restart Ringpull, and report the error with the log";
        if (failing.failures.put(this, new Problem(ProblemType.JOB_FAILED, name, text)) == null) {
            log.error("internal error in the background job {}", name, cause);
        }
    }

    /** Clears the problem, and ignores later failures, because the task's resources may be closed by then. */
    public synchronized void end() {
        hasEnded = true;
        failing.failures.remove(this);
    }
}
