package ringpull.catalog.tag;

import java.util.Comparator;
import java.util.List;
import java.util.Map;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginException.Extent;
import ringpull.origin.OriginStream;
import ringpull.store.TagRecords.TagRecord;

/** Registries whose answers to downloads are recorded in {@link RepositoryAccess}. {@link OriginTags} records those for tags. */
public final class RecordedOrigin implements Origin {
    private static final int OTHER_MANIFESTS_MAX = 2;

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
        try {
            return origin.resolve(repository, tag);
        } catch (OriginException.Denied e) {
            throw narrowed(e, repository, tag);
        }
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
                OriginException.Denied refusal = narrowed(e, repository, digest.toString());
                if (refusal.extent() == Extent.REPOSITORY) {
                    access.record(repository, false);
                }
                throw refusal;
            }
            if (access.status(repository) == RepositoryAccess.Status.ALLOWED) {
                // Either the registry or its storage backend refused. Probe the registry to find out which.
                access.doubt(repository);
                var _ = access.check(repository, () -> origin.probe(repository, kind, digest));
            }
            throw e;
        }
    }

    @Override
    public void probe(Repository repository, ContentKind kind, Digest digest)
            throws OriginException, InterruptedException {
        try {
            origin.probe(repository, kind, digest);
        } catch (OriginException.Denied e) {
            throw kind == ContentKind.MANIFEST ? narrowed(e, repository, digest.toString()) : e;
        }
    }

    /** A registry may block a single image. If it still serves another one of the repository, the refusal covers only the first. */
    private OriginException.Denied narrowed(OriginException.Denied refusal, Repository repository, String reference)
            throws InterruptedException {
        if (refusal.extent() != Extent.REPOSITORY || access.status(repository) != RepositoryAccess.Status.ALLOWED) {
            return refusal;
        }
        for (Digest other : otherManifests(repository, reference)) {
            try {
                origin.probe(repository, ContentKind.MANIFEST, other);
                return new OriginException.Denied(String.valueOf(refusal.getMessage()), Extent.REFERENCE);
            } catch (OriginException e) {
                // The next one may be readable.
            }
        }
        return refusal;
    }

    /** The manifests that the repository's other tags resolved to, latest first. */
    private List<Digest> otherManifests(Repository repository, String reference) {
        return access.verdicts().records().all().entrySet().stream()
                .filter(tag -> tag.getKey().repository().equals(repository)
                        && !Verdicts.isRepository(tag.getKey())
                        && !tag.getKey().reference().equals(reference))
                .map(Map.Entry::getValue)
                .filter(tag ->
                        !tag.verdict().isRefusal() && !tag.digest().toString().equals(reference))
                .sorted(Comparator.comparing(TagRecord::resolvedAt).reversed())
                .map(TagRecord::digest)
                .distinct()
                .limit(OTHER_MANIFESTS_MAX)
                .toList();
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
