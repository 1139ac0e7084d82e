package ringpull.volume.mount;

import java.io.IOException;
import java.nio.file.Path;

/** Where a source's files are in its mount. The daemon and the stored records do not know the layout. */
public interface MountLayout {
    /** The name of the default, which has the files at the top. */
    String FILES = "files";

    String HUB_CACHE = "hub-cache";

    /** One instance, because the CSI driver compares volumes. */
    MountLayout AT_TOP = (top, _) -> top;

    /**
     * @param source as the user wrote it
     * @throws IllegalArgumentException if there is no such layout for that source
     */
    static MountLayout of(String layout, String source) {
        return switch (layout) {
            case "", FILES -> AT_TOP;
            case HUB_CACHE -> HubCacheLayout.of(source);
            default -> throw new IllegalArgumentException("layout must be " + FILES + " or " + HUB_CACHE);
        };
    }

    /**
     * Creates what surrounds the files, and returns the folder for them.
     *
     * @param top an empty folder that only root can reach
     */
    Path create(Path top, String version) throws IOException;

    /** The folder that {@link #create} returns. */
    default Path content(Path top, String version) {
        return top;
    }

    /** A folder that has all of this source, also if it is mounted apart from the rest. */
    default Path home(Path top) {
        return top;
    }
}
