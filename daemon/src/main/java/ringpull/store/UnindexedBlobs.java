package ringpull.store;

import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.VerifiedBlob;

/**
 * Verifies the files that were whole but not in the index at the start, which is all of them if the index was damaged. Small
 * ones come first, because manifests describe the large ones. A download does not wait for this.
 */
final class UnindexedBlobs implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(UnindexedBlobs.class);
    private static final Duration STOP_WAIT = Duration.ofSeconds(10);

    private final PartialFiles partials;
    private final DiskThreads disk;
    private final FileBlobStore.MediaTypes types;
    private final Runnable whenKept;
    private final Thread thread =
            Thread.ofPlatform().daemon().name("found-blobs").unstarted(this::run);

    /** @param whenKept runs at the end, if there were any such files */
    UnindexedBlobs(PartialFiles partials, DiskThreads disk, FileBlobStore.MediaTypes types, Runnable whenKept) {
        this.whenKept = whenKept;
        this.partials = partials;
        this.disk = disk;
        this.types = types;
    }

    void start() {
        thread.start();
    }

    /** Returns whether the verification has ended within this time. */
    boolean await(Duration limit) throws InterruptedException {
        return thread.join(limit);
    }

    private void run() {
        List<PartialFile> whole = partials.list().stream()
                .filter(file -> file.isIdle() && file.chunks().presentBytes() == file.sizeBytes())
                .sorted(Comparator.comparingLong(PartialFile::sizeBytes))
                .toList();
        if (whole.isEmpty()) {
            return;
        }
        log.info("found {} blobs that are not in the index; verifying their digests", whole.size());
        int verified = 0;
        int wrong = 0;
        for (PartialFile file : whole) {
            try {
                if (verify(file)) {
                    verified++;
                }
            } catch (DigestMismatch e) {
                wrong++;
                log.warn("removing a corrupt file: {}", e.getMessage());
                drop(file);
            } catch (IOException | RuntimeException e) {
                if (Thread.currentThread().isInterrupted()) {
                    return; // the daemon is stopping; verification resumes at the next start
                }
                log.warn("cannot verify the unindexed blob {}: {}", file.digest(), e.toString());
            }
        }
        log.info("verified and kept {} blobs that were not in the index; {} were damaged", verified, wrong);
        whenKept.run();
    }

    /** False if another thread has opened the file in the meantime. */
    private boolean verify(PartialFile seen) throws IOException, DigestMismatch {
        VerifiedBlob verifiedBlob;
        String mediaType;
        try (BlobFile file = seen.open()) {
            verifiedBlob = FileVerification.of(file, () -> true).orElseThrow();
            mediaType = types.of(file).orElse("");
        } catch (IOException | DigestMismatch e) {
            if (Thread.currentThread().isInterrupted() || partials.isUntouched(seen)) {
                throw e;
            }
            return false; // the other thread may have moved or rewritten the file
        }
        return partials.completeUntouched(seen, verifiedBlob, mediaType);
    }

    private void drop(PartialFile seen) {
        try {
            Optional<PartialFile> mine = partials.openUntouched(seen);
            if (mine.isPresent()) {
                new ArrivingBlob(mine.get(), partials, disk).discard();
            }
        } catch (IOException e) {
            log.warn("the file of {} cannot be removed: {}", seen.digest(), e.toString());
        }
    }

    @Override
    public void close() {
        thread.interrupt();
        try {
            if (!thread.join(STOP_WAIT)) {
                log.warn("a blob is still being read while the daemon stops; check the disk");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
