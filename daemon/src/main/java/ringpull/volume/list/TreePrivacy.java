package ringpull.volume.list;

import java.util.Comparator;
import java.util.HashSet;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import ringpull.host.os.FileStatus;

/**
 * Finds the files and folders that fewer users can read than the rest of their tree. A list has no modes, so copies and mounts would open
 * them. Used by one thread.
 */
final class TreePrivacy {
    /** The way to the files at the top of a tree. */
    static final Gate OPEN = new Gate(Readers.ALL, "", 0);

    /** These programs write mode 0600 whatever the umask is: safetensors, and the hub's client in its cache. */
    private static final Pattern CLOSED_BY_ACCIDENT = Pattern.compile(
            ".*\\.safetensors|(?:.*/)?blobs/(?:\\w\\w/)?[0-9a-f]{40,64}|(?:.*/)?trees/[0-9a-f]{40}\\.json");

    private static final int READ = 04;
    private static final int ENTER = 01;

    private final Set<Gate> gates = new HashSet<>();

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
            gates.add(gate);
        }
    }

    /** Returns their names with their modes. The measure is the most open file. */
    SortedSet<String> find() {
        Readers most =
                gates.stream().map(Gate::readers).max(Comparator.naturalOrder()).orElse(Readers.OWNER);
        return gates.stream()
                .filter(gate -> gate.readers.compareTo(most) < 0)
                .map(gate -> gate.name + " (mode " + Integer.toOctalString(gate.mode) + ")")
                .collect(Collectors.toCollection(TreeSet::new));
    }
}
