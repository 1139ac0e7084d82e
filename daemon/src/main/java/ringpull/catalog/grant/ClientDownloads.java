package ringpull.catalog.grant;

import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.origin.ClientContent;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;

/** Downloads with a client's credential. If the registry refuses one, {@link Grants} stops accepting that credential. */
record ClientDownloads(ClientContent registries, Grants grants) implements ClientContent {
    @Override
    public OriginStream open(
            Repository repository, ContentKind kind, Digest digest, long offsetBytes, String authorization)
            throws OriginException, InterruptedException {
        try {
            return registries.open(repository, kind, digest, offsetBytes, authorization);
        } catch (OriginException.Denied e) {
            grants.refused(repository, authorization);
            throw e;
        }
    }

    @Override
    public OriginStream openRun(
            Repository repository, ContentKind kind, Digest digest, ByteRange run, String authorization)
            throws OriginException, InterruptedException {
        try {
            return registries.openRun(repository, kind, digest, run, authorization);
        } catch (OriginException.Denied e) {
            grants.refused(repository, authorization);
            throw e;
        }
    }
}
