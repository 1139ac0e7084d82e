package ringpull.bench;

import com.google.common.collect.HashMultiset;
import com.google.common.collect.Multiset;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Computes the proportional set size (PSS) of one node's processes. The kernel's own figure would be too low, because it also divides
 * a page among the other JVMs of this machine.
 */
final class ProportionalMemory {
    /** The parts of an entry in {@code /proc/PID/pagemap}. */
    private static final long PM_PRESENT = 1L << 63;

    private static final long PM_PFRAME_MASK = (1L << 55) - 1;

    private static final int BUFFER = 64 << 10;

    private ProportionalMemory() {}

    /** Returns each process's MiB. A page is divided among those of these processes that map it. */
    static List<Double> mib(Run run, List<Long> pids) throws IOException, InterruptedException {
        long pageBytes = Long.parseLong(run.measured(List.of("getconf", "PAGESIZE")));
        List<List<Long>> framesByProcess = new ArrayList<>();
        Multiset<Long> users = HashMultiset.create();
        for (long pid : pids) {
            framesByProcess.add(frames(pid, pageBytes));
            users.addAll(framesByProcess.getLast());
        }
        return framesByProcess.stream()
                .map(frames -> frames.stream()
                        .mapToDouble(frame -> (double) pageBytes / users.count(frame) / (1 << 20))
                        .sum())
                .toList();
    }

    /** Returns the numbers of a process's resident page frames. */
    private static List<Long> frames(long pid, long pageBytes) throws IOException {
        List<Long> frames = new ArrayList<>();
        ByteBuffer entries = ByteBuffer.allocate(BUFFER).order(ByteOrder.nativeOrder());
        try (FileChannel pagemap = FileChannel.open(Path.of("/proc/" + pid + "/pagemap"))) {
            for (String mapping : Files.readAllLines(Path.of("/proc/" + pid + "/maps"))) {
                String[] range = mapping.split("[- ]", 3);
                long position = Long.divideUnsigned(Long.parseUnsignedLong(range[0], 16), pageBytes) * Long.BYTES;
                long end = Long.divideUnsigned(Long.parseUnsignedLong(range[1], 16), pageBytes) * Long.BYTES;
                // The file ends below the kernel's own mappings.
                while (position < end
                        && pagemap.read(entries.clear().limit((int) Math.min(BUFFER, end - position)), position) > 0) {
                    position += entries.position();
                    for (entries.flip(); entries.hasRemaining(); ) {
                        long entry = entries.getLong();
                        if ((entry & PM_PRESENT) != 0) {
                            frames.add(entry & PM_PFRAME_MASK);
                        }
                    }
                }
            }
        }
        if (frames.stream().allMatch(frame -> frame == 0)) {
            throw new IOException("the kernel hides the page frames of processes: run this as root on the host");
        }
        return frames;
    }
}
