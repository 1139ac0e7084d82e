package ringpull.catalog.grant;

import java.util.Map;
import java.util.Optional;
import ringpull.cluster.home.HomeAnswers.Inline;
import ringpull.cluster.home.HomeAnswers.Piece;
import ringpull.cluster.home.HomeContent;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;

/** A home's answers without withdrawn content. The member that asks may not know where a blob came from. Thread-safe. */
public final class PublicHomeAnswers implements HomeContent {
    private static final int SOURCES_MAX = 16_384;

    private final HomeContent home;
    private final PublicBlobs blobs;

    /** The repository under which each blob was first sent. A home keeps small blobs and pieces in memory, outside the store. */
    private final Map<Digest, Source> sources = Caches.map(SOURCES_MAX);

    public PublicHomeAnswers(HomeContent home, PublicBlobs blobs) {
        this.home = home;
        this.blobs = blobs;
    }

    private interface Read<T> {
        Optional<T> get() throws InterruptedException;
    }

    private <T> Optional<T> unlessWithheld(Digest digest, Source repository, Read<T> read) throws InterruptedException {
        Optional<Source> source = Optional.ofNullable(sources.get(digest));
        if (blobs.isWithheld(digest, source)) {
            return Optional.empty();
        }
        Optional<T> answer = read.get();
        if (answer.isPresent()) {
            sources.put(digest, source.orElse(repository));
        }
        return answer;
    }

    @Override
    public Optional<Inline> manifest(Digest digest, Source repository) throws InterruptedException {
        return blobs.isWithheld(digest) ? Optional.empty() : home.manifest(digest, repository);
    }

    @Override
    public Optional<Inline> small(Digest digest, ContentKind kind, Source repository) throws InterruptedException {
        return unlessWithheld(digest, repository, () -> home.small(digest, kind, repository));
    }

    @Override
    public Optional<Piece> piece(Digest digest, Source repository, ByteRange piece) throws InterruptedException {
        return unlessWithheld(digest, repository, () -> home.piece(digest, repository, piece));
    }
}
