package ringpull.volume.list;

import com.google.common.hash.Hashing;
import com.google.common.primitives.Longs;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.core.manifest.ContentPart;

/**
 * Small files that {@code ringpull add} stores as one blob, because each blob costs a file, a record and an announcement on every node.
 *
 * <p>A pack has the bytes of its files and nothing else, so new times or modes do not change it. The annotation {@value #FILES} of its
 * descriptor has a line for each file: the digits of its digest, its size, its mtime in seconds, {@code x} if it is executable or else
 * {@code -}, and its path, with spaces between them.
 *
 * <p>Whether a pack ends after a file depends on that file's path and size, and not on its position. So a changed, new or removed file
 * changes one or two packs. These rules are part of a tree's digest.
 */
public record Pack(List<FolderFiles.File> files) {
    static final String FILES = "ringpull.files";

    /** A file up to this size is small. */
    static final int FILE_BYTES_MAX = 256 << 10;

    /** A tree is packed if it has more small files than this. */
    static final int TREE_FILES = 5_000;

    public static final int BYTES_MAX = 8 << 20;

    /** The lines of this many files fit into a page, whatever their paths are. */
    private static final int FILES_MAX = 256;

    private static final int MEAN_BYTES = 4 << 20;

    /** Each file counts as this much more than its size, so a pack of tiny files has 64 on average. */
    private static final int FILE_WEIGHT = MEAN_BYTES / 64;

    /** About the year 10,000. */
    private static final long SECONDS_MAX = 250_000_000_000L;

    private static final int FIELDS = 5;

    public Pack {
        files = List.copyOf(files);
    }

    /** @param small in the order of their paths */
    static List<Pack> of(List<FolderFiles.File> small) {
        List<Pack> packs = new ArrayList<>();
        List<FolderFiles.File> open = new ArrayList<>();
        long bytes = 0;
        for (FolderFiles.File file : small) {
            open.add(file);
            bytes += file.sizeBytes();
            if (Math.floorMod(hash(file.name()), MEAN_BYTES) < FILE_WEIGHT + file.sizeBytes()
                    || open.size() == FILES_MAX
                    || bytes > BYTES_MAX - FILE_BYTES_MAX) {
                packs.add(new Pack(open));
                open.clear();
                bytes = 0;
            }
        }
        if (!open.isEmpty()) {
            packs.add(new Pack(open));
        }
        return packs;
    }

    static int hash(String path) {
        return Hashing.murmur3_32_fixed()
                .hashString(path, StandardCharsets.UTF_8)
                .asInt();
    }

    public int sizeBytes() {
        return files.stream().mapToInt(file -> (int) file.sizeBytes()).sum();
    }

    /** @param digests those of its files */
    String annotation(List<Digest> digests) {
        StringBuilder lines = new StringBuilder();
        for (int i = 0; i < files.size(); i++) {
            FolderFiles.File file = files.get(i);
            lines.append(digests.get(i).hex() + " " + file.sizeBytes() + " " + file.modifiedSeconds()
                    + (file.isExecutable() ? " x " : " - ") + file.name() + "\n");
        }
        return lines.toString();
    }

    /** Reads an annotation, which is not trusted. If it does not describe the blob, the result is one skipped layer. */
    static List<ArtifactLayer> files(ContentPart pack, String annotation) {
        List<ArtifactLayer> invalid =
                List.of(ArtifactLayer.skipped(pack, "pack " + pack.digest().brief(), "its list of files is invalid"));
        List<ArtifactLayer> files = new ArrayList<>();
        long offset = 0;
        for (String line : annotation.split("\n", 0)) {
            String[] fields = line.split(" ", FIELDS);
            if (fields.length < FIELDS || pack.sizeBytes() > BYTES_MAX) {
                return invalid;
            }
            Optional<Digest> digest = Digest.tryParse("sha256:" + fields[0]);
            Long size = Longs.tryParse(fields[1]);
            Optional<Instant> modified = time(fields[2]);
            if (digest.filter(found -> !found.equals(ContentPart.UNKNOWN_DIGEST))
                            .isEmpty()
                    || size == null
                    || size < 0
                    || size > pack.sizeBytes() - offset
                    || modified.isEmpty()) {
                return invalid;
            }
            files.add(ArtifactLayer.packed(
                    ContentPart.file(digest.get(), size), fields[4], fields[3].equals("x"), modified.get(), pack, (int)
                            offset));
            offset += size;
        }
        return offset == pack.sizeBytes() && !files.isEmpty() ? files : invalid;
    }

    static Optional<Instant> time(String seconds) {
        return Optional.ofNullable(Longs.tryParse(seconds))
                .map(value -> Instant.ofEpochSecond(Math.clamp(value, -SECONDS_MAX, SECONDS_MAX)));
    }
}
