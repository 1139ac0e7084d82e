package ringpull.store;

import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Source;

/**
 * One version of a name, and the blobs that it consists of. Images, models, URLs and added files all have this form.
 *
 * @param name as the user writes it. Files that were pulled by their digest alone have that digest as their name
 * @param version the digest of the root manifest or of the file, a model's commit, or the version of a bucket's folder
 * @param recordedAt when a part was last added to the record
 */
public record NamedContent(String name, Kind kind, String version, List<Part> parts, Instant recordedAt) {
    public NamedContent {
        parts = List.copyOf(parts);
    }

    /** What a name stands for. */
    public enum Kind {
        IMAGE,
        MODEL,
        URL,
        FILES,
        /**
         * Files of a URL or a share, whose name serves only to list and remove them. An ordinary user can give any name to any file, and
         * other users must learn neither the name nor the digest.
         */
        HIDDEN;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /**
     * @param digest the blob's digest, or the internal name of a private blob
     * @param path of a file in a model or a bucket's folder; empty for parts that a manifest describes
     * @param source the {@link Source#wireName} of the origin that has the blob; empty if only members have it
     */
    public record Part(Digest digest, long sizeBytes, String path, String source) {
        public Part(Digest digest, long sizeBytes, String path, Source source) {
            this(digest, sizeBytes, path, source.known().map(Source::wireName).orElse(""));
        }
    }

    /** Identifies this version of the name. Added files are the same under whichever path they arrive. */
    public String id() {
        if (kind == Kind.HIDDEN) {
            return kind + " " + name + " " + version;
        }
        return isAdded() ? version : name + " " + version;
    }

    /** Whether these files are listed under a path or their digest. A published name of the same files is other content. */
    public boolean isAdded() {
        return kind == Kind.FILES && !(Reference.parse(name) instanceof Reference.Published);
    }

    /** Takes the first record of each name, from records that have the newest version of a name first. */
    public static List<NamedContent> newestOfEachName(Stream<NamedContent> records) {
        Map<String, NamedContent> newest = new LinkedHashMap<>();
        records.forEach(content -> newest.putIfAbsent(content.name, content));
        return List.copyOf(newest.values());
    }

    public boolean isHidden() {
        return kind == Kind.HIDDEN;
    }

    /** The same without parts. */
    public NamedContent header() {
        return with(List.of());
    }

    /** The content digests of the parts that are listed under private names. */
    public Set<Digest> privateDigests() {
        return parts.stream()
                .map(Part::digest)
                .filter(Digest::isPrivate)
                .map(Digest::content)
                .collect(Collectors.toSet());
    }

    /** The same with other parts. */
    public NamedContent with(List<Part> others) {
        return new NamedContent(name, kind, version, others, recordedAt);
    }

    /** Adds a later record with the same {@link #id}, such as more files of a model, or another platform of an image. */
    public NamedContent and(NamedContent later) {
        return new NamedContent(
                later.name.equals(version) ? name : later.name,
                kind,
                version,
                parts.equals(later.parts) ? parts : union(later.parts),
                later.recordedAt);
    }

    private List<Part> union(List<Part> others) {
        record Key(Digest digest, String path) {}
        Map<Key, Part> all = new LinkedHashMap<>();
        Stream.concat(parts.stream(), others.stream())
                .forEach(part -> all.merge(
                        new Key(part.digest.content(), part.path),
                        part,
                        // A file of a URL has another name in the store if it has become private, or has a new ETag.
                        (earlier, later) -> kind == Kind.URL || kind == Kind.HIDDEN ? later : earlier));
        return List.copyOf(all.values());
    }
}
