package ringpull.catalog.publish;

import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.publish.record.RecordFiles;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.core.limits.FoldedLog;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.ManifestJson;
import ringpull.v1.WrittenFiles;

/** Remembers the files that were written to folders under each name, which a later version may replace. Thread-safe. */
public final class WrittenVersions {
    private static final FoldedLog log = FoldedLog.of(WrittenVersions.class);
    private static final int FILES_MAX = 2 * ManifestJson.LAYERS_MAX;

    private final PublishedNames.Parts parts;
    private final RecordFiles files;

    WrittenVersions(PublishedNames.Parts parts, RecordFiles files) {
        this.parts = parts;
        this.files = files;
    }

    /** Records that a version is being written to a folder. Returns the files of all such versions. */
    public WrittenFiles add(String name, Digest root, Optional<Digest> replaced)
            throws IOException, InterruptedException {
        if (replaced.isPresent() && !replaced.get().equals(root)) {
            try {
                var _ = parts.pulls()
                        .describe(new ImageName(Source.RING_ONLY, replaced.get().toString()), Optional.empty());
                var _ = add(name, replaced.get(), Optional.empty());
            } catch (PullFailed e) {
                // No node has the list any more, so the folder's files count as the user's.
            }
        }
        return add(
                ImageName.checkPublished(name),
                ManifestContents.of(parts.store(), root)
                        .map(ManifestContents::files)
                        .orElse(Map.of()));
    }

    private synchronized WrittenFiles add(String name, Map<String, ContentPart> written) {
        String key = name + " written";
        Stream<WrittenFiles.File> added = written.entrySet().stream()
                .map(entry -> WrittenFiles.File.newBuilder()
                        .setPath(entry.getKey())
                        .setDigest(entry.getValue().digest().toString())
                        .build());
        WrittenFiles.Builder all = WrittenFiles.newBuilder();
        long leftBytes = 2L * ManifestJson.BYTES_MAX;
        for (WrittenFiles.File next : Stream.concat(added, read(key).getFilesList().stream())
                .distinct()
                .limit(FILES_MAX)
                .toList()) {
            leftBytes -= next.getSerializedSize();
            if (leftBytes >= 0) {
                all.addFiles(next);
            }
        }
        try {
            files.write(key, all.build());
        } catch (IOException e) {
            log.warn("cannot save which files of {} were written: {}", name, e.toString());
        }
        return all.build();
    }

    private WrittenFiles read(String key) {
        try {
            return WrittenFiles.parseFrom(files.read(key).orElse(new byte[0]));
        } catch (IOException e) {
            log.warn("cannot read the list \"{}\": {}", key, e.toString());
            return WrittenFiles.getDefaultInstance();
        }
    }
}
