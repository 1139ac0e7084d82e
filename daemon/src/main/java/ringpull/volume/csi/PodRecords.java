package ringpull.volume.csi;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.files.FileProblem;
import ringpull.core.files.WholeFile;
import ringpull.core.limits.Caches;
import ringpull.v1.PodVolume;
import ringpull.v1.kubelet.NodePublishVolumeRequest;

/**
 * The Pod of each mounted volume, for {@code ringpull ls --mounts}. kubelet names it only once, so it is also stored in the Pod's folder.
 * A volume works without its record, so failures are only logged. Thread-safe.
 */
final class PodRecords {
    private static final Logger log = LoggerFactory.getLogger(PodRecords.class);

    /** Below a Pod's folder. Release 0.9.0 takes every file in {@link VolumeRecord#FOLDER} for a record of its own. */
    private static final String FOLDER = "plugins/ringpull-pods";

    private static final int WAITING_MAX = 4_096;

    private final Path pods;

    /** Both have the record's file as their key. */
    private final Map<Path, Long> firstCallNanos = Caches.map(WAITING_MAX);

    private final Map<Path, PodVolume> mounted = new ConcurrentHashMap<>();

    PodRecords(Path pods) {
        this.pods = pods;
    }

    /** Reads the records of the driver's earlier runs. */
    void load() throws IOException {
        for (Path pod : NamespaceLimits.entries(pods)) {
            for (Path file : NamespaceLimits.entries(pod.resolve(FOLDER))) {
                try {
                    PodVolume volume = PodVolume.parseFrom(Files.readAllBytes(file));
                    if (!volume.getPodUid().isEmpty()) { // a power cut may leave an empty file
                        mounted.put(file, volume);
                    }
                } catch (IOException e) {
                    log.warn("cannot read {}: {}", file, FileProblem.describe(e));
                }
            }
        }
    }

    private Path file(Path target) {
        return Volume.podFolder(pods, target).resolve(FOLDER).resolve(Volume.name(target));
    }

    /** kubelet asks for a volume that is not mounted. */
    void requested(Path target) {
        firstCallNanos.putIfAbsent(file(target), System.nanoTime());
    }

    /** kubelet is told that the volume is mounted. After a reboot, the first record stays. */
    void mounted(NodePublishVolumeRequest request, Path target) {
        Path file = file(target);
        PodVolume.Builder next = PodVolume.newBuilder()
                .setPodUid(pods.relativize(target).getName(0).toString())
                .setVolume(Volume.name(target).toString())
                .setNamespace(Volume.ofPod(request, "namespace"))
                .setPod(Volume.ofPod(request, "name"));
        Long sinceNanos = firstCallNanos.remove(file);
        if (sinceNanos != null) {
            next.setWaitedSeconds(
                    Duration.ofNanos(System.nanoTime() - sinceNanos).toMillis() / 1e3);
        }
        PodVolume volume = next.build();
        if (mounted.putIfAbsent(file, volume) == null) {
            try {
                Files.createDirectories(file.resolveSibling(""));
                WholeFile.writeUnsynced(file, file.resolveSibling("." + file.getFileName()), volume.toByteArray());
            } catch (IOException e) {
                log.warn("cannot write {}: {}", file, FileProblem.describe(e));
            }
        }
    }

    void unmounted(Path target) throws IOException {
        Path file = file(target);
        firstCallNanos.remove(file);
        mounted.remove(file);
        Files.deleteIfExists(file);
    }

    List<PodVolume> all() {
        mounted.values().removeIf(volume -> Files.notExists(pods.resolve(volume.getPodUid())));
        return List.copyOf(mounted.values());
    }
}
