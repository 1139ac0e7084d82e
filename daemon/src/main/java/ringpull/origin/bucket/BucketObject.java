package ringpull.origin.bucket;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reference;
import ringpull.origin.url.FileLink;
import ringpull.origin.url.RemoteFile;
import ringpull.origin.url.UrlNames;

/** An object, in the version in which it was listed. Used by one thread at a time. */
public final class BucketObject {
    private final BucketStore store;

    /** The object's folder, or the object itself. */
    private final Reference.Bucket listed;

    private final BucketStore.Entry entry;
    private final boolean lacksChecksumFile;
    private BucketStore.Renewal ofLastLink = () -> {};

    BucketObject(BucketStore store, Reference.Bucket listed, BucketStore.Entry entry, boolean lacksChecksumFile) {
        this.lacksChecksumFile = lacksChecksumFile;
        this.store = store;
        this.listed = listed;
        this.entry = entry;
    }

    /** As the user would write it. */
    public String name() {
        return listed.withKey(entry.key()).text();
    }

    /** The key relative to the named folder or, for a single object, to its parent folder. */
    public String fileName() {
        return entry.key().substring(listed.key().lastIndexOf('/') + 1).replaceFirst("^/+", "");
    }

    /** See {@link BucketStore.Entry}. */
    boolean isMarker() {
        return entry.isMarker();
    }

    public long sizeBytes() {
        return entry.version().sizeBytes();
    }

    /** The ETag or, from a store that has none, the time. Both have the form of a download's header. */
    public String validator() {
        return entry.version().validator();
    }

    /** Whether the listing of its folder shows that there is no {@code NAME.sha256} beside it. */
    public boolean lacksChecksumFile() {
        return lacksChecksumFile;
    }

    /** Without an ETag, two versions of one second look the same. */
    public boolean hasEtag() {
        return validator().startsWith("\"");
    }

    /** The key under which the ring records the digest of the listed version. */
    public ImageName versionName() throws IOException {
        return UrlNames.of(store.link(entry.key()).file().url(), sizeBytes(), validator());
    }

    /**
     * Fails unless the version that the store has just sent is the listed one. Some stores list other ETags than they send, so after a
     * difference this file is listed again.
     */
    public void checkListed(RemoteFile.Version sent) throws IOException, InterruptedException {
        RemoteFile.Version quoted =
                new RemoteFile.Version(sent.sizeBytes(), BucketStore.Entry.quoted(sent.validator()));
        if (!sent.equals(entry.version()) && !quoted.equals(entry.version()) && !isStillListed()) {
            throw new IOException(BucketFiles.changed(name()));
        }
    }

    private boolean isStillListed() throws IOException, InterruptedException {
        List<BucketStore.Entry> now =
                listed.isFolder() ? store.page(entry.key(), "").entries() : List.of(store.head(entry.key()));
        return now.stream()
                .anyMatch(other ->
                        other.key().equals(entry.key()) && other.version().equals(entry.version()));
    }

    /**
     * The SHA-256 that the store verified at the upload of the listed version, if there is one. May send a request.
     *
     * @throws IOException if the file has changed
     */
    public Optional<Digest> digest() throws IOException, InterruptedException {
        if (!entry.mayHaveDigest()) {
            return entry.digest();
        }
        BucketStore.Entry head;
        try {
            head = store.head(entry.key());
        } catch (IOException e) {
            return Optional.empty(); // the download reports a problem that lasts
        }
        checkListed(head.version());
        return head.digest();
    }

    /** Anyone can read the object with it for some time. */
    public FileLink link() throws IOException {
        BucketStore.Link link = store.link(entry.key());
        ofLastLink = link.renewal();
        return link.file();
    }

    /** Like {@link #link}, after the store has refused the last one. If it is empty, the download fails with that refusal. */
    public Optional<FileLink> renewedLink() {
        try {
            ofLastLink.run();
            return Optional.of(link());
        } catch (IOException | IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    /** Why the user's credentials cannot be used; may be empty. */
    public String problem() {
        return store.problem();
    }
}
