package ringpull.volume.csi;

import io.grpc.Status;
import io.grpc.StatusException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.text.SafeText;
import ringpull.origin.bucket.PodCredentials;
import ringpull.v1.ImagePullEvent;

/**
 * Downloads one volume on a thread of its own, which outlives kubelet's calls. It mounts the volume only while a call is open, because
 * kubelet would not unmount it otherwise. Thread-safe.
 */
final class Publication implements CsiVolumes.Steps {
    private static final Logger log = LoggerFactory.getLogger(Publication.class);

    private static final Duration POLL = Duration.ofMillis(250);
    private static final Status CANCELLED = Status.FAILED_PRECONDITION.withDescription("the download was cancelled");

    /** Of the latest call, which has the newest credentials. */
    private volatile Volume volume;

    private final Optional<Publication> leader;
    private final Thread thread;
    private final CountDownLatch downloaded = new CountDownLatch(1);
    private final CompletableFuture<Status> result = new CompletableFuture<>();
    private final long beganNanos = System.nanoTime();

    private final VolumeProgress progress = new VolumeProgress(Timeouts.STANDARD);

    /** This and the following are guarded by the monitor. */
    private int openCalls;

    private long lastCallNanos = beganNanos;
    private boolean isCancelled;
    private boolean isMounting;

    /**
     * @param isOnRecord whether the volume may have been mounted before
     * @param leader downloads the same files. This one waits for it, so that the replicas of a Deployment do not take all of their
     *     namespace's turns for downloads
     */
    Publication(Volume volume, boolean isOnRecord, Optional<Publication> leader, CsiVolumes volumes) {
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
    public void listed(long totalBytes) {
        progress.listed(totalBytes);
    }

    boolean isDownloading() {
        return downloaded.getCount() > 0;
    }

    /** Whether it is downloading, and not waiting for another. */
    boolean leads() {
        return isDownloading() && leader.filter(Publication::isDownloading).isEmpty();
    }

    boolean hasEnded() {
        return result.isDone();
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
            log.error("mounting {} failed unexpectedly", volume, e);
            return Status.INTERNAL.withDescription(volume + ": an internal error in the CSI driver: see its log");
        }
    }

    @Override
    public void beforeDownload() throws InterruptedException {
        if (leader.isPresent()) {
            leader.get().downloaded.await();
            progress.advanced();
        }
    }

    @Override
    public void accept(ImagePullEvent event) {
        progress.accept(event);
    }

    @Override
    public synchronized void beforeMount() throws InterruptedException {
        downloaded.countDown();
        progress.mounting();
        while (openCalls == 0 && !isCancelled) {
            wait();
        }
        if (isCancelled) {
            throw new InterruptedException();
        }
        isMounting = true;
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
    Optional<Status> await(Duration limit) throws InterruptedException {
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
        if (!isMounting) {
            thread.interrupt();
        }
    }

    private synchronized boolean isCancelled() {
        return isCancelled;
    }

    /** For an event of the Pod. */
    String progress() {
        Publication active = leader.filter(Publication::isDownloading).orElse(this);
        return active.progress.describe(active.age());
    }
}
