package ringpull.store;

import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.NameMark;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.blob.Source;

/** This node's record of what an origin last answered for a tag, a manifest's digest or a repository. */
public interface TagRecords {
    /** The digest of a record that names no content. */
    Digest NO_DIGEST = Digest.ofBytes(new byte[Digest.SIZE_BYTES]);

    /** The reference under which a repository has its own record. No tag has this form. */
    String REPOSITORY = NO_DIGEST.toString();

    /** The reference under which a path of the hub has the file list of its commit. */
    String FILE_LIST = "files";

    /** The reference of the record which says that a tag was imported. Its source is the tag's marker. */
    String IMPORTED = "imported";

    /** The reference under which a tag or digest has the registry's last answer to a request without credentials. */
    String ANONYMOUS = "anonymous";

    static boolean isAnonymousAnswer(ImageName key) {
        return key.source() instanceof Source.Url && key.reference().equals(ANONYMOUS);
    }

    /** The key under which a node records that it has imported a tag's image from a file. It has the tag's marker. */
    static ImageName imported(ImageName tag) {
        return new ImageName(new Source.Url(NameMark.digest(tag).hex()), IMPORTED);
    }

    /** Knows which records the pins depend on. Neither method may block. */
    interface OfPins {
        /** Whether the record is evicted last. */
        boolean needs(ImageName key, TagRecord record);

        void recorded(ImageName key);
    }

    void record(ImageName tag, TagRecord answer);

    Optional<TagRecord> find(ImageName tag);

    /** A copy of all records. */
    Map<ImageName, TagRecord> all();

    /** @param resolvedAt wall clock, when the origin answered */
    record TagRecord(Digest digest, String mediaType, long sizeBytes, Instant resolvedAt, OriginVerdict verdict) {
        public TagRecord(Digest digest, String mediaType, long sizeBytes, Instant resolvedAt) {
            this(digest, mediaType, sizeBytes, resolvedAt, OriginVerdict.FOUND);
        }

        /** The record of a manifest that a repository has served at an unknown time. Any other answer is later. */
        public static TagRecord servedOnce(Digest manifest) {
            return new TagRecord(manifest, "", -1, Instant.EPOCH.plusSeconds(1));
        }

        /** A refusal, or the record of a repository. */
        public static TagRecord of(OriginVerdict verdict, Instant at) {
            return new TagRecord(NO_DIGEST, "", -1, at, verdict);
        }
    }
}
