package ringpull.origin.bucket;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.origin.url.FileLink;
import ringpull.origin.url.RemoteFile;

/** The requests to one bucket, which are all that differs between providers. Thread-safe after the first request. */
public interface BucketStore {
    /**
     * An object.
     *
     * @param digest the SHA-256 that the store verified at the upload
     * @param mayHaveDigest whether {@link #head} is worth a request to find it
     * @param isMarker whether it is an empty object that stands for a folder, although its key has no final slash
     */
    record Entry(
            String key, RemoteFile.Version version, Optional<Digest> digest, boolean mayHaveDigest, boolean isMarker) {
        public Entry(String key, long sizeBytes, String etag) {
            this(key, new RemoteFile.Version(sizeBytes, quoted(etag)), Optional.empty(), false, false);
        }

        public Entry asMarker() {
            return new Entry(key, version, digest, mayHaveDigest, true);
        }

        /** An ETag in the form of a download's header; empty if there is none. */
        public static String quoted(String etag) {
            String tag = etag.replaceFirst("^W/", "").replace("\"", "");
            return tag.isEmpty() ? "" : '"' + tag + '"';
        }
    }

    /** @param next the token of the next page; may be empty */
    record Page(List<Entry> entries, String next, boolean isTruncated) {}

    /** @param renewal replaces the credentials that the link was made with, unless that has happened since */
    record Link(FileLink file, Renewal renewal) {}

    interface Renewal {
        void run() throws IOException;
    }

    /** @param token empty for the first page */
    Page page(String prefix, String token) throws IOException, InterruptedException;

    /** @throws java.io.FileNotFoundException if there is no such object */
    Entry head(String key) throws IOException, InterruptedException;

    /** Anyone can read the object with it for some time. */
    Link link(String key) throws IOException;

    /** Why the caller's credentials cannot be used; may be empty. */
    String problem();
}
