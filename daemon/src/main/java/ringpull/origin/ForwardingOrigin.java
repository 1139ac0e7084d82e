package ringpull.origin;

import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;

/** Passes everything but downloads on to another origin. */
public abstract class ForwardingOrigin implements Origin {
    protected final Origin origin;

    protected ForwardingOrigin(Origin origin) {
        this.origin = origin;
    }

    @Override
    public TagAnswer resolve(Source source, String tag) throws OriginException, InterruptedException {
        return origin.resolve(source, tag);
    }

    @Override
    public void probe(Source source, ContentKind kind, Digest digest) throws OriginException, InterruptedException {
        origin.probe(source, kind, digest);
    }

    @Override
    public boolean isReachable(Source source) throws InterruptedException {
        return origin.isReachable(source);
    }

    @Override
    public void logInAhead(Source source, ContentKind kind, Digest digest)
            throws OriginException, InterruptedException {
        origin.logInAhead(source, kind, digest);
    }

    @Override
    public void expect(Digest digest, long sizeBytes) {
        origin.expect(digest, sizeBytes);
    }

    @Override
    public boolean markSuspect(Source source, Digest digest) {
        return origin.markSuspect(source, digest);
    }

    @Override
    public void close() {
        origin.close();
    }
}
