package ringpull.api.rollout;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import ringpull.catalog.image.PartProgress;
import ringpull.core.blob.Digest;
import ringpull.v1.TaskState;

/** Counts the bytes of one node's task. Thread-safe. */
final class TaskProgress implements Consumer<PartProgress> {
    /** The bytes that each unfinished blob has received. */
    private final Map<Digest, Long> received = new HashMap<>();

    /** The ids of the task's contents, once they are resolved. */
    final Set<String> contents = ConcurrentHashMap.newKeySet();

    private long totalBytes;
    private long missingBytes;
    private long downloadedBytes;
    private boolean unpacks;

    synchronized void expect(long sizeBytes, Map<Digest, Long> missing) {
        totalBytes = sizeBytes;
        missing.forEach((digest, bytes) -> {
            received.put(digest, 0L);
            missingBytes += bytes;
        });
    }

    @Override
    public synchronized void accept(PartProgress step) {
        Digest digest = step.part().digest();
        Long before = received.get(digest);
        if (before != null && step.receivedBytes() > before) {
            received.put(digest, step.receivedBytes());
            downloadedBytes += step.receivedBytes() - before;
            missingBytes = Math.max(0, missingBytes - (step.receivedBytes() - before));
        }
        // Only the end of a download tells how much of it was taken from an older blob.
        if (step.state() == PartProgress.State.DONE && received.remove(digest) != null) {
            downloadedBytes -= step.reusedBytes();
        }
    }

    synchronized void beginUnpacking() {
        unpacks = true;
    }

    synchronized TaskState.Builder state() {
        return TaskState.newBuilder()
                .setPhase(TaskState.Phase.RUNNING)
                .setUnpacks(unpacks)
                .setTotalBytes(totalBytes)
                .setMissingBytes(missingBytes)
                .setDownloadedBytes(downloadedBytes);
    }
}
