package ringpull.store;

import java.io.IOException;
import java.time.Duration;
import ringpull.core.blob.Digest;

/** A local file cannot replace a running download of the same content, such as a prefetch, so it waits for that download to end. */
final class DownloadWait {
    private static final Duration STEP = Duration.ofSeconds(1);

    /** The number of steps without a new chunk after which the download counts as stalled. */
    private static final int STALLED_STEPS = 30;

    private DownloadWait() {}

    /** A change to the store that may throw {@link BeingReceived}, and can then be repeated. */
    interface Attempt<T, E extends Exception> {
        T run() throws IOException, E;
    }

    /**
     * Repeats the attempt after each step, or as soon as the download ends. Fails if the download stalls.
     *
     * @param waiting runs about once a second during the wait, and may end it with an exception
     */
    static <T, E extends Exception> T after(
            PartialFiles partials, Digest digest, DiskThreads.Step waiting, Attempt<T, E> attempt)
            throws IOException, E {
        long presentBytes = -1;
        int stalledSteps = 0;
        while (true) {
            try {
                return attempt.run();
            } catch (BeingReceived e) {
                long before = presentBytes;
                PartialFile file = partials.find(digest).orElse(null);
                presentBytes = file == null ? 0 : file.chunks().presentBytes();
                boolean isBeingVerified = file != null && presentBytes == file.sizeBytes();
                stalledSteps = presentBytes > before || isBeingVerified ? 0 : stalledSteps + 1;
                if (stalledSteps == STALLED_STEPS) {
                    throw new IOException(
                            "a download of the same content to this node has stalled: try again when it has ended", e);
                }
                waiting.run();
                partials.awaitDownload(digest, STEP);
            }
        }
    }
}
