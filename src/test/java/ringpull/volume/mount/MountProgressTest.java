package ringpull.volume.mount;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import ringpull.core.limits.TestClock;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.v1.ImagePullEvent;

class MountProgressTest {
    private final AtomicLong nanos = new AtomicLong();
    private final Timeouts timeouts = TestClock.showing(nanos);
    private final MountProgress progress = new MountProgress(timeouts);

    private void receive(long bytes) {
        progress.accept(ImagePullEvent.newBuilder()
                .setBlob(ImagePullEvent.Blob.newBuilder().setSizeBytes(100).setReceivedBytes(bytes))
                .build());
    }

    private void queue(String reader) {
        progress.accept(ImagePullEvent.newBuilder()
                .setQueued(ImagePullEvent.Queued.newBuilder().setReader(reader))
                .build());
    }

    private void waitLong() {
        nanos.addAndGet(timeouts.nanos(Wait.ORIGIN_OVERDUE));
    }

    private boolean isStalled() {
        return progress.stall().isPresent();
    }

    @Test
    void aDownloadIsStalledUntilNewBytesArrive() {
        receive(1);
        waitLong();
        receive(1);
        assertThat(isStalled()).isTrue();

        receive(2);
        assertThat(isStalled()).isFalse();
    }

    @Test
    void waitingForAnotherNodeCountsAndWaitingForATurnDoesNot() {
        queue("");
        waitLong();
        assertThat(isStalled()).isFalse();

        queue("node-2");
        assertThat(isStalled()).isFalse();
        waitLong();
        queue("node-2");
        assertThat(isStalled()).isTrue();
    }

    @Test
    void aVolumeWithAllItsBytesIsNotStalled() {
        receive(100);
        waitLong();
        assertThat(isStalled()).isFalse();
    }
}
