package ringpull.cluster.home;

import java.util.Optional;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;

/** This node's side of the {@link HomeAnswers} about content, which it reads from its store or from the origin. Blocks. */
public interface HomeContent {
    /** Reads a manifest as its home. Empty if it is missing or too large. */
    Optional<HomeAnswers.Inline> manifest(Digest digest, Source source) throws InterruptedException;

    /** Reads a small blob, or a manifest in place of its home. */
    Optional<HomeAnswers.Inline> small(Digest digest, ContentKind kind, Source source) throws InterruptedException;

    Optional<HomeAnswers.Piece> piece(Digest digest, Source source, ByteRange piece) throws InterruptedException;
}
