package ringpull.host.extract;

import static ringpull.host.os.Libc.AT_FDCWD;
import static ringpull.host.os.Libc.LIBC;

import java.io.BufferedOutputStream;
import java.io.DataOutputStream;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import ringpull.core.blob.Digest;
import ringpull.core.layer.Declined;
import ringpull.core.layer.LayerReader;
import ringpull.core.layer.LayerStream;
import ringpull.core.limits.Pools;
import ringpull.host.os.Descriptor;
import ringpull.host.os.NativeLibraries;
import ringpull.host.os.UnixSocket;

/**
 * The confined process. It receives jobs on a socket, and ends when that is closed. A job is the message {@code NUMBER DIFFID BOTTOM MAY_GUESS}
 * with the blob. {@code NUMBER} without a file cancels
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

    /** The text of {@link #DONE} if the layer must be read again in order. Otherwise that has its size, and whether it was guessed. */
    static final String MISGUESSED = "misguessed";

    static final String SOCKET = "socket";

    /** The staging folder's own path may be too long for a socket. */
    static final Path SOCKET_FROM_ROOT = Path.of("/proc/self/cwd/..", SOCKET);

    private static final int LAYERS_AT_ONCE = 16;
    private static final int TEXT_CHARACTERS_MAX = 1000;

    private final DataOutputStream replies =
            new DataOutputStream(new BufferedOutputStream(new FileOutputStream(FileDescriptor.out)));
    private final LayerReader reader = new LayerReader(Pools.workers());
    private final Set<Integer> cancelled = ConcurrentHashMap.newKeySet();
    private final long freeBytesMin;

    ExtractorProcess(long freeBytesMin) throws IOException {
        this.freeBytesMin = freeBytesMin;
    }

    public static void main(String[] arguments) {
        try {
            UnixSocket jobs = connect();
            ExtractorProcess process = new ExtractorProcess(Long.parseLong(arguments[0]));
            Sandbox.enter();
            process.serve(jobs);
        } catch (IOException | RuntimeException | Error e) {
            System.err.println(Declined.of(Declined.Kind.FAILED, e).getMessage());
        }
        Runtime.getRuntime().halt(1);
    }

    /** This first call to libc also links its functions, which is not possible in the sandbox. */
    static UnixSocket connect() throws IOException {
        NativeLibraries.unpackTo(Path.of("..").toRealPath());
        return UnixSocket.connect(SOCKET_FROM_ROOT, Duration.ZERO);
    }

    private void serve(UnixSocket jobs) throws IOException {
        ExecutorService layers = Pools.platform("layer", LAYERS_AT_ONCE);
        reply(READY, 0, "");
        while (true) {
            UnixSocket.Message job = jobs.receive();
            if (job.file().isEmpty()) {
                cancelled.add(Integer.parseInt(job.text()));
                continue;
            }
            layers.execute(() -> run(job));
        }
    }

    void run(UnixSocket.Message job) {
        String[] words = job.text().split(" ", -1);
        int number = Integer.parseInt(words[0]);
        try (job) {
            reply(
                    DONE,
                    number,
                    extract(
                            number,
                            job.file().orElseThrow(),
                            Digest.parse(words[1]),
                            Boolean.parseBoolean(words[2]),
                            Boolean.parseBoolean(words[3])));
        } catch (IOException | RuntimeException | Error e) {
            Declined declined = Declined.of(Declined.Kind.FAILED, e);
            reply(declined.kind().name(), number, String.valueOf(declined.getMessage()));
        }
    }

    private String extract(int number, Descriptor blob, Digest diffId, boolean isBottom, boolean mayGuess)
            throws IOException {
        String folder = number + "/";
        Kernel.check(LIBC.mkdirat(AT_FDCWD, Kernel.c(folder), 0700), "create", folder);
        try (LayerLimits bounds = new LayerLimits(
                        freeBytesMin, () -> reply(PROGRESS, number, ""), () -> cancelled.contains(number));
                Completion.Notes notes = new Completion.Notes(folder + ExtractedLayer.NOTES);
                Tree tree = new Tree(folder + ExtractedLayer.FILES, isBottom, bounds);
                LayerStream stream = reader.open(blob::read, diffId, mayGuess)) {
            try {
                tree.extract(stream, notes);
            } catch (IOException e) {
                if (stream.mayBeMisguessed(e)) {
                    return MISGUESSED;
                }
                throw e;
            }
            return stream.position() + " " + (stream.guessedBytes() > 0);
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
