package ringpull.volume.disk;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import ringpull.host.os.Descriptor;
import ringpull.host.os.FileStatus;

/** What a file system needs so that new files and their names survive a power cut. */
enum SyncRule {
    /** XFS, and ext4 with a journal. The sync of one new file commits all earlier changes, and flushes the disk's cache. */
    JOURNAL,
    /** ext4 without a journal. The sync of a folder writes its names, but not the inodes that they refer to. */
    NO_JOURNAL,
    /** The sync of a file covers only that file, and the sync of a folder covers its entries. */
    EACH_FILE,
    /** It may be any of the others, as below an overlay. */
    UNKNOWN;

    private static final int XFS_TYPE = 0x58465342;
    private static final int EXT_TYPE = 0xef53;
    private static final int OVERLAY_TYPE = 0x794c7630;
    private static final Path EXT4 = Path.of("/proc/fs/ext4");

    static SyncRule of(Descriptor folder) {
        try {
            return switch (folder.fileSystemType()) {
                case XFS_TYPE -> JOURNAL;
                case EXT_TYPE -> ofExt4(folder);
                case OVERLAY_TYPE -> UNKNOWN;
                default -> EACH_FILE;
            };
        } catch (IOException e) {
            return UNKNOWN;
        }
    }

    private static SyncRule ofExt4(Descriptor folder) {
        try {
            return ofExt4(EXT4.resolve(nameOf(FileStatus.device(folder))));
        } catch (IOException e) {
            return NO_JOURNAL; // a container hides the details, and this rule syncs the most
        }
    }

    private static String nameOf(String device) throws IOException {
        return String.valueOf(
                Files.readSymbolicLink(Path.of("/sys/dev/block", device)).getFileName());
    }

    /**
     * A fast commit covers only some files. The kernel does not show whether that feature is on, but it counts those commits, so this is
     * asked again after a sync.
     *
     * @param details the file system's folder in /proc
     */
    static SyncRule ofExt4(Path details) throws IOException {
        if (Files.readAllLines(details.resolve("options")).stream().noneMatch(option -> option.startsWith("data="))) {
            return NO_JOURNAL;
        }
        Path fastCommits = details.resolve("fc_info");
        return !Files.exists(fastCommits) || Files.readAllLines(fastCommits).contains("0 commits")
                ? JOURNAL
                : EACH_FILE;
    }

    /** Whether the sync that has just ended covers the files whose data the disk had received before it. */
    boolean coversOthers(Descriptor folder) {
        return this == NO_JOURNAL || (this == JOURNAL && of(folder) == JOURNAL);
    }

    /** Whether an unnamed file needs a sync after it has got its name, which has changed its count of links. */
    boolean needsSyncAfterLink() {
        return this == NO_JOURNAL || this == UNKNOWN;
    }
}
