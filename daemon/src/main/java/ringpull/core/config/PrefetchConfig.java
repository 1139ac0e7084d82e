package ringpull.core.config;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import ringpull.core.files.PathFilter;

/**
 * The images and models that this node downloads in advance.
 *
 * @param models names of the form {@code hf://org/model}
 * @param platforms image platforms as os/architecture; empty means the host's
 * @param nodes how many members prefetch each name; 0 means all
 * @param every interval for resolving the names again
 * @param hours daily window for downloads; empty means any time
 * @param rate average limit in bytes per second; 0 means no limit
 * @param labels the features directory of Kubernetes' Node Feature Discovery
 * @param files selects the files of each model
 * @param tokenFile holds a token of the hub
 * @param unpack whether images are also unpacked into containerd
 */
public record PrefetchConfig(
        List<String> images,
        List<String> models,
        List<String> platforms,
        int nodes,
        Duration every,
        Optional<Hours> hours,
        long rate,
        Optional<Path> labels,
        PathFilter files,
        Optional<Path> tokenFile,
        boolean unpack) {
    public PrefetchConfig {
        images = List.copyOf(images);
        models = List.copyOf(models);
        platforms = List.copyOf(platforms);
    }
}
