package ringpull.volume.mount;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Finds Ringpull's mounts in the kernel's tables. A bind mount has its folder's name in its root, and an overlay as its source. */
public final class MountTable {
    static final String PREFIX = "ringpull-";
    private static final Pattern FOLDER = Pattern.compile("(?:/mounts/| - overlay )(" + PREFIX + "[0-9a-f]{32})[/ ]");
    private static final Pattern ESCAPE = Pattern.compile("\\\\([0-3][0-7]{2})");
    private static final int POINT_FIELD = 4;

    private MountTable() {}

    private record Mount(String point, String folder) {}

    /** Whether one of Ringpull's folders is mounted at this path, which must have no symbolic links. */
    public static boolean has(Path point) throws IOException {
        return read(Path.of("/proc/self")).stream().anyMatch(mount -> mount.point.equals(point.toString()));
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
        String table = new String(Files.readAllBytes(process.resolve("mountinfo")), StandardCharsets.UTF_8);
        for (String line : table.split("\n", -1)) {
            Matcher folder = FOLDER.matcher(line);
            if (line.contains(PREFIX) && folder.find()) {
                String point = ESCAPE.matcher(line.split(" ", -1)[POINT_FIELD])
                        .replaceAll(octal ->
                                Matcher.quoteReplacement(Character.toString(Integer.parseInt(octal.group(1), 8))));
                // While a folder is being mounted, it is also bound to itself.
                if (!point.contains(folder.group(1))) {
                    mounts.add(new Mount(point, folder.group(1)));
                }
            }
        }
        return mounts;
    }
}
