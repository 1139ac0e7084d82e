package ringpull.host.setup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * Finds the site's files that podman and CRI-O read, for root and for other users. Ringpull's drop-in files apply to all of them.
 *
 * @param etc {@code /etc/containers}
 */
record ContainersFiles(Path etc) {
    /** Returns the administrator's file, or else the vendor's. Neither need exist. */
    List<Path> main(String name) {
        Path own = etc.resolve(name);
        return Files.exists(own, LinkOption.NOFOLLOW_LINKS) ? List.of(own) : List.of(own, vendor().resolve(name));
    }

    private Path vendor() {
        return etc.resolve("../../usr/share/containers").normalize();
    }

    /** Returns the directories that are read together with a directory of drop-in files, which is the first. They need not exist. */
    List<Path> folders(Path folder, String ending) throws IOException {
        List<Path> folders = new ArrayList<>(List.of(folder, vendor().resolve("registries" + ending)));
        for (Path parent : List.of(etc, vendor())) {
            Path rootless = parent.resolve("registries.rootless" + ending);
            folders.add(parent.resolve("registries.rootful" + ending));
            folders.add(rootless);
            HostsDirectory.names(rootless).stream()
                    .filter(name -> name.matches("\\d+"))
                    .forEach(user -> folders.add(rootless.resolve(user)));
        }
        return folders;
    }

    /** Returns the other drop-in files in the order of their names. A file beside Ringpull's hides the vendor's of the same name. */
    List<Path> dropIns(Path own, String ending, String suffix) throws IOException {
        List<Path> files = new ArrayList<>();
        for (Path folder : folders(own.resolveSibling(""), ending)) {
            files.addAll(in(folder, suffix));
        }
        files.removeIf(file -> file.equals(own)
                || (file.startsWith(vendor()) && Files.exists(own.resolveSibling(file.getFileName()))));
        files.sort(Comparator.comparing(Path::getFileName));
        return files;
    }

    static List<Path> in(Path folder, String suffix) throws IOException {
        return HostsDirectory.names(folder).stream()
                .filter(name -> name.endsWith(suffix))
                .map(folder::resolve)
                .filter(file -> Files.isRegularFile(file) || isDangling(file))
                .toList();
    }

    static boolean isDangling(Path file) {
        return Files.isSymbolicLink(file) && !Files.exists(file);
    }
}
