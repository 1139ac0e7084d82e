package ringpull.fetch.range;

import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import ringpull.cluster.ring.Holders.Holder;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;

/**
 * A client's request for a part of a blob, and the possible sources.
 *
 * @param source empty if only the ring can serve the blob
 * @param holders members that announce the whole blob, nearest first
 * @param named the blob's size according to a manifest
 * @param checked whether clients verify what they read of this blob; if so, one member is enough as a source
 */
public record Wanted(
        Digest digest,
        BlobPart part,
        Optional<Source> source,
        List<Holder> holders,
        OptionalLong named,
        boolean checked) {
    public Wanted {
        holders = List.copyOf(holders);
    }

    /** The unconfirmed size of the blob, from a manifest or else from the nearest holder. */
    OptionalLong likelySize() {
        OptionalLong reportedSize = named.isPresent()
                ? named
                : holders.stream().mapToLong(Holder::sizeBytes).findFirst();
        return reportedSize.isPresent() && digest.canHave(reportedSize.getAsLong())
                ? reportedSize
                : OptionalLong.empty();
    }

    /** Whether the blob is so small that a full download, which the ring can share, is as fast as reading the part. */
    boolean isOfSmallBlob(OptionalLong size) {
        return size.isPresent() && size.getAsLong() <= Chunk.SIZE_BYTES && !(part instanceof BlobPart.Size);
    }

    /** The range to read. It has at least one byte, so that the read confirms the blob's size. */
    ByteRange range(OptionalLong size, OfferedLadders claims) {
        ByteRange range = part.in(size.orElse(part instanceof BlobPart.Bytes ? Chunk.BLOB_BYTES_MAX : 0));
        if (range.length() > 0) {
            return range;
        }
        // Prefer the last byte: clients that read a blob in ranges request its end next.
        boolean end = size.isPresent() && claims.canVerify(Chunk.count(size.getAsLong()) - 1);
        return new ByteRange(end ? size.getAsLong() - 1 : 0, 1);
    }
}
