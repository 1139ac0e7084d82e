package ringpull.host.containerd;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import ringpull.core.blob.Digest;

/**
 * A blob in containerd's content store.
 *
 * @param manifest whether it references other blobs, as a manifest or index does
 * @param sources the repositories that it may have come from, according to containerd's labels:
 *     {@code <host>/<repository>}, without a port. Anyone can add a source by publishing a manifest that references the
 *     blob, so only the absence of a source is reliable
 * @param names the names of the containerd images that point to it
 */
public record ContainerdBlob(
        Digest digest, long sizeBytes, boolean manifest, List<String> sources, List<String> names) {
    /** Prefix of the labels that reference a blob's children. */
    static final String CHILD = "containerd.io/gc.ref.content";

    private static final String MANIFEST = "manifest";
    private static final String BLOB = "blob";
    private static final int FIELDS_MIN = 3;

    /** Marks a serialized field as an image name rather than a source. No source starts with it. */
    private static final String NAME = "=";

    public ContainerdBlob {
        sources = List.copyOf(sources);
        names = List.copyOf(names);
    }

    static ContainerdBlob of(Digest digest, long sizeBytes, Map<String, String> labels, List<String> names) {
        List<String> sources = new ArrayList<>();
        boolean manifest = false;
        for (Map.Entry<String, String> label : labels.entrySet()) {
            manifest |= label.getKey().startsWith(CHILD);
            if (label.getKey().startsWith(ContentLabels.SOURCE)) {
                String host = label.getKey().substring(ContentLabels.SOURCE.length());
                for (String repository : label.getValue().split(",", -1)) {
                    sources.add(plain(host + "/" + repository));
                }
            }
        }
        Collections.sort(sources);
        return new ContainerdBlob(
                digest,
                sizeBytes,
                manifest,
                sources,
                names.stream().map(ContainerdBlob::plain).sorted().toList());
    }

    private static String plain(String text) {
        return text.replaceAll("\\p{Cntrl}", "?");
    }

    /** Merges the records of one blob from two namespaces, which may list different sources. */
    public ContainerdBlob and(ContainerdBlob other) {
        return new ContainerdBlob(
                digest, sizeBytes, manifest || other.manifest, both(sources, other.sources), both(names, other.names));
    }

    private static List<String> both(List<String> some, List<String> others) {
        Set<String> all = new TreeSet<>(some);
        all.addAll(others);
        return List.copyOf(all);
    }

    /** Serializes the blob for {@link #parse}. */
    public String line() {
        List<String> fields =
                new ArrayList<>(List.of(digest.toString(), Long.toString(sizeBytes), manifest ? MANIFEST : BLOB));
        fields.addAll(sources);
        names.forEach(name -> fields.add(NAME + name));
        return String.join("\t", fields);
    }

    /** @throws IllegalArgumentException if the line is malformed */
    public static ContainerdBlob parse(String line) {
        List<String> fields = List.of(line.split("\t", -1));
        if (fields.size() < FIELDS_MIN) {
            throw new IllegalArgumentException("invalid line in the list of blobs");
        }
        Map<Boolean, List<String>> rest = fields.subList(FIELDS_MIN, fields.size()).stream()
                .collect(Collectors.partitioningBy(field -> field.startsWith(NAME)));
        return new ContainerdBlob(
                Digest.parse(fields.get(0)),
                Long.parseLong(fields.get(1)),
                fields.get(2).equals(MANIFEST),
                rest.getOrDefault(false, List.of()),
                rest.getOrDefault(true, List.of()).stream()
                        .map(name -> name.substring(NAME.length()))
                        .toList());
    }
}
