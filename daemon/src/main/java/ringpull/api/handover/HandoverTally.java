package ringpull.api.handover;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.store.BlobSummary;
import ringpull.v1.DrainEvent;

/** What one {@link Handover} has saved, and what it has not. Thread-safe. */
final class HandoverTally {
    private static final int UNSAVED_NAMED_MAX = 1_000;

    private final Consumer<DrainEvent> progress;
    private final DrainEvent.Builder figures = DrainEvent.newBuilder();
    private final Map<Digest, Member> takers = new HashMap<>();
    private final Map<Digest, Long> unsaved = new HashMap<>();
    private final Map<Digest, Long> left = new HashMap<>();
    private final List<DrainEvent.Unsaved> failures = new ArrayList<>();

    /**
     * @param copiedBytes what earlier attempts of the same command have copied
     * @param progress is called from one thread at a time
     */
    HandoverTally(long copiedBytes, Consumer<DrainEvent> progress) {
        this.progress = progress;
        figures.setCopiedBytes(copiedBytes);
    }

    synchronized void expect(long totalBytes) {
        progress.accept(figures.setTotalBytes(totalBytes).build());
    }

    synchronized void copied(long bytes) {
        progress.accept(figures.setCopiedBytes(figures.getCopiedBytes() + Math.clamp(bytes, 0, Chunk.BLOB_BYTES_MAX))
                .build());
    }

    synchronized void taken(List<BlobSummary> blobs, Member member) {
        for (BlobSummary blob : blobs) {
            left.remove(blob.digest());
            if (takers.putIfAbsent(blob.digest(), member) == null) {
                figures.setSafeBytes(figures.getSafeBytes() + blob.sizeBytes());
            }
        }
        progress.accept(figures.build());
    }

    /** Reverts {@link #taken}, for blobs that the member does not confirm. */
    synchronized void lost(List<BlobSummary> blobs, Member member) {
        for (BlobSummary blob : blobs) {
            if (takers.remove(blob.digest(), member)) {
                figures.setSafeBytes(figures.getSafeBytes() - blob.sizeBytes());
            }
        }
    }

    /** The first member that has confirmed each blob. */
    synchronized Map<Digest, Member> takers() {
        return new HashMap<>(takers);
    }

    synchronized boolean isUntried(BlobSummary blob) {
        return !takers.containsKey(blob.digest())
                && !unsaved.containsKey(blob.digest())
                && !left.containsKey(blob.digest());
    }

    /** Notes content without which the handover has failed. */
    synchronized void failed(String description, List<BlobSummary> blobs, String reason) {
        blobs.forEach(blob -> unsaved.put(blob.digest(), blob.sizeBytes()));
        figures.setUnsavedTotal(figures.getUnsavedTotal() + 1);
        if (failures.size() < UNSAVED_NAMED_MAX) {
            failures.add(DrainEvent.Unsaved.newBuilder()
                    .setName(description)
                    .setSizeBytes(
                            blobs.stream().mapToLong(BlobSummary::sizeBytes).sum())
                    .setReason(reason)
                    .build());
        }
    }

    /** Notes cached blobs that stay behind. */
    synchronized void leave(List<BlobSummary> blobs, String reason) {
        blobs.stream().filter(this::isUntried).forEach(blob -> left.put(blob.digest(), blob.sizeBytes()));
        if (figures.getLeftReason().isEmpty()) {
            figures.setLeftReason(reason);
        }
    }

    /** The blobs of all failures, and those that stay behind. */
    synchronized List<Digest> remaining() {
        return Stream.concat(unsaved.keySet().stream(), left.keySet().stream()).toList();
    }

    synchronized DrainEvent finalEvent() {
        DrainEvent.Builder event = figures.clone().addAllUnsaved(failures).setFinal(true);
        event.setLeftBytes(left.values().stream().mapToLong(Long::longValue).sum());
        if (left.isEmpty()) {
            event.clearLeftReason();
        }
        // Blobs may have arrived or been evicted since the total was computed.
        if (failures.isEmpty()) {
            event.setTotalBytes(event.getSafeBytes() + event.getLeftBytes());
        }
        return event.build();
    }
}
