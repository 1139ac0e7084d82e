package ringpull.host.unpack;

import com.google.common.primitives.Longs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.host.helper.HelperClient;
import ringpull.host.os.Descriptor;
import ringpull.host.os.UnixSocket;

/**
 * A connection to the unpacker, for one image. Closing it discards what is not committed, and aborts a call in progress. Calls block
 * in native code.
 */
public final class UnpackerClient implements AutoCloseable {
    public static final Path SOCKET = Path.of("/run/ringpull-unpacker/unpacker.sock");

    /** overlayfs cannot mount many more. */
    public static final int LAYERS_MAX = 500;

    static final String WAIT = "wait";

    private static final Duration ANSWER_MAX = Duration.ofSeconds(30);

    private final HelperClient connection;

    /** Why snapshots are made. That decides their namespace, and how long the unpacker keeps them. */
    public sealed interface Purpose {
        /** containerd is waiting for this config. */
        record Pull(Digest config) implements Purpose {}

        /** containerd has this config in a namespace. */
        record Import(String namespace, Digest config) implements Purpose {}

        /**
         * The snapshots stay for some time, or until others are kept under the same key.
         *
         * @param renewer identifies the daemon that will renew the lease; empty for a pull
         * @param since only pulls before this time give way, so that a command does not displace its own images
         * @param isRepeat whether this renews or restores earlier snapshots. Missing layers then need ample space
         */
        record Keep(
                String namespace,
                Digest key,
                Duration lifetime,
                Optional<Digest> renewer,
                Instant since,
                boolean isRepeat)
                implements Purpose {}

        default boolean isRepeat() {
            return false;
        }
    }

    public record Extraction(long tarBytes, boolean wasParallel) {}

    private UnpackerClient(HelperClient connection) {
        this.connection = connection;
    }

    public static UnpackerClient connect(Path socket) throws IOException {
        return new UnpackerClient(HelperClient.connect(socket));
    }

    /** Returns why the unpacker cannot make snapshots on this node; empty if it can. */
    public Optional<UnpackState.Decline> probe() throws IOException {
        return ask("probe", Optional.empty()).declined();
    }

    /** Finds and keeps the snapshots that exist. The diffIDs are in order from the bottom. */
    public UnpackState begin(Purpose purpose, List<Digest> diffIds) throws IOException {
        for (Digest diffId : diffIds) {
            var _ = ask("diff " + diffId.hex(), Optional.empty());
        }
        String request = switch (purpose) {
            case Purpose.Pull(Digest config) -> "pull " + config.hex();
            case Purpose.Import(String namespace, Digest config) -> "import " + namespace + " " + config.hex();
            case Purpose.Keep keep -> {
                if (keep.renewer().isPresent()) {
                    var _ = exchange("renewer " + keep.renewer().get().hex());
                }
                var _ = exchange("since " + keep.since().toEpochMilli());
                yield "keep " + keep.namespace() + " " + keep.key().hex() + " "
                        + keep.lifetime().toSeconds();
            }
        };
        String begun = exchange(request);
        if (purpose.isRepeat()) {
            var _ = exchange("ample");
        }
        return parse(begun);
    }

    /** Lets the unused snapshots of older pulls give way to a reservation. Ask again until it returns true. */
    public boolean evictFor(long bytes) throws IOException {
        return Boolean.parseBoolean(value("evict " + bytes));
    }

    /** Writes the snapshots that exist to disk. Ask again until it returns true. */
    public boolean sync() throws IOException {
        return Boolean.parseBoolean(value("sync"));
    }

    /** Lists the leases of {@link Purpose.Keep}. */
    public List<KeptLease> leases(String namespace) throws IOException {
        long count = number("leases " + namespace);
        List<KeptLease> leases = new ArrayList<>();
        for (long i = 0; i < count; i++) {
            leases.add(KeptLease.parse(exchange("lease " + i).replaceFirst("^ok ", "")));
        }
        return leases;
    }

    public boolean exists(String namespace, Digest snapshot) throws IOException {
        return Boolean.parseBoolean(value("exists " + namespace + " " + snapshot.hex()));
    }

    /** The free share of containerd's file system; 0 if it is unknown. */
    public long freePercent() throws IOException {
        return number("free");
    }

    /** The space that kubelet could free by removing images; 0 if it is little or unknown. */
    public long unusedImageBytes() throws IOException {
        return number("unused");
    }

    private long number(String request) throws IOException {
        Long number = Longs.tryParse(value(request));
        if (number == null) {
            throw new IOException("the unpacker is of another version: restart it");
        }
        return number;
    }

    /** Asks for one word. */
    private String value(String request) throws IOException {
        String answer = exchange(request).replaceFirst("^ok ", "");
        if (answer.contains(" ")) {
            throw new IOException(
                    parse(answer).declined().map(UnpackState.Decline::detail).orElse(answer));
        }
        return answer;
    }

    /** Claims the missing snapshots. Returns empty while another pull is making the lowest of them. */
    public Optional<UnpackState> claim() throws IOException {
        String answer = exchange("claim");
        return answer.equals("ok " + WAIT) ? Optional.empty() : Optional.of(parse(answer));
    }

    /** Replaces this image's reservation of containerd's disk. Returns false, and changes nothing, if too little would stay free. */
    public boolean reserve(long bytes) throws IOException {
        return parse(exchange("reserve " + bytes)).declined().isEmpty();
    }

    /** False if this image is unpacked even without a reservation, because containerd would otherwise write the same files. */
    public boolean needsReservation() throws IOException {
        return Boolean.parseBoolean(value("reserved"));
    }

    /** Whether a folder is on the file system of the snapshots. */
    public boolean sharesDiskWith(Path folder) throws IOException {
        return exchange("device").equals("ok " + Files.getAttribute(folder, "unix:dev"));
    }

    /** Starts an extractor for the layers that have no snapshot. */
    public UnpackState start() throws IOException {
        return ask("start", Optional.empty());
    }

    /** Ends a {@link Purpose.Keep}. */
    public void release(String namespace, Digest key) throws IOException {
        Optional<UnpackState.Decline> declined =
                ask("release " + namespace + " " + key.hex(), Optional.empty()).declined();
        if (declined.filter(why -> why.outcome() == Outcome.UNAVAILABLE).isPresent()) {
            throw new IOException(declined.get().detail());
        }
    }

    /** Records in a layer's snapshot that the content store is to get this blob. Call it before {@link #layer}. */
    public void skipped(int layer, Digest blob) throws IOException {
        var _ = ask("skipped " + layer + " " + blob.hex(), Optional.empty());
    }

    /** Lists the {@linkplain #skipped skipped} layers that containerd's images still lack. */
    public List<MissingLayer> missingLayers(int max) throws IOException {
        long count = Math.min(max, parseCount(exchange("missing", Optional.empty())));
        List<MissingLayer> layers = new ArrayList<>();
        for (long i = 0; i < count; i++) {
            layers.add(MissingLayer.parse(
                    exchange("missing " + i, Optional.empty()).replaceFirst("^ok ", "")));
        }
        return layers;
    }

    private static long parseCount(String answer) throws IOException {
        return Optional.ofNullable(Longs.tryParse(answer.replaceFirst("^ok ", "")))
                .orElseThrow(() -> new IOException("the unpacker cannot list containerd's content: " + answer));
    }

    /** Starts the extraction of a layer. The caller keeps ownership of the descriptor. */
    public void layer(int layer, Descriptor blob) throws IOException {
        var _ = ask("layer " + layer, Optional.of(blob));
    }

    /** The namespace of this connection's image. */
    public String namespace() throws IOException {
        return value("namespace");
    }

    /**
     * Writes a compressed layer into containerd's content store, if its manifest there refers to it and the disk has the space. It takes
     * a connection of its own. Returns why the unpacker has not begun; empty when containerd has the layer.
     */
    public Optional<UnpackState.Decline> writeContent(String namespace, Digest manifest, Digest layer, Descriptor blob)
            throws IOException, InterruptedException {
        Optional<UnpackState.Decline> declined = ask(
                        "content " + namespace + " " + manifest.hex() + " " + layer.hex(), Optional.of(blob))
                .declined();
        while (declined.isEmpty() && value("written").equals("false")) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
        }
        return declined;
    }

    /** Waits briefly for a commit or a decline. */
    public UnpackState state() throws IOException {
        return ask("state", Optional.empty());
    }

    /** Describes a layer that this connection has committed. */
    public Extraction extraction(int layer) throws IOException {
        String[] fields = exchange("extraction " + layer).split(" ", -1);
        if (fields.length != 3 || !fields[1].matches("\\d{1,18}")) {
            throw new IOException("the unpacker is of another version: restart it");
        }
        return new Extraction(Long.parseLong(fields[1]), Boolean.parseBoolean(fields[2]));
    }

    private UnpackState ask(String request, Optional<Descriptor> file) throws IOException {
        return parse(exchange(request, file));
    }

    private String exchange(String request) throws IOException {
        return exchange(request, Optional.empty());
    }

    private static UnpackState parse(String answer) throws IOException {
        return UnpackState.parse(answer.replaceFirst("^ok ", ""));
    }

    private String exchange(String request, Optional<Descriptor> file) throws IOException {
        try (UnixSocket.Message answer = connection.exchange(request, file, ANSWER_MAX)) {
            return answer.text();
        }
    }

    @Override
    public void close() {
        connection.close();
    }
}
