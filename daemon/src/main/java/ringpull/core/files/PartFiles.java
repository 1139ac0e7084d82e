package ringpull.core.files;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.UUID;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;

/**
 * The incomplete files of {@code pull --to}. They exist on file systems without unnamed files, and a killed command may have left
 * some on any other. A running command holds a lock on its part file.
 */
public final class PartFiles {
    private static final Pattern NAME = Pattern.compile("\\.ringpull-[0-9a-f-]{36}\\.part");

    private PartFiles() {}

    public static String newName() {
        return ".ringpull-" + UUID.randomUUID() + ".part";
    }

    public static boolean isPart(Path file) {
        return NAME.matcher(String.valueOf(file.getFileName())).matches();
    }

    /**
     * Removes a folder's part files that no running command is writing. Skips files that this user may not remove.
     *
     * @param hasOtherWriters whether other commands write there. Their locks on files may not reach this node
     */
    public static void removeAbandoned(Path folder, BooleanSupplier hasOtherWriters) {
        try (DirectoryStream<Path> parts = Files.newDirectoryStream(folder, PartFiles::isPart)) {
            for (Path part : parts) {
                if (Files.isRegularFile(part, LinkOption.NOFOLLOW_LINKS) && !hasOtherWriters.getAsBoolean()) {
                    removeIfUnlocked(part);
                }
            }
        } catch (IOException | DirectoryIteratorException e) {
            // A folder that cannot be listed may still be writable.
        }
    }

    private static void removeIfUnlocked(Path part) {
        try (FileChannel channel = FileChannel.open(part, StandardOpenOption.READ, LinkOption.NOFOLLOW_LINKS)) {
            if (!isLocked(channel)) {
                Files.deleteIfExists(part);
            }
        } catch (IOException e) {
            // It belongs to another user. It is never shared.
        }
    }

    private static boolean isLocked(FileChannel channel) {
        try {
            return channel.tryLock(0, Long.MAX_VALUE, true) == null;
        } catch (OverlappingFileLockException e) {
            return true;
        } catch (IOException e) {
            return false; // The file system has no locks.
        }
    }
}
