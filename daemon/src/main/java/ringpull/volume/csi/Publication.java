package ringpull.volume.csi;

import io.grpc.Status;
import io.grpc.StatusException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.text.Quantities;
import ringpull.core.text.SafeText;
import ringpull.origin.bucket.PodCredentials;
import ringpull.v1.kubelet.NodePublishVolumeRequest;
import ringpull.volume.mount.EarlyMount;
import ringpull.volume.mount.MountProgress;

/**
 * Downloads one volume on a thread of its own, which outlives kubelet's calls. It mounts the volume only while a call is open, because
 * kubelet would not unmount it otherwise. An early volume is mounted first, and the thread continues until it is complete. Thread-safe.
 */
final class Publication implements CsiVolumes.Steps {
    private static final Logger log = LoggerFactory.getLogger(Publication.class);

    private static final Duration POLL = Duration.ofMillis(250);
    private static final Status CANCELLED = Status.FAILED_PRECONDITION.withDescription("the download was cancelled");

    /** Of the latest call, which has the newest credentials. */
    private volatile Volume volume;

    private final NodePublishVolumeRequest request;
    private final Optional<Publication> leader;
    private final Thread thread;
    private final CountDownLatch downloaded = new CountDownLatch(1);

    /** The answer for kubelet. */
    private final CompletableFuture<Status> result = new CompletableFuture<>();

    private volatile Optional<Failure> failure = Optional.empty();
    private final long beganNanos = System.nanoTime();

    private final MountProgress progress = new MountProgress(Timeouts.STANDARD);

    /** This and the following are guarded by the monitor. */
    private int openCalls;

    private long lastCallNanos = beganNanos;
    private boolean isCancelled;
    private boolean isMounting;

    private record Failure(Status status, long atBytes) {}

    /**
     * @param isOnRecord whether the volume may have been mounted before
     * @param leader downloads the same files. This one waits for it, so that the replicas of a Deployment do not take all of their
     *     namespace's turns for downloads
     */
    Publication(
            NodePublishVolumeRequest request,
            Volume volume,
            boolean isOnRecord,
            Optional<Publication> leader,
            CsiVolumes volumes) {
        this.request = request;
        this.volume = volume;
        this.leader = leader;
        this.thread = Thread.ofPlatform().daemon().name("publish").unstarted(() -> {
            result.complete(run(volumes, isOnRecord));
            downloaded.countDown();
        });
    }

    void start() {
        thread.start();
    }

    /** Continues to fill an early volume that another run of the driver has mounted. */
    synchronized void resume() {
        isMounting = true;
        result.complete(Status.OK);
        thread.start();
    }

    NodePublishVolumeRequest request() {
        return request;
    }

    Volume volume() {
        return volume;
    }

    void renew(Volume latest) {
        volume = latest;
    }

    @Override
    public PodCredentials credentials() {
        return volume.credentials();
    }

    @Override
    public MountProgress progress() {
        return progress;
    }

    @Override
    public EarlyMount.Status status() {
        return new EarlyMount.Status() {
            @Override
            public MountProgress progress() {
                return active().progress;
            }

            @Override
            public String error() {
                return failure().map(Status::getDescription).orElse("");
            }
        };
    }

    private Publication active() {
        return leader.filter(Publication::isDownloading).orElse(this);
    }

    boolean isDownloading() {
        return downloaded.getCount() > 0;
    }

    /** Whether it is downloading, and not waiting for another. */
    boolean leads() {
        return isDownloading() && leader.filter(Publication::isDownloading).isEmpty();
    }

    boolean hasResult() {
        return result.isDone();
    }

    /** Whether it is an early volume that kubelet has been given, or is about to be. */
    synchronized boolean isEarlyMount() {
        return volume.isEarly() && isMounting;
    }

    boolean isRunning() {
        return thread.isAlive();
    }

    /** Returns false if it is still running after that time. */
    boolean awaitEnd(Duration limit) throws InterruptedException {
        return thread.join(limit);
    }

    /** Why the last attempt to fill an early volume has failed, until a later one gets further. */
    Optional<Status> failure() {
        return failure.filter(last -> progress.receivedBytes() <= last.atBytes).map(Failure::status);
    }

    private Status run(CsiVolumes volumes, boolean isOnRecord) {
        try {
            String version = volumes.mount(volume, isOnRecord, this);
            log.info(
                    "mounted {} with version {} for the Pod {} at {}",
                    volume,
                    version,
                    volume.podName(),
                    volume.target());
            return Status.OK;
        } catch (StatusException e) {
            if (isCancelled()) {
                return CANCELLED;
            }
            log.info(
                    "cannot mount {} for the Pod {}: {}",
                    volume,
                    volume.podName(),
                    SafeText.line(String.valueOf(e.getStatus().getDescription())));
            return e.getStatus();
        } catch (InterruptedException e) {
            return CANCELLED;
        } catch (RuntimeException | Error e) {
            return defect(volume, e);
        }
    }

    static Status defect(Volume volume, Throwable cause) {
        log.error("mounting {} failed unexpectedly", volume, cause);
        return Status.INTERNAL.withDescription(volume + ": an internal error in the CSI driver: see its log");
    }

    @Override
    public void beforeDownload() throws InterruptedException {
        if (leader.isPresent()) {
            leader.get().downloaded.await();
            progress.advanced();
        }
    }

    @Override
    public synchronized void beforeMount() throws InterruptedException {
        if (!volume.isEarly()) {
            downloaded.countDown();
            progress.mounting();
        }
        while (openCalls == 0 && !isCancelled) {
            wait();
        }
        if (isCancelled) {
            throw new InterruptedException();
        }
        isMounting = true;
    }

    @Override
    public synchronized void mountedEarly() throws InterruptedException {
        log.info("mounted {} before its download for the Pod {} at {}", volume, volume.podName(), volume.target());
        result.complete(Status.OK);
        if (isCancelled) {
            throw new InterruptedException();
        }
    }

    @Override
    public synchronized void beforeRetry(Status why, Duration pause) throws InterruptedException {
        downloaded.countDown(); // the credentials of another Pod may work
        result.complete(Status.OK);
        if (!isCancelled) {
            String message = SafeText.line(String.valueOf(why.getDescription()));
            log.info("cannot fill {} for the Pod {} yet: {}", volume, volume.podName(), message);
            failure = Optional.of(new Failure(why, progress.receivedBytes()));
            TimeUnit.NANOSECONDS.timedWait(this, pause.toNanos());
        }
        if (isCancelled) {
            throw new InterruptedException();
        }
    }

    /**
     * Waits for the result on behalf of one of kubelet's calls.
     *
     * @param isOver whether to end the wait early
     * @return empty if it is still running
     */
    Optional<Status> call(Duration limit, BooleanSupplier isOver) throws InterruptedException {
        long endNanos = System.nanoTime() + limit.toNanos();
        countCalls(1);
        try {
            while (true) {
                long leftNanos = endNanos - System.nanoTime();
                Optional<Status> status = await(Duration.ofNanos(Math.min(leftNanos, POLL.toNanos())));
                if (status.isPresent() || leftNanos <= POLL.toNanos() || isOver.getAsBoolean()) {
                    return status;
                }
            }
        } finally {
            countCalls(-1);
        }
    }

    private synchronized void countCalls(int change) {
        openCalls += change;
        lastCallNanos = System.nanoTime();
        notifyAll();
    }

    /** Empty if it is still running after that time. */
    private Optional<Status> await(Duration limit) throws InterruptedException {
        return Tasks.within(limit, result, IllegalStateException::new);
    }

    /** If not, nothing is mounted until the next call. */
    synchronized boolean mayBeMounted() {
        return isMounting;
    }

    /** The time since the end of the last call; zero while one is open. */
    synchronized Duration idle() {
        return openCalls > 0 ? Duration.ZERO : Duration.ofNanos(System.nanoTime() - lastCallNanos);
    }

    Duration age() {
        return Duration.ofNanos(System.nanoTime() - beganNanos);
    }

    /** Does not wait. A mount that has begun continues, and the daemon finishes the files that it has begun. */
    synchronized void cancel() {
        isCancelled = true;
        if (!isMounting || hasResult()) {
            thread.interrupt();
        }
    }

    private synchronized boolean isCancelled() {
        return isCancelled;
    }

    /** For an event of the Pod. */
    String describe() {
        Publication active = active();
        return active.progress.summary() + " after " + Quantities.age(active.age()) + ". "
                + active.progress.stall().orElse("This is not a failure: the Pod starts when all files are verified");
    }
}
