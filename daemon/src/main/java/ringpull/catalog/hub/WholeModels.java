package ringpull.catalog.hub;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.origin.hub.CommitFiles;
import ringpull.origin.hub.HubRepository;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.TagRecords;

/** Tells whether the record of a model lists all files of its name. A loader, or a pull with patterns, asks for only some. */
public final class WholeModels {
    /**
     * A pull of all files adds this part to its record, because the file list of a private model is not stored. It is an empty file
     * without a path, which every release ignores.
     */
    public static final NamedContent.Part MARK = new NamedContent.Part(Digest.of(new byte[0]), 0, "", "");

    private WholeModels() {}

    /** The file lists among a model's parts. A commit has several if pulls saw other metadata, or learned other digests. */
    public static List<NamedContent.Part> fileLists(NamedContent content) {
        return content.kind() == NamedContent.Kind.MODEL
                ? content.parts().stream()
                        .filter(part -> part.path().isEmpty() && part.sizeBytes() > 0)
                        .toList()
                : List.of();
    }

    /** True for all content but models. Reads only this node's disk, and returns false if that has no file list of the commit. */
    public static boolean isWhole(NamedContent content, FileBlobStore store) throws IOException {
        if (content.kind() != NamedContent.Kind.MODEL || content.parts().contains(MARK)) {
            return true;
        }
        try {
            ModelName name = ModelName.parse(content.name());
            Optional<TagRecords.TagRecord> record = HubRecords.tag(
                            new HubRepository(name.kind(), name.repository()), content.version())
                    .flatMap(store.tags()::find);
            try (BlobFile list = record.isEmpty()
                    ? null
                    : store.inspect(record.get().digest()).orElse(null)) {
                return list != null
                        && list.sizeBytes() <= CommitFiles.BYTES_MAX
                        && hasAll(content, name, CommitFiles.parse(list.read()));
            }
        } catch (IllegalArgumentException e) {
            return false; // not a name of the hub, or a damaged list
        }
    }

    /** Files with the same content are recorded under one of their paths. */
    private static boolean hasAll(NamedContent content, ModelName name, CommitFiles list) {
        Set<String> paths =
                content.parts().stream().map(NamedContent.Part::path).collect(Collectors.toSet());
        Set<Digest> digests =
                content.parts().stream().map(part -> part.digest().content()).collect(Collectors.toSet());
        return list.entries().stream()
                .filter(file -> !file.isFolder() && file.sizeBytes() > 0 && name.has(file.path()))
                .allMatch(file -> paths.contains(file.path())
                        || file.digest().filter(digests::contains).isPresent());
    }
}
