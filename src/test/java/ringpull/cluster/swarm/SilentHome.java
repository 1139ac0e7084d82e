package ringpull.cluster.swarm;

import java.time.Duration;
import java.util.Optional;
import ringpull.cluster.swarm.HomeAnswers.Inline;
import ringpull.cluster.swarm.HomeAnswers.Meaning;
import ringpull.cluster.swarm.HomeAnswers.Unsaid;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Repository;

/** A home that says nothing of what it is not asked about in a test. */
public abstract class SilentHome implements HomeAnswers {
    @Override
    public Meaning tag(ImageName tag, Duration within) {
        return Unsaid.UNKNOWN;
    }

    @Override
    public Optional<Recalled> recall(ImageName tag) {
        return Optional.empty();
    }

    @Override
    public Optional<Inline> manifest(Digest digest, Repository repository) {
        return Optional.empty();
    }
}
