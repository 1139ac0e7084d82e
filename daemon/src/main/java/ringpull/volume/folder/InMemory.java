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
record InMemory(Optional<Path> stored, Optional<ContentPart> learned, byte[] bytes, int offset, int length)
        implements ArtifactSource.Content {
    static final int BYTES_MAX = 16 << 20;

    InMemory(byte[] bytes, int offset, int length) {
        this(Optional.empty(), Optional.empty(), bytes, offset, length);
    }

    /** Reads a small blob, and one byte more if it has that. */
    static InMemory read(ArtifactSource.Content content, ContentPart blob) throws IOException, InterruptedException {
        try (InputStream in = content.open()) {
            byte[] bytes = new byte
                    [(int) Math.min(BYTES_MAX, content.learned().orElse(blob).sizeBytes()) + 1];
            return new InMemory(content.stored(), content.learned(), bytes, 0, in.readNBytes(bytes, 0, bytes.length));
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
