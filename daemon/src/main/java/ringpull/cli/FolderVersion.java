package ringpull.cli;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.UserDefinedFileAttributeView;
import java.util.Optional;

/** The version of a {@code ring://} name that a folder has. It is an extended attribute, so the folder has only the published files. */
final class FolderVersion {
    private static final int BYTES_MAX = 128;

    private FolderVersion() {}

    /** Empty if the folder has none, or its file system has no extended attributes. */
    static Optional<String> read(Path folder, String name) {
        ByteBuffer value = ByteBuffer.allocate(BYTES_MAX);
        try {
            attributes(folder).read(name, value);
            return Optional.of(StandardCharsets.UTF_8.decode(value.flip()).toString());
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    static void write(Path folder, String name, String root) {
        try {
            attributes(folder).write(name, StandardCharsets.UTF_8.encode(root));
        } catch (IOException e) {
            // pull --wait then compares with the version that the node has.
        }
    }

    private static UserDefinedFileAttributeView attributes(Path folder) {
        return Files.getFileAttributeView(folder, UserDefinedFileAttributeView.class);
    }
}
