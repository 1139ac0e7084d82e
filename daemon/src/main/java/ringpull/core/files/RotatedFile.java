package ringpull.core.files;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;

/**
 * A log file of limited size. A full file is renamed to {@code NAME.1}, the previous one to {@code NAME.2}, and so on. The file is
 * opened for each line, so other programs may move or delete it. Thread-safe.
 */
public final class RotatedFile {
    private final Path file;
    private final long bytesMax;
    private final int backups;

    /** @param backups the number of full files that are kept */
    public RotatedFile(Path file, long bytesMax, int backups) {
        this.file = file;
        this.bytesMax = bytesMax;
        this.backups = backups;
    }

    public Path path() {
        return file;
    }

    /** Appends a whole line or nothing, also if the thread is interrupted. */
    public synchronized void append(String line) throws IOException {
        byte[] bytes = (line + "\n").getBytes(StandardCharsets.UTF_8);
        if (Files.isRegularFile(file) && Files.size(file) + bytes.length > bytesMax) {
            rotate();
        }
        if (!Files.exists(file)) {
            Files.createFile(file, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-r-----")));
        }
        try (RandomAccessFile out = new RandomAccessFile(file.toFile(), "rw")) {
            long end = out.length();
            out.seek(end);
            try {
                out.write(bytes);
            } catch (IOException e) {
                out.setLength(end); // on a full disk, half a line would spoil the next one
                throw e;
            }
        }
    }

    private void rotate() throws IOException {
        for (int age = backups - 1; age >= 0; age--) {
            if (Files.exists(numbered(age))) {
                Files.move(numbered(age), numbered(age + 1), StandardCopyOption.REPLACE_EXISTING);
            }
        }
        Files.deleteIfExists(file);
    }

    private Path numbered(int age) {
        return age == 0 ? file : file.resolveSibling(file.getFileName() + "." + age);
    }
}
