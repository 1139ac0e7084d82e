package ringpull.store;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.BitSet;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Ladder;

/**
 * The persistent metadata of a {@link FileBlobStore}. "Durable" writes survive a power loss; all others survive a crash of the
 * daemon. Thread-safe; every call may block on the disk.
 */
public interface Index extends AutoCloseable {
    /** Loads the stored records. Called once, before any other method. */
    Contents load() throws IOException;

    /** The record of a complete blob. */
    Optional<StoredBlob> blob(Digest digest) throws IOException;

    /**
     * Records complete blobs and removes their partial records, in one step. Durable.
     *
     * @param blobs each with the pages of its ladder, or with none if they are stored already
     */
    void complete(Map<StoredBlob, List<byte[]>> blobs) throws IOException;

    /**
     * Records that a complete blob is partial again. Durable.
     *
     * @param claim its ladder if the record lists chunks that matched it, otherwise empty
     */
    void demote(Digest digest, PartialRecord record, List<byte[]> claim) throws IOException;

    /** Stores all pages of a complete blob's ladder. */
    void ladder(Digest digest, List<byte[]> pages) throws IOException;

    /** A page of a ladder, of a complete or a partial blob; empty if it is not here, or damaged. */
    Optional<byte[]> ladderPage(Digest digest, int page) throws IOException;

    /** Stores the unverified ladder that a partial blob is checked against. It is removed with the partial record. */
    void claim(Digest digest, List<byte[]> pages) throws IOException;

    /** Like {@link #ladderPage}, for the unverified ladder that {@link #claim} stored. */
    Optional<byte[]> claimPage(Digest digest, int page) throws IOException;

    /** Last uses and sources changed. */
    void update(Collection<StoredBlob> blobs) throws IOException;

    /** Removes the record of a complete or partial blob, and its ladders. */
    void remove(Digest digest) throws IOException;

    /** Removes the records of complete or partial blobs, whether {@link #remove} has succeeded or not. Durable. */
    void purge(Collection<Digest> digests) throws IOException;

    /**
     * These chunks are in the partial file, and so many of them, from the front, were hashed.
     *
     * @param pages of its ladder, from this one on, that have changed since the last record
     */
    void partial(Digest digest, PartialRecord record, boolean durable, int firstPage, List<byte[]> pages)
            throws IOException;

    void tag(ImageName tag, TagRecords.TagRecord record) throws IOException;

    void removeTag(ImageName tag) throws IOException;

    /** A bit for each {@link Migration} that is known to be done. */
    int migrations() throws IOException;

    /** Replaces the bits of {@link #migrations}. Durable. */
    void migrated(int steps) throws IOException;

    /** Makes all earlier changes durable. */
    void sync() throws IOException;

    /** Replaces the copies of tag records from which {@link #load} restores those that the index has lost. Durable. */
    void backUp(Map<ImageName, TagRecords.TagRecord> tags) throws IOException;

    /** A file of the index that has been deleted, if there is one. */
    Optional<Path> missingFile();

    /** Opens the files that the index's path leads to now. If they have been deleted, the index is empty afterwards. */
    void reopen() throws IOException;

    /** Later calls fail with an {@link IOException}. */
    @Override
    void close();

    record Contents(
            BlobSummaries blobs, Map<Digest, PartialRecord> partials, Map<ImageName, TagRecords.TagRecord> tags) {
        Contents with(Map<Digest, PartialRecord> otherPartials) {
            return new Contents(blobs, otherPartials, tags);
        }
    }

    /**
     * @param allocated whether the file was preallocated
     * @param present chunks that are on disk
     * @param rungs how many leading chunks, all present, were hashed; their rungs are stored separately
     * @param checked the chunks that matched the ladder from {@link #claim}
     */
    record PartialRecord(
            long sizeBytes, boolean allocated, BitSet present, int rungs, Instant lastUse, Optional<Checked> checked) {
        public PartialRecord {
            present = (BitSet) present.clone();
        }

        /** A record without a ladder. */
        public PartialRecord(long sizeBytes, boolean allocated, BitSet present, int rungs, Instant lastUse) {
            this(sizeBytes, allocated, present, rungs, lastUse, Optional.empty());
        }

        /** The record of a file that has every chunk, none of them hashed. */
        static PartialRecord whole(long sizeBytes, Instant lastUse) {
            BitSet present = new BitSet();
            present.set(0, Chunk.count(sizeBytes));
            return new PartialRecord(sizeBytes, true, present, 0, lastUse);
        }

        PartialRecord unchecked() {
            return new PartialRecord(sizeBytes, allocated, present, rungs, lastUse);
        }

        /** The record of a formerly complete blob without these chunks. Either all others were just verified, or none. */
        static PartialRecord without(BitSet damaged, StoredBlob blob, boolean checked) {
            BitSet present = new BitSet();
            present.set(0, Chunk.count(blob.sizeBytes()));
            present.andNot(damaged);
            int rungs = Math.min(present.nextClearBit(0), Ladder.rungCount(blob.sizeBytes()));
            Optional<Checked> matched = checked ? Optional.of(new Checked(true, present)) : Optional.empty();
            return new PartialRecord(blob.sizeBytes(), true, present, rungs, blob.lastUse(), matched);
        }

        @Override
        public BitSet present() {
            return (BitSet) present.clone();
        }
    }

    /**
     * @param own whether this node verified the ladder when the blob was complete
     * @param matched the present chunks that match it
     */
    record Checked(boolean own, BitSet matched) {
        public Checked {
            matched = (BitSet) matched.clone();
        }

        @Override
        public BitSet matched() {
            return (BitSet) matched.clone();
        }
    }
}
