package ringpull.host.setup;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** Whether containerd syncs a layer before it commits its snapshot. Its API does not report that, so its files are read. */
public final class ContainerdSync {
    private ContainerdSync() {}

    /**
     * Returns true also if the files cannot be understood.
     *
     * @param config containerd's configuration file; the default stands for that of this host's distribution
     */
    public static boolean isOn(Path config) {
        try {
            ContainerdConfig files = ContainerdPaths.of(Path.of("/"), Setup.HOSTS_DIRECTORY, config, Optional.empty())
                    .config()
                    .files();
            // The table of these keys differs between versions. Syncing for a key that containerd ignores only costs
            // time.
            return files.damage().isPresent()
                    || files.documents().stream()
                            .flatMap(document -> document.toml().entryPathSet().stream())
                            .anyMatch(entry -> isSyncKey(entry.getKey()) && Boolean.TRUE.equals(entry.getValue()));
        } catch (IOException e) {
            return true;
        }
    }

    private static boolean isSyncKey(List<String> key) {
        return key.getLast().equals("image_pull_with_sync_fs") || key.getLast().equals("sync_fs");
    }
}
