package ringpull.jobs.local;

import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import ringpull.core.files.FileProblem;
import ringpull.core.files.PartFiles;

/** Scans folders for regular files. Each file gets a stamp that changes when the file is written. Links are not followed. */
final class FolderScan {
    private static final int FILES_MAX = 100_000;

    private final Path without;
    private final Map<Path, String> stamps = new HashMap<>();
    private String problem = "";

    /** @param without a folder that is left out */
    FolderScan(Path without) {
        this.without = without;
    }

    void at(Path folder) {
        try {
            // The configured path itself may be a link.
            Files.walkFileTree(Files.isSymbolicLink(folder) ? folder.toRealPath() : folder, new SimpleFileVisitor<>() {
                @Override
                public FileVisitResult preVisitDirectory(Path inner, BasicFileAttributes attributes) {
                    return inner.equals(without) ? FileVisitResult.SKIP_SUBTREE : FileVisitResult.CONTINUE;
                }

                @Override
                public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                    if (attributes.isRegularFile() && attributes.size() > 0 && !PartFiles.isPart(file)) {
                        add(file);
                    }
                    if (stamps.size() < FILES_MAX) {
                        return FileVisitResult.CONTINUE;
                    }
                    note(folder + " has more files than the limit of " + FILES_MAX
                            + ": configure some of its subfolders instead");
                    return FileVisitResult.TERMINATE;
                }

                @Override
                public FileVisitResult visitFileFailed(Path file, IOException why) {
                    note(sentence(file, why));
                    return FileVisitResult.CONTINUE;
                }

                @Override
                public FileVisitResult postVisitDirectory(Path inner, @Nullable IOException why) {
                    if (why != null) {
                        note(sentence(inner, why));
                    }
                    return FileVisitResult.CONTINUE;
                }
            });
        } catch (IOException e) {
            note(sentence(folder, e));
        }
    }

    private void add(Path file) {
        if (file.toString().indexOf('\uFFFD') >= 0 && !Files.exists(Path.of(file.toString()))) {
            note(file + " is not shared, because its name is not valid UTF-8: rename it");
            return;
        }
        try {
            Map<String, Object> now = Files.readAttributes(file, "unix:ino,size,ctime", LinkOption.NOFOLLOW_LINKS);
            long changed = now.get("ctime") instanceof FileTime time ? time.to(TimeUnit.NANOSECONDS) : 0;
            stamps.put(file, now.get("ino") + "-" + now.get("size") + "-" + changed);
        } catch (NoSuchFileException e) {
            // It was removed just now.
        } catch (IOException e) {
            note(sentence(file, e));
        }
    }

    private void note(String why) {
        problem = problem.isEmpty() ? "[[library]]: " + why : problem;
    }

    static String sentence(Path file, IOException why) {
        return String.valueOf(FileProblem.reading(file, why).getMessage());
    }

    Map<Path, String> stamps() {
        return stamps;
    }

    /** The first problem of the scan; empty if there was none. */
    String problem() {
        return problem;
    }
}
