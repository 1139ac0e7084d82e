package ringpull.catalog.resolve;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import ringpull.catalog.hub.ModelName;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.name.NamePattern;
import ringpull.catalog.name.NameRecorder;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.core.blob.TypedDigest;
import ringpull.core.trace.Journal;
import ringpull.store.BlobStore;
import ringpull.store.BlobSummary;

/** Completes abbreviated digests and versions, and the paths of added files, from what this node knows. Thread-safe. */
public final class Abbreviations {
    private final BlobStore store;
    private final Journal journal;
    private final NameRecorder names;
    private final PublishedVersions published;

    /** The history of each {@code ring://NAME}. */
    public interface PublishedVersions {
        /** The versions that the name has had, including the removed ones. */
        List<String> of(String name) throws InterruptedException;

        boolean isRemoved(String name, Digest root) throws InterruptedException;
    }

    public Abbreviations(BlobStore store, Journal journal, NameRecorder names, PublishedVersions published) {
        this.store = store;
        this.journal = journal;
        this.names = names;
        this.published = published;
    }

    /**
     * Returns a reference that means the same on every node.
     *
     * @throws PullFailed if this node does not know what it stands for
     * @throws IllegalArgumentException if it is malformed or ambiguous
     */
    public Reference complete(Reference reference) throws PullFailed, InterruptedException {
        Optional<Reference.Versioned> versioned = reference.versioned().filter(Reference.Versioned::isAbbreviated);
        return switch (reference) {
            case Reference.Blob blob -> new Reference.Blob(digest(blob).toString());
            case Reference.Added path ->
                new Reference.Blob(recorded(path.text())
                        .findFirst()
                        .orElseThrow(() -> new PullFailed(
                                Reason.NOT_FOUND,
                                "no files were added from " + path.text() + " on this node: see ringpull ls")));
            case Reference.Model model when versioned.isPresent() && !model.isPage() -> model(model, versioned.get());
            case Reference.Image _, Reference.Published _
            when versioned.isPresent() && versioned.get().path().isEmpty() -> manifest(reference, versioned.get());
            default -> reference;
        };
    }

    /** The whole digest. An abbreviated one is looked up among the blobs that this node has or has recently seen. */
    public Digest digest(Reference.Blob blob) throws PullFailed {
        TypedDigest typed = blob.digest();
        return typed.whole()
                .or(() ->
                        typed.among(Stream.concat(store.blobs().map(BlobSummary::digest), journal.digests().stream())))
                .orElseThrow(() -> new PullFailed(
                        Reason.NOT_FOUND,
                        "this node knows no blob that begins with " + typed + ": give all 64 hex digits"));
    }

    private Reference manifest(Reference reference, Reference.Versioned versioned)
            throws PullFailed, InterruptedException {
        String name = versioned.name().text();
        Stream<String> known = recorded(reference.text());
        if (reference instanceof Reference.Published) {
            known = Stream.concat(known, published.of(name).stream());
        }
        String version = known.filter(versioned::selects)
                .findFirst()
                .orElseThrow(() -> new PullFailed(
                        Reason.NOT_FOUND,
                        "this node knows no version " + versioned.version() + " of " + name
                                + ": give all 64 hex digits"));
        return Reference.parseName(name + "@" + version);
    }

    /** Digits that begin no recorded commit may name a branch, so the hub gets them as they are. */
    private Reference model(Reference.Model reference, Reference.Versioned versioned) throws PullFailed {
        Optional<String> commit = recorded(versioned.name().text() + "@" + versioned.version())
                .filter(versioned::selects)
                .findFirst();
        if (commit.isEmpty()) {
            return reference;
        }
        ModelName name = ModelName.parse(versioned.name().text());
        return Reference.parse(new ModelName(name.kind(), name.repository(), commit.get(), name.file(), name.filter())
                + versioned.path());
    }

    /** The versions that a published name has had. */
    List<String> history(Reference.Published name) throws InterruptedException {
        return published.of(name.text());
    }

    boolean isRemoved(ImageName name, Digest root) throws InterruptedException {
        return published.isRemoved(name.recordedName(), root);
    }

    /** The versions that a name selects, the newest first. */
    Stream<String> recorded(String name) throws PullFailed {
        try {
            return names.holdings()
                    .select(NamePattern.parse(name))
                    .map(entry -> entry.content().version());
        } catch (IOException e) {
            throw new PullFailed(
                    Reason.STORE_FAILED,
                    "cannot read the names on this node (" + e.getMessage() + "): check the disk of [node] state");
        }
    }
}
