package ringpull.volume.list;

import ringpull.core.blob.Ladder;
import ringpull.core.manifest.ContentPart;
import ringpull.host.os.Descriptor;

/** An open file of the store. Neither its bytes nor its ladder are trusted until all chunks have led to the blob's digest. */
public record LentFile(Descriptor file, ContentPart blob, Ladder ladder) implements AutoCloseable {
    @Override
    public void close() {
        file.close();
    }
}
