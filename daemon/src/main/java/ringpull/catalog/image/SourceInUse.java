package ringpull.catalog.image;

import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.PrivateSource;
import ringpull.core.blob.Source;
import ringpull.fetch.BlobRequest;

/** The source of one download. If it is a grant, its token can be used until this is closed. */
final class SourceInUse implements AutoCloseable {
    private final Source source;

    SourceInUse(Source source) {
        this.source = source instanceof Grant grant ? new PrivateSource(grant) : source;
    }

    BlobRequest request(Digest digest) {
        return new BlobRequest(digest, ContentKind.BLOB, source.known());
    }

    @Override
    public void close() {
        if (source instanceof PrivateSource granted) {
            granted.revoke();
        }
    }
}
