package ringpull.cluster.home;

import java.util.Optional;
import ringpull.cluster.home.HomeAnswers.Inline;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;

/** A home that says nothing of what it is not asked about in a test. */
public abstract class SilentHome implements HomeAnswers {
    @Override
    public Optional<Recalled> recall(ImageName tag) {
        return Optional.empty();
    }

    @Override
    public Optional<Inline> manifest(Digest digest, Source repository) {
        return Optional.empty();
    }
}
