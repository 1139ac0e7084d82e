package ringpull.store;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import ringpull.core.blob.Digest;
import ringpull.core.blob.PrivateNames;
import ringpull.v1.StoredName;

/** The records of what each name consists of. They stay on disk, so they cost an idle daemon no memory. Thread-safe. */
public final class Names {
    /** A record does not grow beyond this. Further files of a data set have no name. */
    private static final int PARTS_MAX = 1 << 18;

    private final NameFolder folder;
    private final PrivateNames privateNames;
    private final CompleteBlobs complete;
    private final BlobSync sync;
    final AtomicLong changes = new AtomicLong();

    Names(NameFolder folder, PrivateNames privateNames, CompleteBlobs complete, BlobSync sync) {
        this.folder = folder;
        this.privateNames = privateNames;
        this.complete = complete;
        this.sync = sync;
    }

    /** Adds the content to the record of its name and version. A power cut may lose a new record. */
    public void record(NamedContent content) throws IOException {
        record(content, false);
    }

    /**
     * Like {@link #record}, but returns only when the blobs and the record are on disk.
     *
     * @throws IOException also if a blob is not stored
     */
    public void recordDurably(NamedContent content) throws IOException {
        sync.sync(asStored(content).parts().stream()
                .filter(part -> part.sizeBytes() > 0 || stored(part).isPresent())
                .map(NamedContent.Part::digest)
                .toList());
        record(content, true);
        changes.incrementAndGet();
    }

    /** A counter that rises whenever a command has added, published or pinned content, before that command ends, and when an unreadable blob returns. */
    public long changes() {
        return changes.get() + complete.takenBack.get();
    }

    private synchronized void record(NamedContent content, boolean isDurable) throws IOException {
        Optional<NamedContent> known = folder.read(content.id());
        NamedContent all = limited(known.map(earlier -> earlier.and(content)).orElse(content));
        if (known.isEmpty() && !isDurable) {
            folder.writeUnsynced(all.id(), NameFolder.encode(all).build());
        } else if (isDurable
                || !known.orElseThrow().parts().equals(all.parts())
                || !known.orElseThrow().name().equals(all.name())) {
            folder.write(all.id(), NameFolder.encode(all).build()); // the known record may have been a durable one
        }
    }

    /** Writes a record in place of the known one, durably. Content without parts has no record. */
    public synchronized void replace(NamedContent content) throws IOException {
        if (content.parts().isEmpty()) {
            forget(content);
        } else {
            folder.write(content.id(), NameFolder.encode(limited(content)).build());
        }
    }

    private static NamedContent limited(NamedContent content) {
        return content.parts().size() > PARTS_MAX ? content.with(content.parts().subList(0, PARTS_MAX)) : content;
    }

    /** Reads the {@link NamedContent#header} of every record. */
    public List<NamedContent> headers() throws IOException {
        return folder.readHeaders();
    }

    /** Reads the record with this {@link NamedContent#id}. */
    public Optional<NamedContent> find(String id) throws IOException {
        return folder.read(id);
    }

    public boolean isEmpty() throws IOException {
        return folder.isEmpty();
    }

    /** Removes the record, but no blob. */
    public synchronized void forget(NamedContent content) throws IOException {
        folder.delete(content.id());
    }

    /** Makes the removals of {@link #forget} durable. */
    void sync() throws IOException {
        folder.sync();
    }

    /** The stored blob of a part: the public one, or else the private one from the part's origin. */
    public Optional<BlobSummary> stored(NamedContent.Part part) {
        return lookUp(part, complete::summary);
    }

    /** Like {@link #stored}, for a blob that is set aside. */
    public Optional<BlobSummary> unreadable(NamedContent.Part part) {
        return complete.unreadable.all().isEmpty()
                ? Optional.empty()
                : lookUp(
                        part,
                        digest -> complete.unreadable
                                .find(digest)
                                .map(entry -> entry.blob().summary()));
    }

    private Optional<BlobSummary> lookUp(NamedContent.Part part, Function<Digest, Optional<BlobSummary>> blobs) {
        int slash = part.source().indexOf('/');
        return blobs.apply(part.digest())
                .or(() -> slash < 0 || part.digest().isPrivate()
                        ? Optional.empty()
                        : blobs.apply(privateNames.name(part.source().substring(0, slash), part.digest())));
    }

    /** Whether a part has yet to be downloaded. An empty file never has. */
    public boolean isMissing(NamedContent.Part part) {
        return part.sizeBytes() > 0 && stored(part).isEmpty();
    }

    /** The same content, in which each stored private blob has its internal name. */
    public NamedContent asStored(NamedContent content) {
        return content.with(content.parts().stream()
                .map(part -> stored(part)
                        .filter(blob -> blob.digest().isPrivate())
                        .map(blob -> new NamedContent.Part(blob.digest(), part.sizeBytes(), part.path(), part.source()))
                        .orElse(part))
                .toList());
    }

    /** The form in which a record is sent to another member. */
    public StoredName encode(NamedContent content) {
        return NameFolder.encode(content).build();
    }

    /** @throws IllegalArgumentException if the record is malformed */
    public NamedContent decode(StoredName stored) {
        return folder.decode(stored);
    }
}
