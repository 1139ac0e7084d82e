package ringpull.transport.rdma;

/** Counts the running and queued disk tasks of one connection. Thread-safe. */
final class DiskWorkCount {
    private final int max;
    private int underWay;

    /**
     * @param max the number of tasks at which new ranges are refused
     */
    DiskWorkCount(int max) {
        this.max = max;
    }

    synchronized boolean isFull() {
        return underWay >= max;
    }

    synchronized void begin() {
        underWay++;
    }

    synchronized void end() {
        underWay--;
        notifyAll();
    }

    /** Waits uninterruptibly until no task is left. */
    synchronized void awaitNone() {
        boolean interrupted = false;
        while (underWay > 0) {
            try {
                wait();
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
