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

/** Writes files whole or not at all: who reads one meanwhile sees the old one or the new one. */
public final class WholeFile {
    /** Until its rights are given nobody else reads it. */
    private static final Set<PosixFilePermission> FIRST = PosixFilePermissions.fromString("rw-------");

    private WholeFile() {}

    /** Says who may read the new file, before it gets its name. */
    @FunctionalInterface
    public interface Rights {
        void give(Path next) throws IOException;
    }

    /** Writes a file, or writes it anew. */
    public static void write(Path file, String text, Rights rights) throws IOException {
        write(file, text, rights, true);
    }

    /** @throws FileAlreadyExistsException if it is there and {@code replace} is false */
    public static void write(Path file, String text, Rights rights, boolean replace) throws IOException {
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
            rights.give(next);
            if (replace) {
                Files.move(next, file, StandardCopyOption.ATOMIC_MOVE);
            } else {
                // A link fails where a file is, in one step; a move would replace it.
                Files.createLink(file, next);
            }
        } finally {
            Files.deleteIfExists(next);
        }
    }
}
