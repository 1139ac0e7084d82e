package ringpull.catalog.tag;

import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.ResponseWatch;
import ringpull.origin.ForwardingOrigin;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginException.Extent;
import ringpull.origin.OriginStream;
import ringpull.store.TagRecords.TagRecord;

/** Registries whose answers to downloads are recorded in {@link RepositoryAccess}. {@link RecordedTags} records those for tags. */
public final class RecordedOrigin extends ForwardingOrigin {
    private static final int OTHER_MANIFESTS_MAX = 2;

    private final RepositoryAccess access;

    public RecordedOrigin(Origin origin, RepositoryAccess access) {
        super(origin);
        this.access = access;
    }

    private interface Download {
        OriginStream open() throws OriginException, InterruptedException;
    }

    @Override
    public TagAnswer resolve(Source source, String tag) throws OriginException, InterruptedException {
        try {
            return origin.resolve(source, tag);
        } catch (OriginException.Denied e) {
            // The repository has just answered the same pull, so a later refusal covers only its manifest.
            throw e.extent() == Extent.REPOSITORY
                            && ResponseWatch.currentRequest().continuesPull()
                    ? new OriginException.Denied(String.valueOf(e.getMessage()), Extent.REFERENCE)
                            .explained(e.explanation())
                    : narrowed(e, source, tag);
        }
    }

    @Override
    public OriginStream open(Source source, ContentKind kind, Digest digest, long offsetBytes)
            throws OriginException, InterruptedException {
        return record(source, kind, digest, false, () -> origin.open(source, kind, digest, offsetBytes));
    }

    @Override
    public OriginStream openRun(Source source, Digest digest, ByteRange run)
            throws OriginException, InterruptedException {
        return record(source, ContentKind.BLOB, digest, true, () -> origin.openRun(source, digest, run));
    }

    /** @param isRun whether the storage may have answered a URL that the registry signed earlier, which proves no current access */
    private OriginStream record(Source source, ContentKind kind, Digest digest, boolean isRun, Download download)
            throws OriginException, InterruptedException {
        if (source instanceof Grant) {
            return download.open(); // says nothing about this node's own access
        }
        try {
            OriginStream stream = download.open();
            if (!isRun || !access.status(source).wasAllowed()) {
                access.record(source, true);
            }
            return stream;
        } catch (OriginException.Denied e) {
            if (kind == ContentKind.MANIFEST) {
                OriginException.Denied refusal = narrowed(e, source, digest.toString());
                if (refusal.extent() == Extent.REPOSITORY) {
                    access.record(source, false);
                }
                throw refusal;
            }
            if (access.status(source) == RepositoryAccess.Status.ALLOWED) {
                // Either the registry or its storage backend refused. Probe the registry to find out which.
                access.markSuspect(source);
                var _ = access.check(source, () -> origin.probe(source, kind, digest));
            }
            throw e;
        }
    }

    @Override
    public void probe(Source source, ContentKind kind, Digest digest) throws OriginException, InterruptedException {
        Instant asked = access.verdicts().now();
        try {
            origin.probe(source, kind, digest);
        } catch (OriginException e) {
            if (kind != ContentKind.MANIFEST) {
                throw e;
            }
            OriginException failure =
                    e instanceof OriginException.Denied denial ? narrowed(denial, source, digest.toString()) : e;
            recordRefusal(source, digest, failure, asked);
            throw failure;
        }
    }

    /** A probe asks about the repository, but its answer is also the last one for that manifest. */
    private void recordRefusal(Source source, Digest manifest, OriginException failure, Instant asked) {
        if (failure.extent() == Extent.REFERENCE && source instanceof Repository) {
            access.verdicts()
                    .refused(
                            new ImageName(source, manifest.toString()),
                            failure instanceof OriginException.Denied,
                            asked);
        }
    }

    /** A registry may block a single image. If it still serves another one of the repository, the refusal covers only the first. */
    private OriginException.Denied narrowed(OriginException.Denied refusal, Source source, String reference)
            throws InterruptedException {
        if (refusal.extent() != Extent.REPOSITORY || access.status(source) != RepositoryAccess.Status.ALLOWED) {
            return refusal;
        }
        for (Digest other : otherManifests(source, reference)) {
            Instant asked = access.verdicts().now();
            try {
                origin.probe(source, ContentKind.MANIFEST, other);
                return new OriginException.Denied(String.valueOf(refusal.getMessage()), Extent.REFERENCE);
            } catch (OriginException e) {
                recordRefusal(source, other, e, asked); // the next one may be readable
            }
        }
        return refusal;
    }

    /** The manifests that the repository's other tags resolved to, latest first. */
    private List<Digest> otherManifests(Source source, String reference) {
        return access.verdicts().records().all().entrySet().stream()
                .filter(tag -> tag.getKey().source().equals(source)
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
}
