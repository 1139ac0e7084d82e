package ringpull.volume.folder;

import java.io.IOException;
import java.util.List;
import ringpull.core.manifest.ContentPart;
import ringpull.volume.list.ArtifactLayers.Entry;
import ringpull.volume.list.ArtifactSource;

/** Provides the content of a list's entries to {@link ArtifactCopy}. Used by one thread, except for {@link #mayRead}. */
public interface EntrySource {
    /** Waits until a blob of an entry can be read. */
    ArtifactSource.Content get(Entry entry, ContentPart blob) throws IOException, InterruptedException;

    /** For a single file whose download has begun. */
    static EntrySource of(ArtifactSource.Content content) {
        return new EntrySource() {
            @Override
            public ArtifactSource.Content get(Entry entry, ContentPart blob) {
                return content;
            }

            @Override
            public boolean canWait() {
                return content.isVerified(); // otherwise its server is sending it
            }
        };
    }

    /** Announces the entries that will be requested next, in order, so that they can be downloaded ahead. */
    default void expect(List<Entry> entries) throws IOException {}

    /** Whether the store has space for this entry beside those that are still open. */
    default boolean hasSpaceFor(Entry entry) {
        return true;
    }

    /** Whether the source confirms, without a download, that the caller may read the listed version of an entry without a digest. */
    default boolean mayRead(Entry entry) {
        return true;
    }

    /** Whether the content can wait while another command writes the folder. */
    default boolean canWait() {
        return true;
    }

    /** Receives each result. An exception ends the copy. */
    default void ended(Entry entry, PlacedLayer result) throws IOException {}
}
