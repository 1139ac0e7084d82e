package ringpull.core.files;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;

/** Writes files atomically: a concurrent reader sees either the old or the new content. */
public final class WholeFile {
    /** The temporary file is private until its final permissions are set. */
    private static final Set<PosixFilePermission> FIRST = PosixFilePermissions.fromString("rw-------");

    private WholeFile() {}

    /** Sets the owner and permissions of the temporary file, before it gets its final name. */
    @FunctionalInterface
    public interface Permissions {
        void apply(Path next) throws IOException;
    }

    /** Creates or replaces a file. */
    public static void write(Path file, String text, Permissions permissions) throws IOException {
        write(file, text, permissions, true);
    }

    /** @throws FileAlreadyExistsException if the file exists and {@code replace} is false */
    public static void write(Path file, String text, Permissions permissions, boolean replace) throws IOException {
        Path next = file.resolveSibling(
                "." + file.getFileName() + "." + ProcessHandle.current().pid());
        try {
            Files.deleteIfExists(next);
            try (FileChannel channel = FileChannel.open(
                    next,
                    Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE),
                    PosixFilePermissions.asFileAttribute(FIRST))) {
                ByteBuffer bytes = StandardCharsets.UTF_8.encode(text);
                while (bytes.hasRemaining()) {
                    channel.write(bytes);
                }
                channel.force(true);
            }
            permissions.apply(next);
            if (replace) {
                Files.move(next, file, StandardCopyOption.ATOMIC_MOVE);
            } else {
                // Creating a link fails atomically if the file exists, while a move would replace it.
                Files.createLink(file, next);
            }
        } finally {
            Files.deleteIfExists(next);
        }
    }
}
