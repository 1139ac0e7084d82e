package ringpull.volume.folder;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.host.os.Descriptor;
import ringpull.host.os.Mounts;

/** Names the hidden directories that {@code pull --to} keeps in a folder. They are never part of a version. */
public final class Bookkeeping {
    private static final int KEY_DIGITS = 16;
    private static final Pattern NAME = Pattern.compile("\\.ringpull-[0-9a-f]{16}\\.(lock|state)");

    private Bookkeeping() {}

    static String lock(String key) {
        return ".ringpull-" + hash(key) + ".lock";
    }

    static String state(String name) {
        return ".ringpull-" + hash(name) + ".state";
    }

    public static boolean isName(String fileName) {
        return NAME.matcher(fileName).matches();
    }

    /** Whether a path is one of these directories, or leads through one. */
    static boolean contains(String path) {
        return path.contains(".ringpull-") && Stream.of(path.split("/", -1)).anyMatch(Bookkeeping::isName);
    }

    static boolean isLock(String fileName) {
        return isName(fileName) && fileName.endsWith(".lock");
    }

    /** Release 0.5.0 kept each user's {@link CopyRecord} in the folder, as empty directories. */
    static void removeOldCopyRecord(Path folder) {
        Path record = folder.resolve(state("copies of " + Mounts.user()));
        try (Descriptor open = Descriptor.openFolderItself(record)) {
            for (String name : TargetFolder.names(open.path())) {
                Path entry = open.path().resolve(name);
                if (name.startsWith("copy-") && Files.isDirectory(entry, LinkOption.NOFOLLOW_LINKS)) {
                    Files.deleteIfExists(entry);
                }
            }
            Files.delete(record);
        } catch (IOException e) {
            // There is none, or this user can no longer change the folder.
        }
    }

    /** Gives a new, empty directory the owner and mode of the one above it, as far as allowed, so that the same users can change it. */
    static void share(Path created) {
        try (Descriptor open = Descriptor.openFolderItself(created)) {
            Map<String, Object> above = Files.readAttributes(created.resolveSibling("."), "unix:mode,gid,uid");
            if (TargetFolder.names(open.path()).isEmpty()) {
                for (String attribute : List.of("mode", "gid", "uid")) {
                    Files.setAttribute(open.path(), "unix:" + attribute, above.get(attribute));
                }
            }
        } catch (IOException e) {
            // Only root may change the owner, and some file systems have fixed modes.
        }
    }

    static String hash(String text) {
        return Digest.of(text.getBytes(StandardCharsets.UTF_8)).hex().substring(0, KEY_DIGITS);
    }
}
