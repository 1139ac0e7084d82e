package ringpull.volume.folder;

import com.google.common.io.ByteStreams;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.util.List;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.manifest.ContentPart;
import ringpull.volume.disk.VerifiedInput;
import ringpull.volume.list.ArtifactLayer;
import ringpull.volume.list.ArtifactLayers.Entry;
import ringpull.volume.list.ArtifactSource;
import ringpull.volume.list.LentFile;

/**
 * Gets the content of layers from a source. The files of a pack follow each other in a list, so one pack is kept in memory. So is the
 * empty blob, which all links and empty folders have. Used by one thread.
 */
public final class PackReader implements EntrySource {
    private final ArtifactSource source;
    private @Nullable ContentPart current;
    private byte[] bytes = new byte[0];

    /** Fails all files of the current pack, without a download for each. */
    private @Nullable IOException failure;

    public PackReader(ArtifactSource source) {
        this.source = source;
    }

    LayerWriter.Download download(Entry entry) {
        return blob -> get(entry, blob);
    }

    @Override
    public ArtifactSource.Content get(Entry entry, ContentPart blob) throws IOException, InterruptedException {
        ArtifactLayer layer = entry.layer();
        boolean isKept =
                layer.packOffset().isPresent() || layer.form() == ArtifactLayer.Form.LINK || layer.isEmptyFolder();
        return isKept
                ? new InMemory(
                        load(entry.content(layer.blobs().getFirst())),
                        layer.packOffset().orElse(0),
                        (int) blob.sizeBytes())
                : source.get(entry.content(blob));
    }

    @Override
    public void expect(List<Entry> entries) {
        source.expect(
                entries.stream().flatMap(entry -> entry.contents().stream()).toList());
    }

    @Override
    public boolean hasSpaceFor(Entry entry) {
        ContentPart blob = entry.layer().blobs().getFirst();
        return blob.equals(current) || source.hasSpaceFor(entry.content(blob));
    }

    private byte[] load(ArtifactSource.Layer pack) throws IOException, InterruptedException {
        if (!pack.part().equals(current)) {
            failure = null;
            try (ArtifactSource.Content content = source.get(pack)) {
                bytes = read(content, pack.part());
            } catch (IOException e) {
                failure = e;
            }
            current = pack.part();
        }
        if (failure != null) {
            throw failure;
        }
        return bytes;
    }

    /** The store's file is the cheapest way. If its bytes are wrong, the daemon repairs it. */
    private static byte[] read(ArtifactSource.Content content, ContentPart pack)
            throws IOException, InterruptedException {
        byte[] bytes = new byte[(int) pack.sizeBytes()];
        try (LentFile lent = content.borrow().orElse(null)) {
            if (lent != null) {
                readVerified(Files.newInputStream(lent.file().path()), pack, bytes);
                return bytes;
            }
        } catch (IOException | DigestMismatch e) {
            content.repair();
        }
        try {
            readVerified(content.open(), pack, bytes);
            return bytes;
        } catch (DigestMismatch e) {
            content.repair(); // for the next pull
            throw new IOException(e.getMessage(), e);
        }
    }

    private static void readVerified(InputStream stream, ContentPart pack, byte[] into)
            throws IOException, DigestMismatch {
        try (VerifiedInput in = new VerifiedInput(stream, pack.digest())) {
            ByteStreams.readFully(in, into);
            in.finish();
        }
    }
}
