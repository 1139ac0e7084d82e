package ringpull.volume.csi;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.text.Quantities;

/** Limits the space that the volumes of one namespace take on this node. A blob counts once for each namespace. Thread-safe. */
public final class NamespaceLimits {
    private static final Logger log = LoggerFactory.getLogger(NamespaceLimits.class);

    private final Map<String, Long> limitBytes;

    /** By the file of a {@link VolumeRecord}, or by an object that stands for a download. Guarded by the monitor. */
    private final Map<Object, Use> uses = new HashMap<>();

    private record Use(String namespace, Map<String, Long> blobs) {}

    /** @param limitBytes by namespace. That of {@code *} applies to each of the others */
    public NamespaceLimits(Map<String, Long> limitBytes) {
        this.limitBytes = Map.copyOf(limitBytes);
    }

    /** Counts the volumes that an earlier run of the driver has mounted. */
    void load(Path pods) throws IOException {
        if (limitBytes.isEmpty()) {
            return;
        }
        for (Path pod : entries(pods)) {
            for (Path file : entries(pod.resolve(VolumeRecord.FOLDER))) {
                try {
                    VolumeRecord.read(file).ifPresent(record -> keep(file, record));
                } catch (IOException e) {
                    log.warn("a volume does not count towards its namespace's limit: {}", e.getMessage());
                }
            }
        }
    }

    /** The entries of a folder that may be missing, without temporary files. */
    static List<Path> entries(Path folder) throws IOException {
        try (Stream<Path> all = Files.list(folder)) {
            return all.filter(path -> !path.getFileName().toString().startsWith("."))
                    .toList();
        } catch (IOException e) {
            if (Files.isDirectory(folder)) {
                throw e;
            }
            return List.of();
        }
    }

    /** Counts a mounted volume for as long as its record exists. */
    synchronized void keep(Path file, VolumeRecord record) {
        if (!limitBytes.isEmpty()) {
            uses.put(file, new Use(record.namespace(), record.blobs()));
        }
    }

    /**
     * Counts the blobs of a download until {@link #release}.
     *
     * @throws UncheckedIOException if they add to the namespace's space, and it would then exceed the limit
     */
    synchronized void reserve(Object download, String namespace, Map<String, Long> blobs) {
        Long limit = limitBytes.getOrDefault(namespace, limitBytes.get("*"));
        if (limit == null) {
            return;
        }
        uses.remove(download);
        uses.keySet().removeIf(owner -> owner instanceof Path file && !Files.exists(file));
        Map<String, Long> all = new HashMap<>();
        uses.values().stream().filter(use -> use.namespace.equals(namespace)).forEach(use -> all.putAll(use.blobs));
        long usedBytes = sum(all);
        blobs.forEach((name, sizeBytes) -> all.merge(name, sizeBytes, Math::max));
        long neededBytes = sum(all) - usedBytes;
        if (neededBytes > 0 && neededBytes > limit - usedBytes) {
            throw new UncheckedIOException(new IOException("the volumes of the namespace " + namespace + " may use "
                    + Quantities.bytes(limit) + " on a node. They use " + Quantities.bytes(usedBytes)
                    + ", and this one needs "
                    + Quantities.bytes(neededBytes)
                    + " more: end other Pods, or have an operator raise csi.limits in Ringpull's Helm values"));
        }
        uses.put(download, new Use(namespace, Map.copyOf(blobs)));
    }

    synchronized void release(Object download) {
        uses.remove(download);
    }

    /** Sizes come from origins, so the sum must not overflow. */
    private static long sum(Map<String, Long> blobs) {
        return (long)
                blobs.values().stream().mapToDouble(size -> Math.max(0, size)).sum();
    }
}
