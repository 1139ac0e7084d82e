package ringpull.volume.pull;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import ringpull.api.client.ControlClient;
import ringpull.core.blob.Digest;
import ringpull.core.manifest.ContentPart;
import ringpull.v1.Contents;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ResolveRequest;
import ringpull.volume.folder.ArtifactCopy;
import ringpull.volume.list.ArtifactLayers;
import ringpull.volume.list.ArtifactSource;

/** Spares listed files their download if the folder has them, and writes the others as soon as they arrive. */
final class ListedCopies implements FilesAhead.Receiver {
    private final ListedEntries entries;
    private final ArtifactCopy copy;
    private final DaemonLayers layers;
    private final boolean isAnyOrder;

    ListedCopies(List<PullTarget> all, ListedEntries entries, ArtifactCopy copy, DaemonLayers layers) {
        this.entries = entries;
        this.copy = copy;
        this.layers = layers;
        isAnyOrder = all.size() > 1
                && all.stream().allMatch(target -> target.listedBytes().isPresent())
                && ArtifactCopy.areIndependent(all.stream().map(entries::of).toList())
                && copy.fitsInParallel(all.stream()
                        .filter(file -> !entries.isFurtherName(file))
                        .map(entries::of)
                        .toList());
    }

    ListedEntries entries() {
        return entries;
    }

    @Override
    public boolean needs(PullTarget file) {
        return !entries.isFurtherName(file) && !copy.hasContent(entries.of(file));
    }

    @Override
    public void arrived(PullTarget file, PullReport report) throws InterruptedException {
        if (isAnyOrder) {
            Contents.File stored = report.contents().getFiles(0);
            ArtifactLayers.Entry entry =
                    entries.of(file, ContentPart.file(Digest.parse(stored.getDigest()), stored.getSizeBytes()));
            // The blob stays pinned until the file's turn.
            try (ArtifactSource.Content content =
                    layers.stored(entry.content(), report.privateFile(), false, () -> {})) {
                copy.writeEarly(entry, content);
            }
        }
    }

    /** Places a file without a download, and reports it as present. Returns false if that is impossible. */
    boolean reuse(ControlClient daemon, PullTarget file, ResolveRequest options, Consumer<ImagePullEvent> events)
            throws IOException, InterruptedException {
        ArtifactLayers.Entry entry = entries.of(file);
        Optional<String> digest = copy.hasContent(entry)
                        && file.listed().orElseThrow().mayRead(() -> file.resolve(daemon, options, _ -> {}))
                ? copy.reuse(entry)
                : Optional.empty();
        if (digest.isPresent()) {
            long sizeBytes = file.listedBytes().orElseThrow();
            events.accept(ImagePullEvent.newBuilder()
                    .setBlob(ImagePullEvent.Blob.newBuilder()
                            .setDigest(digest.get())
                            .setSizeBytes(sizeBytes)
                            .setRole(entry.content().part().role().toString())
                            .setState(ImagePullEvent.State.HERE))
                    .build());
            events.accept(ImagePullEvent.newBuilder()
                    .setFile(Contents.File.newBuilder().setDigest(digest.get()).setSizeBytes(sizeBytes))
                    .build());
        }
        return digest.isPresent();
    }
}
