package ringpull.host.extract;

import java.io.BufferedOutputStream;
import java.io.DataOutputStream;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Digest;
import ringpull.core.layer.Declined;
import ringpull.core.layer.LayerReader;
import ringpull.core.layer.LayerStream;
import ringpull.core.limits.Pools;
import ringpull.host.os.Descriptor;
import ringpull.host.os.NativeLibraries;
import ringpull.host.os.UnixSocket;

/**
 * The confined process. It receives jobs on a socket, and ends when that is closed. A job is the message {@code NUMBER DIFFID BOTTOM}
 * with the blob, after the message {@code points} with the points if there are any. {@code NUMBER} without a file cancels
 * it. The replies go to the standard output.
 *
 * <p>Each job writes below a folder that has its number as a name. So no layer can place a file where the JVM or the C library would
 * look for one.
 */
final class ExtractorProcess {
    // Replies, which are followed by a job's number and a text.
    static final String READY = "ready";
    static final String PROGRESS = "progress";
    static final String DONE = "done";

    static final String POINTS = "points";
    static final String SOCKET = "socket";

    private static final int LAYERS_AT_ONCE = 16;
    private static final int TEXT_CHARACTERS_MAX = 1000;

    private final DataOutputStream replies =
            new DataOutputStream(new BufferedOutputStream(new FileOutputStream(FileDescriptor.out)));
    private final LayerReader reader = new LayerReader(Pools.workers());
    private final Set<Integer> cancelled = ConcurrentHashMap.newKeySet();
    private final long freeBytesMin;

    private ExtractorProcess(long freeBytesMin) throws IOException {
        this.freeBytesMin = freeBytesMin;
    }

    public static void main(String[] arguments) {
        try {
            Path staging = Path.of("..").toRealPath();
            NativeLibraries.unpackTo(staging);
            // The staging folder's own path may be too long for a socket.
            UnixSocket jobs = UnixSocket.connect(Path.of("/proc/self/cwd/..", SOCKET), Duration.ZERO);
            Descriptor.openFolder(staging).close(); // binds its functions of libc
            ExtractorProcess process = new ExtractorProcess(Long.parseLong(arguments[0]));
            Sandbox.enter();
            process.serve(jobs);
        } catch (IOException | RuntimeException | Error e) {
            System.err.println(Declined.of(Declined.Kind.FAILED, e).getMessage());
        }
        Runtime.getRuntime().halt(1);
    }

    private void serve(UnixSocket jobs) throws IOException {
        ExecutorService layers = Pools.platform("layer", LAYERS_AT_ONCE);
        reply(READY, 0, "");
        while (true) {
            UnixSocket.Message first = jobs.receive();
            if (first.file().isEmpty()) {
                cancelled.add(Integer.parseInt(first.text()));
                continue;
            }
            Optional<Descriptor> points = first.text().equals(POINTS) ? first.file() : Optional.empty();
            UnixSocket.Message job = points.isPresent() ? jobs.receive() : first;
            layers.execute(() -> run(job, points.orElse(null)));
        }
    }

    private void run(UnixSocket.Message job, @Nullable Descriptor points) {
        String[] words = job.text().split(" ", -1);
        int number = Integer.parseInt(words[0]);
        try (job;
                points) {
            long tarBytes = extract(
                    number, job.file().orElseThrow(), Digest.parse(words[1]), Boolean.parseBoolean(words[2]), points);
            reply(DONE, number, Long.toString(tarBytes));
        } catch (IOException | RuntimeException | Error e) {
            Declined declined = Declined.of(Declined.Kind.FAILED, e);
            reply(declined.kind().name(), number, String.valueOf(declined.getMessage()));
        }
    }

    private long extract(int number, Descriptor blob, Digest diffId, boolean isBottom, @Nullable Descriptor points)
            throws IOException {
        String folder = number + "/";
        Kernel.check(Kernel.LIBC.mkdirat(Kernel.CURRENT_FOLDER, Kernel.c(folder), 0700), "create", folder);
        try (Bounds bounds =
                        new Bounds(freeBytesMin, () -> reply(PROGRESS, number, ""), () -> cancelled.contains(number));
                NewFile recorded = new NewFile(folder + ExtractedLayer.POINTS, 0644);
                Completion.Notes notes = new Completion.Notes(folder + ExtractedLayer.NOTES);
                Tree tree = new Tree(folder + ExtractedLayer.FILES, isBottom, bounds);
                LayerStream stream = points == null
                        ? reader.record(blob::read, diffId, recorded::write)
                        : reader.restart(blob::read, diffId, points::read)) {
            tree.extract(stream, notes);
            return stream.position();
        }
    }

    private synchronized void reply(String kind, int number, String text) {
        try {
            replies.writeUTF(kind);
            replies.writeInt(number);
            replies.writeUTF(text.substring(0, Math.min(text.length(), TEXT_CHARACTERS_MAX)));
            replies.flush();
        } catch (IOException e) {
            Runtime.getRuntime().halt(1);
        }
    }
}
