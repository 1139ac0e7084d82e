package ringpull.host.helper;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import ringpull.host.containerd.ContainerdBlob;
import ringpull.host.os.Descriptor;
import ringpull.host.os.UnixSocket;

/**
 * A connection to the root helper. Closing it removes the kernel objects that it created. Calls block, and run one at a
 * time.
 */
public final class HelperClient implements AutoCloseable {
    static final String OK = "ok";
    static final String NO = "no";

    /** Maximum size of a blob listing, which takes about 300 bytes per blob. */
    private static final long LIST_BYTES_MAX = 256L << 20;

    /** Connect timeout. A healthy helper accepts connections immediately. */
    private static final Duration CONNECT_WAIT = Duration.ofSeconds(5);

    private final UnixSocket socket;
    private boolean broken;

    private HelperClient(UnixSocket socket) {
        this.socket = socket;
    }

    /** @throws IOException with a message for the user, if no helper listens at the path or the connection fails */
    public static HelperClient connect(Path path) throws IOException {
        return new HelperClient(UnixSocket.connect(path, CONNECT_WAIT));
    }

    /** Signals that the helper rejected or failed a request, with its reason. The connection remains usable. */
    public static final class Refused extends IOException {
        private static final long serialVersionUID = 1;

        private Refused(String why) {
            super(why);
        }
    }

    /**
     * The NVMe-oF roles that this host supports.
     *
     * @param targetProblem why other nodes cannot read from this host; empty if they can
     * @param hostProblem why this host cannot read from other nodes; empty if it can
     */
    public record Abilities(String targetProblem, String hostProblem) {
        public boolean target() {
            return targetProblem.isEmpty();
        }

        public boolean host() {
            return hostProblem.isEmpty();
        }
    }

    public Abilities probe(Duration wait) throws IOException {
        try (UnixSocket.Message answer = exchange(new HelperRequest.Probe(), Optional.empty(), wait)) {
            String[] problems = answer.text().replaceFirst("^" + OK + " ", "").split("\t", -1);
            if (problems.length != 2) {
                throw new IOException("the helper is of another version: restart it");
            }
            return new Abilities(problems[0], problems[1]);
        }
    }

    /** Sends a request whose response is only an acknowledgement. */
    public void ask(HelperRequest request, Duration wait) throws IOException {
        exchange(request, Optional.empty(), wait).close();
    }

    /** Exports a file. The caller keeps ownership of the descriptor. */
    public void ask(HelperRequest.Export request, Descriptor file, Duration wait) throws IOException {
        exchange(request, Optional.of(file), wait).close();
    }

    /**
     * Removes containerd's ingests (partial downloads) of a blob if they contain wrong bytes.
     *
     * @param blob the verified blob, open for reading; the caller keeps ownership of the descriptor
     * @return the number of ingests removed
     */
    public int ask(HelperRequest.Abort request, Descriptor blob, Duration wait) throws IOException {
        try (UnixSocket.Message answer = exchange(request, Optional.of(blob), wait)) {
            return Integer.parseInt(answer.text().substring(OK.length()).strip());
        } catch (NumberFormatException e) {
            throw new IOException("the helper is of another version: restart it", e);
        }
    }

    /** Lists the blobs that containerd has in a namespace. */
    public List<ContainerdBlob> ask(HelperRequest.Contents request, Duration wait) throws IOException {
        try (UnixSocket.Message answer = exchange(request, Optional.empty(), wait)) {
            Descriptor list = answer.file().orElseThrow(() -> new IOException("the helper returned no list"));
            long bytes = list.sizeBytes();
            if (bytes > LIST_BYTES_MAX) {
                throw new IOException("containerd's list of blobs is too large: " + bytes + " bytes");
            }
            ByteBuffer text = ByteBuffer.allocateDirect((int) bytes);
            list.fill(text, 0);
            return StandardCharsets.UTF_8
                    .decode(text.flip())
                    .toString()
                    .lines()
                    .map(ContainerdBlob::parse)
                    .toList();
        } catch (IllegalArgumentException e) {
            throw new IOException("the helper is of another version: restart it", e);
        }
    }

    /** Opens containerd's blob directory, which the caller must close. Returns empty if it does not exist yet. */
    public Optional<Descriptor> ask(HelperRequest.Blobs request, Duration wait) throws IOException {
        return exchange(request, Optional.empty(), wait).file();
    }

    /** Opens the block device of a namespace. The caller must close it. */
    public Descriptor ask(HelperRequest.Open request, Duration wait) throws IOException {
        return exchange(request, Optional.empty(), wait)
                .file()
                .orElseThrow(() -> new IOException("the helper returned no file descriptor"));
    }

    private UnixSocket.Message exchange(HelperRequest request, Optional<Descriptor> file, Duration wait)
            throws IOException {
        return exchange(request.line(), file, wait);
    }

    /** Sends a request of any service that answers like the helper. The caller must close the response. */
    public synchronized UnixSocket.Message exchange(String line, Optional<Descriptor> file, Duration wait)
            throws IOException {
        if (broken) {
            throw new IOException("the connection to the helper is closed");
        }
        UnixSocket.Message answer;
        try {
            socket.timeout(wait);
            socket.send(line, file);
            answer = socket.receive();
        } catch (IOException e) {
            // The connection cannot be reused: a late response would be mistaken for that of the next request.
            broken = true;
            throw new IOException("the helper did not answer; see its log: " + e.getMessage(), e);
        }
        if (answer.text().equals(OK) || answer.text().startsWith(OK + " ")) {
            return answer;
        }
        answer.close();
        throw new Refused(answer.text().replaceFirst("^" + NO + " ", ""));
    }

    /** Returns whether the connection is unusable. Its kernel objects are removed when it is closed, or earlier. */
    public synchronized boolean isBroken() {
        return broken;
    }

    /** Closes the connection, and aborts any call in progress. */
    @Override
    public void close() {
        socket.shutdown();
        synchronized (this) {
            broken = true;
            socket.close();
        }
    }
}
