package ringpull.cluster.home;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import ringpull.cluster.home.HomeAnswers.Inline;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.Timeouts;
import ringpull.origin.Pauses;

/** A home that says nothing of what it is not asked about in a test. */
public class SilentHome implements HomeAnswers, HomeNames, HomeContent {
    @Override
    public TagResolution tag(ImageName tag, boolean mayChange, ResponseWatch watch) throws InterruptedException {
        return NoDigest.UNKNOWN;
    }

    @Override
    public TagResolution lookUp(ImageName tag, OptionalLong since) {
        return NoDigest.UNKNOWN;
    }

    @Override
    public Optional<String> witness(ImageName name, Reader reader) {
        return Optional.empty();
    }

    @Override
    public boolean reachesRegistry(ImageName name, Reader member) {
        return false;
    }

    @Override
    public void logIn(ImageName name) {}

    @Override
    public Optional<Recalled> recall(ImageName tag) {
        return Optional.empty();
    }

    @Override
    public Optional<Recalled> recall(ImageName name, Reader reader) {
        return recall(name);
    }

    @Override
    public Optional<Recalled> recall(ImageName name, Optional<Reader> reader) {
        return reader.isPresent() ? recall(name, reader.get()) : recall(name);
    }

    @Override
    public void announce(Notice notice) {}

    @Override
    public Duration broadcastDelay() {
        return Duration.ZERO;
    }

    @Override
    public void receive(Notice notice) {}

    @Override
    public Optional<Inline> manifest(Digest digest, Source source) {
        return Optional.empty();
    }

    @Override
    public Optional<Inline> meaning(ImageName tag, Digest digest) {
        return Optional.empty();
    }

    @Override
    public Optional<Inline> small(Digest digest, Source source) throws InterruptedException {
        return Optional.empty();
    }

    @Override
    public Optional<Inline> small(Digest digest, ContentKind kind, Source source) throws InterruptedException {
        return Optional.empty();
    }

    @Override
    public void noteRoot(ImageName tag, Digest root) {}

    @Override
    public void noteParts(Source source, Digest manifest, List<Digest> parts) {}

    @Override
    public ImagePart imagePart(Digest digest, ContentKind kind, Source source) throws InterruptedException {
        return ImagePart.NotSent.DECLINED;
    }

    @Override
    public Pauses pauses() {
        return new Pauses(Timeouts.STANDARD);
    }

    @Override
    public void noteSilent(MemberId member) {}

    @Override
    public Optional<Piece> piece(Digest digest, Source source, ByteRange piece) {
        return Optional.empty();
    }
}
