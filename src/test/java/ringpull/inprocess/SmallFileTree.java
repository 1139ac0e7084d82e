package ringpull.inprocess;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;

/** A tree with just enough small files to be packed, in the shape of a Python environment. */
public final class SmallFileTree {
    static final int PACKAGES = 50;
    static final int FILES_PER_PACKAGE = 100;
    static final FileTime TIME = FileTime.from(1_700_000_000, TimeUnit.SECONDS);

    private SmallFileTree() {}

    /** Has exactly 5,000 small files, which is one too few. */
    public static Path unpacked(Path top) throws IOException {
        for (int number = 0; number < PACKAGES; number++) {
            writePackage(top, number, "first", FILES_PER_PACKAGE);
        }
        return top;
    }

    public static Path packed(Path top) throws IOException {
        unpacked(top);
        write(top, "lib/empty.py", "");
        write(top, "lib/with space/é.txt", "text");
        write(top, "lib/native.so", "large".repeat(100_000));
        Files.setAttribute(write(top, "bin/tool", "#!/bin/sh"), "unix:mode", 0755);
        Files.createDirectory(top.resolve("include"));
        Files.createSymbolicLink(top.resolve("lib64"), Path.of("lib"));
        Files.createSymbolicLink(top.resolve("bin/native"), Path.of("../lib64/native.so"));
        return top;
    }

    static void writePackage(Path top, int number, String version, int files) throws IOException {
        for (int file = 0; file < files; file++) {
            write(top, "lib/p" + number + "/m" + file + ".py", (version + number + " " + file + "\n").repeat(40));
        }
    }

    static Path write(Path top, String name, String text) throws IOException {
        Path file = top.resolve(name);
        Files.createDirectories(file.resolveSibling(""));
        return Files.setLastModifiedTime(Files.writeString(file, text), TIME);
    }

    /** All that a packed tree keeps, by path. */
    public static Map<String, String> describe(Path folder) throws IOException {
        Path top = folder.toRealPath();
        Map<String, String> entries = new TreeMap<>();
        try (Stream<Path> all = Files.walk(top)) {
            for (Path path : all.toList()) {
                String name = top.relativize(path).toString();
                if (!name.startsWith(".ringpull-")) {
                    entries.put(name, describeEntry(path));
                }
            }
        }
        return entries;
    }

    private static String describeEntry(Path path) throws IOException {
        if (Files.isSymbolicLink(path)) {
            return "link to " + Files.readSymbolicLink(path);
        }
        return Files.isDirectory(path)
                ? "folder"
                : Digest.of(Files.readAllBytes(path)) + " " + Files.isExecutable(path) + " "
                        + Files.getLastModifiedTime(path).to(TimeUnit.SECONDS);
    }
}
