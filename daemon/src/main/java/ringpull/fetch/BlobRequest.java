package ringpull.fetch;

import java.util.Optional;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.PrivateSource;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.fetch.range.BlobPart;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;

/**
 * A client's request for a blob.
 *
 * @param source empty if the client named none, so that only the ring can serve the blob
 * @param part the requested part; empty for the whole blob
 */
public record BlobRequest(Digest digest, ContentKind kind, Optional<Source> source, Optional<BlobPart> part) {
    /** A request for the whole blob. */
    public BlobRequest(Digest digest, ContentKind kind, Optional<Source> source) {
        this(digest, kind, source, Optional.empty());
    }

    /** Returns a copy of this request for only a part of the blob. */
    public BlobRequest only(BlobPart wanted) {
        return new BlobRequest(digest, kind, source, Optional.of(wanted));
    }

    /** Opens the blob at this offset. The request must name a source. */
    public OriginStream open(Origin origin, long offset) throws OriginException, InterruptedException {
        return origin.open(source.orElseThrow(), kind, digest, offset);
    }

    public BlobRequest whole() {
        return new BlobRequest(digest, kind, source);
    }

    /** The repository that the client named. For a private blob it is known only while the client waits. */
    public Optional<Repository> repository() {
        return source.flatMap(named -> named instanceof PrivateSource granted
                        ? granted.grants().stream().map(Grant::from).findFirst()
                        : Optional.of(named))
                .filter(Repository.class::isInstance)
                .map(Repository.class::cast);
    }
}
