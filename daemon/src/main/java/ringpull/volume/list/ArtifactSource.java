package ringpull.volume.list;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ContentPart;

/** Provides the manifests and layers of artifacts. */
public interface ArtifactSource {
    /** Downloads the manifests of an artifact that another one refers to. */
    public Artifact resolve(String reference) throws IOException, InterruptedException;

    byte[] manifest(Source repository, Digest digest) throws IOException, InterruptedException;

    /** Announces the layers that will be requested, in order, so that they can be downloaded ahead. */
    public void expect(List<Layer> layers);

    /** Whether the store has space for this layer beside those that are still open. */
    default boolean hasSpaceFor(Layer layer) {
        return false;
    }

    /** Waits until a layer can be read. */
    public Content get(Layer layer) throws IOException, InterruptedException;

    /** @param manifests the digests of the manifests that were selected from its index */
    public record Artifact(Source repository, Digest root, Set<String> manifests) {}

    /** A layer or config, and the repository that has it. */
    public record Layer(Source repository, ContentPart part) {}

    /** The bytes of one layer. They stay available until this is closed, which may happen twice. */
    interface Content extends AutoCloseable {
        /** The file in the store, which this user may be unable to read. */
        Optional<Path> stored();

        /** The digest and the size that the download has shown, for a list that lacks them. */
        default Optional<ContentPart> learned() {
            return Optional.empty();
        }

        /** False if the bytes bypass the store, so that nobody has verified them yet. */
        default boolean isVerified() {
            return stored().isPresent();
        }

        /** Opens the store's file, if the daemon lends it. The caller closes it. */
        default Optional<LentFile> borrow() {
            return Optional.empty();
        }

        /** Has the daemon verify its file, because the bytes seem to be wrong, and download it again if they are. */
        default void repair() {}

        /** Whether another thread may read and close this while the source provides further layers. */
        default boolean isIndependent() {
            return stored().isPresent();
        }

        /** May be called once. The caller closes the stream. */
        InputStream open() throws IOException, InterruptedException;

        @Override
        void close();
    }
}
