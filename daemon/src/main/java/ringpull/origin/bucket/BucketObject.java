package ringpull.origin.bucket;

import java.io.IOException;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.origin.url.RemoteFile;
import ringpull.origin.url.UrlNames;

/** An object, in the version in which it was listed. Used by one thread at a time. */
public interface BucketObject {
    /** As the user would write it. */
    String name();

    /** The key relative to the named folder or, for a single object, to its parent folder. */
    String fileName();

    long sizeBytes();

    /** The ETag or, from a store that has none, the time. Both have the form of a download's header. */
    String validator();

    /** Without an ETag, two versions of one second look the same. */
    default boolean hasEtag() {
        return validator().startsWith("\"");
    }

    /** The key under which the ring records the digest of the listed version. */
    default ImageName versionName() throws IOException {
        return UrlNames.of(url(), sizeBytes(), validator());
    }

    /** Fails unless the version that the store has just sent is the listed one. */
    void checkListed(RemoteFile.Version sent) throws IOException, InterruptedException;

    /**
     * The SHA-256 that the store verified at the upload of the listed version, if there is one. May send a request.
     *
     * @throws IOException if the file has changed
     */
    Optional<Digest> digest() throws IOException, InterruptedException;

    /** Returns a URL with which anyone can read the object for some time. */
    String url() throws IOException;

    /** Like {@link #url}, after the store has refused the last one. If it is empty, the download fails with that refusal. */
    Optional<String> renewedUrl();

    /** Why the user's credentials cannot be used; may be empty. */
    String problem();
}
