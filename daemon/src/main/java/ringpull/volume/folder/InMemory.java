package ringpull.volume.folder;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.Optional;
import ringpull.core.manifest.ContentPart;
import ringpull.volume.list.ArtifactSource;

/** Content that needs nothing from the daemon any more. The writer still verifies it. */
@SuppressWarnings("ArrayRecordComponent") // it is never compared
record InMemory(Optional<Path> stored, byte[] bytes, int offset, int length) implements ArtifactSource.Content {
    /** Reads a small blob, and one byte more if it has that. */
    static InMemory read(ArtifactSource.Content content, ContentPart blob) throws IOException, InterruptedException {
        try (InputStream in = content.open()) {
            byte[] bytes = new byte[(int) blob.sizeBytes() + 1];
            return new InMemory(content.stored(), bytes, 0, in.readNBytes(bytes, 0, bytes.length));
        }
    }

    @Override
    public boolean isVerified() {
        return length == 0 || stored.isPresent();
    }

    @Override
    public InputStream open() {
        return new ByteArrayInputStream(bytes, offset, length);
    }

    @Override
    public void close() {}
}
