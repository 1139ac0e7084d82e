import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;

/** Finds the native programs and libraries below a folder, including those in jars. */
final class ElfFiles {
    private static final byte[] MAGIC = {0x7f, 'E', 'L', 'F'};

    /** @param entry the name in the jar {@code file}, or empty if {@code file} itself is the ELF file */
    record Elf(Path file, String entry, byte[] bytes) {
        String name(Path root) {
            return "/" + root.relativize(file) + (entry.isEmpty() ? "" : "!/" + entry);
        }
    }

    private ElfFiles() {}

    static List<Elf> below(Path root) throws IOException {
        List<Elf> found = new ArrayList<>();
        try (Stream<Path> files = Files.walk(root)) {
            for (Path file : files.sorted().toList()) {
                if (!Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
                    continue;
                }
                if (file.toString().endsWith(".jar")) {
                    addEntries(file, found);
                } else if (isElf(Files.newInputStream(file))) {
                    found.add(new Elf(file, "", Files.readAllBytes(file)));
                }
            }
        }
        return found;
    }

    private static void addEntries(Path file, List<Elf> found) throws IOException {
        try (ZipFile jar = new ZipFile(file.toFile())) {
            for (ZipEntry entry : jar.stream().toList()) {
                if (!entry.getName().endsWith(".class") && isElf(jar.getInputStream(entry))) {
                    found.add(new Elf(
                            file, entry.getName(), jar.getInputStream(entry).readAllBytes()));
                }
            }
        }
    }

    private static boolean isElf(InputStream in) throws IOException {
        try (in) {
            return Arrays.equals(in.readNBytes(MAGIC.length), MAGIC);
        }
    }
}
