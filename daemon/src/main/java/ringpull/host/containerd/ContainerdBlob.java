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
 * A blob that containerd holds.
 *
 * @param manifest whether it names others: an image's manifest or index
 * @param sources where it may have come from, as containerd's labels say it: {@code <host>/<repository>}, the host without a
 *     port. Anybody who publishes a manifest that names a blob can make a label; only its absence says something
 * @param names of images that it is, as containerd has them
 */
public record ContainerdBlob(
        Digest digest, long sizeBytes, boolean manifest, List<String> sources, List<String> names) {
    /** Begins the labels that name a blob's children. */
    static final String CHILD = "containerd.io/gc.ref.content";

    private static final String MANIFEST = "manifest";
    private static final String BLOB = "blob";
    private static final int FIELDS_MIN = 3;

    /** Before a name; no source begins so. */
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

    /** The same blob as two namespaces have it: each may know other sources. */
    public ContainerdBlob and(ContainerdBlob other) {
        return new ContainerdBlob(
                digest, sizeBytes, manifest || other.manifest, both(sources, other.sources), both(names, other.names));
    }

    private static List<String> both(List<String> some, List<String> others) {
        Set<String> all = new TreeSet<>(some);
        all.addAll(others);
        return List.copyOf(all);
    }

    /** A line that {@link #parse} reads. */
    public String line() {
        List<String> fields =
                new ArrayList<>(List.of(digest.toString(), Long.toString(sizeBytes), manifest ? MANIFEST : BLOB));
        fields.addAll(sources);
        names.forEach(name -> fields.add(NAME + name));
        return String.join("\t", fields);
    }

    /** @throws IllegalArgumentException if the line is none of these */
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
