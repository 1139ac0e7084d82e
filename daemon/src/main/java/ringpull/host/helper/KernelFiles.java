package ringpull.host.helper;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;

/** Reads and writes sysfs and configfs entries, which can disappear at any time. */
final class KernelFiles {
    private KernelFiles() {}

    /** Reads an attribute. Returns an empty string if it is missing or cannot be read. */
    static String read(Path attribute) {
        try {
            return Files.readString(attribute, StandardCharsets.UTF_8).strip();
        } catch (IOException e) {
            return "";
        }
    }

    /** Writes an attribute in one write, as the kernel requires. Errors omit the value, because it may be a key. */
    static void write(Path attribute, String value) throws IOException {
        try {
            Files.writeString(attribute, value, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        } catch (IOException e) {
            throw new IOException("cannot write " + attribute + ": " + reason(e), e);
        }
    }

    static void link(Path link, Path target) throws IOException {
        Files.createDirectories(link.resolveSibling("."));
        try {
            Files.createSymbolicLink(link, target);
        } catch (IOException e) {
            throw new IOException("cannot link " + link + ": " + reason(e), e);
        }
    }

    /** Lists the entries of a directory that match the glob. Returns an empty list if there is no such directory. */
    static List<Path> in(Path directory, String glob) throws IOException {
        if (!Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS)) {
            return List.of();
        }
        try (DirectoryStream<Path> found = Files.newDirectoryStream(directory, glob)) {
            List<Path> all = new ArrayList<>();
            found.forEach(all::add);
            return all;
        } catch (DirectoryIteratorException e) {
            throw e.getCause();
        }
    }

    private static String reason(IOException e) {
        String message = String.valueOf(e.getMessage());
        return message.substring(message.lastIndexOf(": ") + 1).strip();
    }
}
