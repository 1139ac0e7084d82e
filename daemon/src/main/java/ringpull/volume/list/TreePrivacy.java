package ringpull.volume.list;

import java.util.HashMap;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.host.os.FileStatus;

/**
 * Finds the files and folders that fewer users can read than the rest of their tree. A list has no modes, so copies and mounts would open
 * them. Used by one thread.
 */
final class TreePrivacy {
    /** The way to the files at the top of a tree. */
    static final Gate OPEN = new Gate(Readers.ALL, "", 0);

    /** These programs write mode 0600 whatever the umask is: safetensors, and the hub's client in its cache. */
    private static final Pattern CLOSED_BY_ACCIDENT =
            Pattern.compile(".*\\.safetensors|(?:.*/)?blobs/(?:\\w\\w/)?[0-9a-f]{40,64}");

    private static final int READ = 04;
    private static final int ENTER = 01;

    /** The number of files behind each gate. */
    private final Map<Gate, Integer> files = new HashMap<>();

    enum Readers {
        OWNER,
        GROUP,
        ALL;

        static Readers of(int mode, int needed) {
            return (mode & needed) == needed ? ALL : ((mode >> 3) & needed) == needed ? GROUP : OWNER;
        }
    }

    /** The entry with the fewest readers on the way to a file. A folder's name ends with a slash. */
    record Gate(Readers readers, String name, int mode) {
        Gate then(String next, FileStatus status) {
            Readers own = Readers.of(status.mode(), status.isFolder() ? READ | ENTER : READ);
            return own.compareTo(readers) < 0
                    ? new Gate(own, status.isFolder() ? next + "/" : next, status.mode() & 0777)
                    : this;
        }
    }

    /** Counts a file. An empty one, such as a lock, has nothing to hide. */
    void add(String name, FileStatus status, Gate above, boolean isHubBlob) {
        Gate gate = above.then(name, status);
        if (!gate.equals(above)
                && (isHubBlob || CLOSED_BY_ACCIDENT.matcher(name).matches())) {
            if (above.equals(OPEN)) {
                return;
            }
            gate = above;
        }
        if (status.sizeBytes() > 0) {
            files.merge(gate, 1, Integer::sum);
        }
    }

    /**
     * Returns their names with their modes. The measure is the most open file. But a tree that was made under a strict umask is closed at its
     * top and in most of its files, and the few open ones then set no measure.
     */
    SortedSet<String> find(FileStatus top) {
        Readers ofTop = Readers.of(top.mode(), ENTER);
        long all = atLeast(Readers.OWNER);
        Readers measure = Stream.of(Readers.ALL, Readers.GROUP)
                .filter(readers ->
                        atLeast(readers) > 0 && (ofTop.compareTo(readers) >= 0 || 2 * atLeast(readers) >= all))
                .findFirst()
                .orElse(Readers.OWNER);
        return files.keySet().stream()
                .filter(gate -> gate.readers.compareTo(measure) < 0)
                .map(gate -> gate.name + " (mode " + Integer.toOctalString(gate.mode) + ")")
                .collect(Collectors.toCollection(TreeSet::new));
    }

    private long atLeast(Readers readers) {
        return files.entrySet().stream()
                .filter(entry -> entry.getKey().readers.compareTo(readers) >= 0)
                .mapToLong(Map.Entry::getValue)
                .sum();
    }
}
