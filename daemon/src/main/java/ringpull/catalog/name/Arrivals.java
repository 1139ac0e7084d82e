package ringpull.catalog.name;

import java.util.List;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.store.NamedContent;

/** Receives what clients and commands ask for, so that blobs get their names. The methods that the mirror calls return at once. Thread-safe. */
public interface Arrivals {
    /** A tag or a digest was resolved to a manifest or an index. That may be part of an index that was reported before. */
    void image(ImageName name, Digest manifest);

    /** A file of a model hub was requested. Other sources are ignored. */
    void served(Source source, Digest digest, long sizeBytes);

    /**
     * Files of a model are pulled, under the name that the user typed.
     *
     * @param isWhole whether they are all files of that name
     */
    void model(String name, String commit, List<NamedContent.Part> parts, boolean isWhole);

    /** The file behind a URL was pulled. */
    void url(String url, Digest digest, long sizeBytes);

    /** Like {@link #url}, under a {@link NamedContent.Kind#HIDDEN} name. */
    void hidden(String url, Digest digest, long sizeBytes);

    /** All files of a bucket's folder were pulled. */
    void folder(NamedContent content);

    /** Writes the names that have arrived, before a crash or the eviction of a manifest can lose them. Blocks. */
    default void record() {}
}
