package ringpull.host.os;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.files.MountInfo;

/**
 * Reads how much memory the host and this process's cgroups, of version 1 or 2, have left. It counts as kubelet does before it evicts
 * Pods: free memory and inactive file pages are available, and pages that were read twice are not. Thread-safe.
 */
public final class MemoryUse {
    /** A tenth of each limit is reserved. That covers the usual thresholds for eviction, and kubelet's own reservations. */
    private static final int RESERVED_ONE_IN = 10;

    /** A line of {@code /proc/self/cgroup}: the controllers, which version 2 leaves empty, and the path. */
    private static final Pattern MEMBERSHIP = Pattern.compile("(?m)^\\d+:(|(?:[^:]*,)?memory(?:,[^:]*)?):(/.*)$");

    private final Path meminfo;

    /** The folders of the process's cgroup and of its visible ancestors. */
    private final List<Path> cgroups = new ArrayList<>();

    /**
     * The memory that is left under the tightest limit.
     *
     * @param availableBytes beyond the reserve; negative if the reserve is in use
     * @param spareBytes the same, without the pages that running programs may have mapped
     */
    public record Left(long availableBytes, long spareBytes) {
        public static final Left NONE = new Left(0, 0);

        private static Left of(long limitBytes, long freeBytes, long inactiveBytes, long mappedBytes) {
            long availableBytes = freeBytes - limitBytes / RESERVED_ONE_IN + inactiveBytes;
            return new Left(availableBytes, availableBytes - Math.min(inactiveBytes, mappedBytes));
        }

        private Left min(Left other) {
            return new Left(Math.min(availableBytes, other.availableBytes), Math.min(spareBytes, other.spareBytes));
        }

        public boolean isShort() {
            return availableBytes < 0;
        }
    }

    /** @param proc normally {@code /proc} */
    public MemoryUse(Path proc) {
        meminfo = proc.resolve("meminfo");
        List<MountInfo> mounts = MountInfo.parse(read(proc.resolve("self/mountinfo")));
        MEMBERSHIP
                .matcher(read(proc.resolve("self/cgroup")))
                .results()
                .forEach(line -> mounts.stream()
                        .filter(mount -> line.group(1).isEmpty() ? mount.type().equals("cgroup2") : isMemoryV1(mount))
                        .forEach(mount -> addCgroups(mount, Path.of(line.group(2)))));
    }

    private static boolean isMemoryV1(MountInfo mount) {
        return mount.type().equals("cgroup")
                && List.of(mount.options().split(",", -1)).contains("memory");
    }

    /** A container often has only its own cgroup mounted, so the mount's root is removed from the path. */
    private void addCgroups(MountInfo mount, Path own) {
        Path root = Path.of(mount.root());
        for (Path cgroup = own; cgroup != null && cgroup.startsWith(root); cgroup = cgroup.getParent()) {
            cgroups.add(Path.of(mount.point()).resolve(root.relativize(cgroup)));
        }
    }

    /** Returns {@link Left#NONE} if the host's figures cannot be read. */
    public Left left() {
        String host = read(meminfo);
        long totalBytes = kib(host, "MemTotal");
        Left left = Left.of(totalBytes, kib(host, "MemFree"), kib(host, "Inactive(file)"), kib(host, "Mapped"));
        for (Path cgroup : cgroups) {
            long limitBytes = limit(cgroup);
            if (limitBytes < totalBytes) {
                left = left.min(left(cgroup, limitBytes));
            }
        }
        return left;
    }

    private static long limit(Path cgroup) {
        return Math.min(
                Math.min(number(cgroup, "memory.max"), number(cgroup, "memory.high")),
                number(cgroup, "memory.limit_in_bytes"));
    }

    /** The names of version 1 come first, because it has {@code inactive_file} too, without the cgroups below. */
    private static Left left(Path cgroup, long limitBytes) {
        String stat = read(cgroup.resolve("memory.stat"));
        long usedBytes = Math.min(number(cgroup, "memory.usage_in_bytes"), number(cgroup, "memory.current"));
        return Left.of(
                limitBytes,
                limitBytes - Math.min(usedBytes, limitBytes),
                field(stat, "total_inactive_file")
                        .orElse(field(stat, "inactive_file").orElse(0)),
                field(stat, "total_mapped_file")
                        .orElse(field(stat, "file_mapped").orElse(0)));
    }

    /** Returns the largest value for a file that is missing, or that says "max". */
    private static long number(Path cgroup, String file) {
        String text = read(cgroup.resolve(file)).strip();
        return text.matches("\\d{1,18}") ? Long.parseLong(text) : Long.MAX_VALUE;
    }

    private static long kib(String meminfo, String name) {
        return field(meminfo, name + ":").orElse(0) << 10;
    }

    private static OptionalLong field(String lines, String name) {
        Matcher line =
                Pattern.compile("(?m)^" + Pattern.quote(name) + " +(\\d{1,18})").matcher(lines);
        return line.find() ? OptionalLong.of(Long.parseLong(line.group(1))) : OptionalLong.empty();
    }

    private static String read(Path file) {
        try {
            return Files.readString(file, StandardCharsets.ISO_8859_1);
        } catch (IOException e) {
            return "";
        }
    }
}
