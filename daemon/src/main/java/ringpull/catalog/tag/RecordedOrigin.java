package ringpull.catalog.tag;

import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;

/** Registries whose answers to downloads are recorded in {@link RepositoryAccess}. {@link OriginTags} records those for tags. */
public final class RecordedOrigin implements Origin {
    private final Origin origin;
    private final RepositoryAccess access;

    public RecordedOrigin(Origin origin, RepositoryAccess access) {
        this.origin = origin;
        this.access = access;
    }

    private interface Download {
        OriginStream open() throws OriginException, InterruptedException;
    }

    @Override
    public boolean serves(String registry) {
        return origin.serves(registry);
    }

    @Override
    public TagAnswer resolve(Repository repository, String tag) throws OriginException, InterruptedException {
        return origin.resolve(repository, tag);
    }

    @Override
    public OriginStream open(Repository repository, ContentKind kind, Digest digest, long offsetBytes)
            throws OriginException, InterruptedException {
        return record(repository, kind, digest, () -> origin.open(repository, kind, digest, offsetBytes));
    }

    @Override
    public OriginStream openRun(Repository repository, Digest digest, ByteRange run)
            throws OriginException, InterruptedException {
        return record(repository, ContentKind.BLOB, digest, () -> origin.openRun(repository, digest, run));
    }

    private OriginStream record(Repository repository, ContentKind kind, Digest digest, Download download)
            throws OriginException, InterruptedException {
        try {
            OriginStream stream = download.open();
            access.record(repository, true);
            return stream;
        } catch (OriginException.Denied e) {
            if (kind == ContentKind.MANIFEST) {
                access.record(repository, false);
            } else if (access.status(repository) == RepositoryAccess.Status.ALLOWED) {
                // The refusal may come from the registry's storage. The probe tells the two apart.
                access.doubt(repository);
                var _ = access.check(repository, () -> origin.probe(repository, kind, digest));
            }
            throw e;
        }
    }

    @Override
    public void probe(Repository repository, ContentKind kind, Digest digest)
            throws OriginException, InterruptedException {
        origin.probe(repository, kind, digest);
    }

    @Override
    public void expect(Digest digest, long sizeBytes) {
        origin.expect(digest, sizeBytes);
    }

    @Override
    public boolean doubt(Repository repository, Digest digest) {
        return origin.doubt(repository, digest);
    }

    @Override
    public void close() {
        origin.close();
    }
}
