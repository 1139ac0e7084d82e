package ringpull.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** A control group that limits the memory of its processes, page cache included, as that of a Pod does. */
record MemoryLimit(Path group) implements AutoCloseable {
    private static final Path GROUPS = Path.of("/sys/fs/cgroup");

    /** @throws IOException if this machine does not allow it */
    static MemoryLimit create(String name, long bytes) throws IOException {
        boolean isVersion1 = Files.exists(GROUPS.resolve("memory/memory.limit_in_bytes"));
        Path parent = isVersion1 ? own(GROUPS.resolve("memory"), "memory") : withMemoryController(own(GROUPS, ""));
        MemoryLimit limit = new MemoryLimit(Files.createDirectory(parent.resolve(name)));
        try {
            Files.writeString(
                    limit.group.resolve(isVersion1 ? "memory.limit_in_bytes" : "memory.max"), Long.toString(bytes));
        } catch (IOException e) {
            limit.close();
            throw e;
        }
        return limit;
    }

    /** This process's group in a hierarchy. */
    private static Path own(Path hierarchy, String controller) throws IOException {
        for (String line : Files.readAllLines(Path.of("/proc/self/cgroup"))) {
            String[] fields = line.split(":", 3);
            if (fields[1].equals(controller)) {
                return hierarchy.resolve(fields[2].substring(1));
            }
        }
        throw new IOException("this process is in no control group under " + hierarchy);
    }

    /** In version 2, a group that has processes cannot limit its children, so the nearest one above it must. */
    private static Path withMemoryController(Path own) throws IOException {
        for (Path group = own; group.startsWith(GROUPS); group = group.getParent()) {
            if (Files.readString(group.resolve("cgroup.subtree_control")).contains("memory")) {
                return group;
            }
        }
        throw new IOException("the memory controller is not enabled above " + own);
    }

    /** What to put before a command line to run it in this group. */
    List<String> enter() {
        return List.of(
                "sh",
                "-c",
                "echo $$ > \"$0\" && exec \"$@\"",
                group.resolve("cgroup.procs").toString());
    }

    /** Its processes must have ended. */
    @Override
    public void close() throws IOException {
        Files.delete(group);
    }
}
