package ringpull.store;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.PrivateNames;
import ringpull.core.blob.PrivateSource;
import ringpull.core.blob.PrivateTail;
import ringpull.core.blob.Verification;
import ringpull.core.blob.VerifiedBlob;

/**
 * Converts private blobs in format 1 ({@link PrivateTail}) when the store opens, before anything is served or announced. Each file
 * is cut to its original bytes and moved to the folder of private blobs. Nothing is copied, and where the index has the ladder
 * only the last chunk is hashed. Incomplete files that may be in that format are removed.
 *
 * <p>A file is first renamed into a staging folder, under its new name and size. So a crash at any step loses at most its record,
 * and the blob is then verified again.
 */
final class PrivateMigration implements Migrations.Step {
    private static final Logger log = LoggerFactory.getLogger(PrivateMigration.class);

    private final StoreLayout layout;
    private final Index index;
    private final Removals removals;
    private final PrivateNames names;
    private boolean hasSkipped;

    PrivateMigration(StoreLayout layout, Index index, Removals removals, PrivateNames names) {
        this.layout = layout;
        this.index = index;
        this.removals = removals;
        this.names = names;
    }

    /** Finishes the conversions that a crash interrupted. Called before {@link Recovery}. */
    void resume() throws IOException {
        try (DirectoryStream<Path> staged = Files.newDirectoryStream(layout.staging(), "*-*")) {
            for (Path file : staged) {
                String[] nameAndSize = file.getFileName().toString().split("-", 2);
                Optional<Digest> name = names.ofFile(nameAndSize[0]);
                if (name.isPresent() && nameAndSize[1].matches("[0-9]{1,18}")) {
                    publish(file, name.get(), Long.parseLong(nameAndSize[1]));
                }
            }
        }
    }

    @Override
    public Index.Contents run(Index.Contents before) throws IOException {
        return convertAll(before, true);
    }

    /** Converts the whole files that have no record. They can appear at any start, for example when a disk is back. */
    Index.Contents convertFound(Index.Contents before) throws IOException {
        return convertAll(before, false);
    }

    @Override
    public boolean isComplete() {
        return !hasSkipped;
    }

    private Index.Contents convertAll(Index.Contents before, boolean withRecorded) throws IOException {
        BlobSummaries blobs = before.blobs();
        Map<Digest, Index.PartialRecord> partials = new HashMap<>(before.partials());
        Map<Digest, StoredBlob> converted = new HashMap<>();
        List<Digest> candidates = !withRecorded
                ? List.of()
                : blobs.stream(flags -> (flags & BlobSummaries.LINKED) == 0)
                        .filter(blob -> isCandidate(blob.digest(), blob.sizeBytes()))
                        .map(BlobSummaries.Row::digest)
                        .toList();
        for (Digest digest : candidates) {
            StoredBlob old = index.blob(digest).orElseThrow();
            if (!isPublic(old)) {
                Optional<StoredBlob> blob = convert(layout.blob(old.digest()), old, ladder(old));
                if (blob.isPresent()) {
                    removals.add(old.digest());
                    blobs.remove(old.digest());
                    converted.put(blob.get().digest(), blob.get());
                }
            }
        }
        for (Map.Entry<Digest, Index.PartialRecord> old : before.partials().entrySet()) {
            Optional<StoredBlob> blob = convertIfWhole(old.getKey(), old.getValue());
            if (blob.isPresent()) {
                removals.add(old.getKey());
                partials.remove(old.getKey());
                converted.put(blob.get().digest(), blob.get());
            } else if (withRecorded
                    && isCandidate(old.getKey(), old.getValue().sizeBytes())
                    && !isWhole(old.getValue())) {
                // Its tail may be missing. Any client could then complete it from a registry of its own, and read it.
                Files.deleteIfExists(layout.partial(old.getKey()));
                removals.add(old.getKey());
                partials.remove(old.getKey());
            }
        }
        for (Digest name : converted.keySet()) {
            if (partials.remove(name) != null) { // it was here in both formats, after a rollback
                Files.deleteIfExists(layout.partial(name));
            }
        }
        converted.values().forEach(blob -> blobs.put(blob, 0));
        if (!converted.isEmpty()) {
            log.info("converted {} private blobs to the current format", converted.size());
        }
        return before.with(partials);
    }

    private static boolean isCandidate(Digest digest, long sizeBytes) {
        return !digest.isPrivate() && PrivateTail.isPossible(sizeBytes);
    }

    /** Only an origin sets the media type. A blob that a public origin sent is public, whatever its last bytes. */
    private static boolean isPublic(StoredBlob blob) {
        return !blob.mediaType().isEmpty() && blob.sources().stream().noneMatch(PrivateSource::isWireName);
    }

    private Optional<Ladder> ladder(StoredBlob blob) throws IOException {
        return LadderPages.read(blob.sizeBytes(), page -> index.ladderPage(blob.digest(), page))
                .map(pages -> new Ladder(blob.sizeBytes(), pages));
    }

    private static boolean isWhole(Index.PartialRecord record) {
        return record.present().cardinality() >= Chunk.count(record.sizeBytes());
    }

    /** A blob whose record was lost is a partial one with all its chunks. */
    private Optional<StoredBlob> convertIfWhole(Digest digest, Index.PartialRecord record) throws IOException {
        long sizeBytes = record.sizeBytes();
        if (!isCandidate(digest, sizeBytes) || !isWhole(record)) {
            return Optional.empty();
        }
        Instant lastUse = record.lastUse();
        return convert(
                layout.partial(digest), new StoredBlob(digest, sizeBytes, "", Set.of(), lastUse), Optional.empty());
    }

    /** Empty if the file has no tail, or cannot be read: then it cannot be served either, and the next start tries again. */
    private Optional<StoredBlob> convert(Path path, StoredBlob old, Optional<Ladder> ladder) throws IOException {
        PrivateTail tail;
        VerifiedBlob content;
        try (BlobFile file = new BlobFile(old.digest(), old.sizeBytes(), FileChannel.open(path))) {
            tail = PrivateTail.of(file).orElse(null);
            if (tail == null) {
                return Optional.empty();
            }
            content = hash(file, tail.contentBytes(), ladder);
        } catch (IOException e) {
            log.warn("a stored blob of {} bytes cannot be read; check the disk", old.sizeBytes());
            hasSkipped = true;
            return Optional.empty();
        }
        Digest name = names.nameForTailKey(tail.key(), content.digest());
        Path staged = layout.staging().resolve(name.fileName() + "-" + content.sizeBytes());
        Files.move(path, staged, StandardCopyOption.ATOMIC_MOVE);
        publish(staged, name, content.sizeBytes());
        StoredBlob blob = new StoredBlob(name, content.sizeBytes(), "", old.sources(), old.lastUse());
        index.complete(Map.of(blob, content.ladder().pages(0)));
        return Optional.of(blob);
    }

    private static VerifiedBlob hash(BlobFile file, long contentBytes, Optional<Ladder> ladder) throws IOException {
        Verification verification = ladder.map(known -> Verification.unnamed(known.rungsOfPrefix(contentBytes)))
                .orElseGet(Verification::unnamed);
        while (verification.hashedBytes() < contentBytes) {
            long length = Math.min(Chunk.SIZE_BYTES, contentBytes - verification.hashedBytes());
            verification.update(ByteBuffer.wrap(file.read(new ByteRange(verification.hashedBytes(), length))));
        }
        return verification.name();
    }

    private void publish(Path staged, Digest name, long sizeBytes) throws IOException {
        try (FileChannel file = FileChannel.open(staged, StandardOpenOption.WRITE)) {
            file.truncate(sizeBytes).force(true);
        }
        Files.move(staged, layout.blob(name), StandardCopyOption.ATOMIC_MOVE);
        layout.syncBlobFolders();
    }
}
