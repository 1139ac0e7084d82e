package ringpull.volume.pull;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;
import ringpull.api.client.PullStream;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reference;
import ringpull.core.manifest.ContentPart;
import ringpull.volume.folder.ArtifactCopy;
import ringpull.volume.folder.EntrySource;
import ringpull.volume.folder.PackReader;
import ringpull.volume.folder.PlacedLayer;
import ringpull.volume.list.ArtifactLayers;
import ringpull.volume.list.ArtifactSource;

/**
 * The files of one name that the daemon has resolved for {@code pull --to}.
 *
 * @param unstored present if the daemon is about to send a single file in this call
 */
record FolderPull(PullReport report, Optional<PullStream> unstored, PullTarget target, DaemonLayers layers) {
    /** The {@code ring://} name, without a version. */
    Optional<String> publishedName() {
        return Reference.parse(report.image()) instanceof Reference.Published published
                ? Optional.of(published.name().recordedName())
                : Optional.empty();
    }

    /** Equal for the same files under the same names. For a published name, it is the version. */
    Digest id() {
        if (publishedName().isPresent()) {
            return Digest.parse(report.root());
        }
        StringBuilder text = new StringBuilder(report.root() + " " + target.file());
        if (report.isList()) {
            report.contents()
                    .getFilesList()
                    .forEach(file -> text.append("\n" + file.getDigest() + " " + file.getPath()));
        } else {
            text.append(new TreeSet<>(report.arrived())); // the manifests that were selected from an index
        }
        return Digest.of(text.toString().getBytes(StandardCharsets.UTF_8));
    }

    List<ArtifactLayers.Entry> entries() throws IOException, InterruptedException {
        return report.entries(target.file(), layers);
    }

    List<PlacedLayer> writeTo(ArtifactCopy copy, List<ArtifactLayers.Entry> entries)
            throws IOException, InterruptedException {
        if (!report.isSingleFile()) {
            return copy.run(entries, new PackReader(layers));
        }
        ArtifactSource.Layer file = entries.getFirst().content();
        Digest digest = file.part().digest();
        if (target.file().isEmpty() && digest.equals(ContentPart.UNKNOWN_DIGEST)) {
            throw new IOException("the URL has no file name, and the file does not fit into the store: use --sha256");
        }
        try (ArtifactSource.Content content =
                unstored.map(call -> DaemonLayers.unstored(call, file.part())).orElseGet(() -> layers.stored(file))) {
            List<PlacedLayer> placed = copy.run(entries, EntrySource.of(content));
            if (digest.equals(ContentPart.UNKNOWN_DIGEST)) {
                report.learned(placed.getFirst().digest());
            }
            return placed;
        }
    }
}
