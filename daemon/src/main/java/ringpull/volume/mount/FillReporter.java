package ringpull.volume.mount;

import com.google.common.util.concurrent.Uninterruptibles;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import ringpull.api.client.ControlClient;
import ringpull.core.text.SafeText;
import ringpull.v1.EarlyMountState;
import ringpull.v1.FillReply;

/**
 * Tells the daemon how far an early mount is, and shows the small files when a loader has asked for them. It has a thread and a connection
 * of its own, so it also works between two attempts at the download. Thread-safe.
 */
final class FillReporter implements AutoCloseable {
    private static final Duration RETRY_PAUSE = Duration.ofMillis(500);
    private static final int ERROR_CHARS_MAX = 1_000;

    private final Path socket;
    private final EarlyMountState mount;
    private final LateFiles files;
    private final EarlyMount.Status status;
    private final CountDownLatch closed = new CountDownLatch(1);
    private final Thread thread;

    /** @param unmounted runs on the reporter's thread if somebody else ends the mount */
    FillReporter(Path socket, EarlyMountState mount, LateFiles files, EarlyMount.Status status, Runnable unmounted) {
        this.socket = socket;
        this.mount = mount;
        this.files = files;
        this.status = status;
        this.thread = Thread.ofPlatform().daemon().name("report-fill").unstarted(() -> run(unmounted));
    }

    /** Call it when the folder is mounted. */
    void start() {
        thread.start();
    }

    boolean isMounted() throws IOException {
        return MountTable.folderAt(Path.of(mount.getMountPoint())).equals(Optional.of(mount.getFolder()));
    }

    /** Sends one report on the caller's thread. */
    FillReply send(ControlClient daemon) throws IOException {
        MountProgress now = status.progress();
        EarlyMountState state = mount.toBuilder()
                .setStage(files.stage())
                .setProgress(now.summary() + now.stall().map(why -> ". " + why).orElse(""))
                .setReceivedBytes(now.receivedBytes())
                .setIsBusy(!now.awaitsData() && status.error().isEmpty())
                .setError(SafeText.shorten(status.error(), ERROR_CHARS_MAX, "…"))
                .build();
        return daemon.mounts(stub -> stub.fill(state));
    }

    private void run(Runnable unmounted) {
        try {
            do {
                try {
                    if (!isMounted()) {
                        unmounted.run();
                        return;
                    }
                    reportWhileMounted();
                } catch (IOException e) {
                    // The daemon is restarting, or the download reports the same fault.
                }
            } while (!closed.await(RETRY_PAUSE.toNanos(), TimeUnit.NANOSECONDS));
        } catch (InterruptedException e) {
            // It was closed.
        }
    }

    /** The daemon's replies set the pace. */
    private void reportWhileMounted() throws IOException {
        try (ControlClient daemon = ControlClient.open(socket)) {
            while (closed.getCount() > 0 && isMounted() && files.stage() != EarlyMountState.Stage.ALL_FILES) {
                if (send(daemon).getWantsSmallFiles()) {
                    files.showSmall();
                }
            }
        }
    }

    /** Waits for the thread, which uses the mount's folder. May be called more than once. */
    @Override
    public void close() {
        closed.countDown();
        thread.interrupt();
        Uninterruptibles.joinUninterruptibly(thread);
    }
}
