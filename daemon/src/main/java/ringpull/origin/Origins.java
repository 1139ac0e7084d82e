package ringpull.origin;

import java.util.List;
import java.util.Optional;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;

/** All origins as one: each call goes to the first that serves the repository's registry. */
public final class Origins implements Origin {
    private final List<Origin> origins;

    /** @param origins in order of precedence; the last one handles all remaining registries */
    public Origins(Origin... origins) {
        this.origins = List.of(origins);
    }

    @Override
    public TagAnswer resolve(Repository repository, String tag) throws OriginException, InterruptedException {
        return of(repository).resolve(repository, tag);
    }

    @Override
    public OriginStream open(Repository repository, ContentKind kind, Digest digest, long offsetBytes)
            throws OriginException, InterruptedException {
        return of(repository).open(repository, kind, digest, offsetBytes);
    }

    @Override
    public OriginStream openRun(Repository repository, Digest digest, ByteRange run)
            throws OriginException, InterruptedException {
        return of(repository).openRun(repository, digest, run);
    }

    @Override
    public void probe(Repository repository, ContentKind kind, Digest digest)
            throws OriginException, InterruptedException {
        of(repository).probe(repository, kind, digest);
    }

    @Override
    public void expect(Digest digest, long sizeBytes) {
        origins.forEach(origin -> origin.expect(digest, sizeBytes));
    }

    @Override
    public boolean doubt(Repository repository, Digest digest) {
        return find(repository)
                .filter(origin -> origin.doubt(repository, digest))
                .isPresent();
    }

    private Origin of(Repository repository) throws OriginException.NotFound {
        return find(repository)
                .orElseThrow(() -> new OriginException.NotFound("no origin serves " + repository.registry()));
    }

    private Optional<Origin> find(Repository repository) {
        return origins.stream()
                .filter(origin -> origin.serves(repository.registry()))
                .findFirst();
    }

    @Override
    public void close() {
        origins.forEach(Origin::close);
    }
}
