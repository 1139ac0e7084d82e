package ringpull.volume.mount;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.core.files.MountInfo;

/**
 * Finds Ringpull's mounts in the kernel's tables. A bind mount has its folder's name in its root, an overlay as its source, and another
 * program's overlay in its options.
 */
public final class MountTable {
    static final String PREFIX = "ringpull-";
    private static final Pattern FOLDER = Pattern.compile("(?:/mounts/|^)(" + PREFIX + "[0-9a-f]{32})(?:/|$)");

    private MountTable() {}

    private record Mount(String point, String folder) {}

    /** Whether one of Ringpull's folders is mounted at this path, which must have no symbolic links. */
    public static boolean has(Path point) throws IOException {
        return folderAt(point).isPresent();
    }

    /** The name of the folder that is mounted at this path. */
    static Optional<String> folderAt(Path point) throws IOException {
        return read(Path.of("/proc/self")).stream()
                .filter(mount -> mount.point.equals(point.toString()))
                .map(Mount::folder)
                .findFirst();
    }

    /** Where Ringpull's folders are mounted for this process. */
    public static Set<Path> points() throws IOException {
        return read(Path.of("/proc/self")).stream()
                .map(mount -> Path.of(mount.point))
                .collect(Collectors.toSet());
    }

    /** The folders that are mounted for any process that this one can see, such as a container, each with one such process. */
    static Map<String, String> users() throws IOException {
        Map<String, String> users = new HashMap<>();
        String self = Long.toString(ProcessHandle.current().pid());
        read(Path.of("/proc/self")).forEach(mount -> users.put(mount.folder, self));
        Set<Path> namespaces = new HashSet<>(Set.of(Files.readSymbolicLink(Path.of("/proc/self/ns/mnt"))));
        try (DirectoryStream<Path> processes = Files.newDirectoryStream(Path.of("/proc"), "[0-9]*")) {
            for (Path process : processes) {
                try {
                    Path namespace = Files.readSymbolicLink(process.resolve("ns/mnt"));
                    if (!namespaces.contains(namespace)) {
                        read(process)
                                .forEach(mount -> users.putIfAbsent(
                                        mount.folder, process.getFileName().toString()));
                        namespaces.add(namespace);
                    }
                } catch (IOException e) {
                    // The process has ended.
                }
            }
        }
        return users;
    }

    private static List<Mount> read(Path process) throws IOException {
        List<Mount> mounts = new ArrayList<>();
        for (MountInfo mount : MountInfo.read(process.resolve("mountinfo"))) {
            Stream.of(mount.root(), mount.type().equals("overlay") ? mount.source() : "", mount.options())
                    .flatMap(field -> FOLDER.matcher(field).results())
                    .map(found -> found.group(1))
                    .findFirst()
                    // While a folder is being mounted, it is also bound to itself.
                    .filter(folder -> !mount.point().contains(folder))
                    .ifPresent(folder -> mounts.add(new Mount(mount.point(), folder)));
        }
        return mounts;
    }
}
