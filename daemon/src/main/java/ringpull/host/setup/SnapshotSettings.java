package ringpull.host.setup;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The settings for containerd's snapshots that its API does not report, or only while CRI is on, so they are read from its files.
 * Their tables differ between versions, and are not checked: a key that containerd ignores only makes the unpacker more careful.
 *
 * @param syncs whether a layer is synced before its commit; true also if the files cannot be understood
 * @param otherSnapshotter the key with which a runtime uses another snapshotter than overlayfs
 */
public record SnapshotSettings(boolean syncs, Optional<String> otherSnapshotter) {
    /** @param config containerd's configuration file; the default stands for that of this host's distribution */
    public static SnapshotSettings read(Path config) {
        try {
            ContainerdConfig files = ContainerdPaths.of(Path.of("/"), Setup.HOSTS_DIRECTORY, config, Optional.empty())
                    .config()
                    .files();
            List<Map.Entry<List<String>, Object>> entries = files.documents().stream()
                    .flatMap(document -> document.toml().entryPathSet().stream())
                    .toList();
            return new SnapshotSettings(
                    files.damage().isPresent() || entries.stream().anyMatch(SnapshotSettings::syncs),
                    entries.stream()
                            .filter(SnapshotSettings::isOtherSnapshotter)
                            .map(entry -> String.join(".", entry.getKey()))
                            .findFirst());
        } catch (IOException e) {
            return new SnapshotSettings(true, Optional.empty());
        }
    }

    private static boolean syncs(Map.Entry<List<String>, Object> entry) {
        return List.of("image_pull_with_sync_fs", "sync_fs")
                        .contains(entry.getKey().getLast())
                && entry.getValue().equals(true);
    }

    private static boolean isOtherSnapshotter(Map.Entry<List<String>, Object> entry) {
        List<String> key = entry.getKey();
        return key.getLast().equals("snapshotter")
                && (key.contains("runtimes") || key.contains("runtime_platforms"))
                && !List.<Object>of("", "overlayfs").contains(entry.getValue());
    }
}
