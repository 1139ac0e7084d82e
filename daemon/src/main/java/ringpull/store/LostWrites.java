package ringpull.store;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.List;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.files.WholeFile;
import ringpull.core.limits.FoldedLog;
import ringpull.host.os.Disk;

/**
 * Up to release 0.2.0, a power cut could leave the record of a removed blob beside the unsynced file of a later download. This step
 * removes such blobs. Their file is newer than its record, and has holes. Only then is it hashed: the files of a copied store are
 * all newer, and must not delay the start.
 */
final class LostWrites implements Migrations.Step {
    private static final FoldedLog checks = FoldedLog.of(LostWrites.class);

    private final StoreLayout layout;
    private final Removals removals;

    LostWrites(StoreLayout layout, Removals removals) {
        this.layout = layout;
        this.removals = removals;
    }

    @Override
    public Index.Contents run(Index.Contents before) throws IOException {
        List<Digest> damaged = new ArrayList<>();
        layout.visitBlobFiles((digest, file) -> {
            if (before.blobs()
                    .find(digest)
                    .filter(blob -> isDamaged(blob, file))
                    .isPresent()) {
                damaged.add(digest);
            }
        });
        for (Digest digest : damaged) {
            checks.warn("removed {} from the store: a power cut has damaged its file", digest);
            Files.deleteIfExists(layout.blob(digest));
            before.blobs().remove(digest);
            removals.add(digest);
        }
        return before;
    }

    private boolean isDamaged(BlobSummaries.Row blob, BasicFileAttributes attributes) {
        if (attributes.isSymbolicLink()
                || attributes.lastModifiedTime().toMillis() <= blob.lastUse().toEpochMilli()) {
            return false;
        }
        Path path = layout.blob(blob.digest());
        try {
            WholeFile.sync(path);
            if (Disk.hasHole(path, attributes.size())) {
                try (BlobFile file = new BlobFile(blob.digest(), attributes.size(), FileChannel.open(path))) {
                    var _ = FileVerification.of(file, () -> true);
                }
            }
        } catch (DigestMismatch e) {
            return true;
        } catch (IOException e) {
            checks.warn("cannot check the file of {}: {}", blob.digest(), e.toString());
        }
        return false;
    }
}
