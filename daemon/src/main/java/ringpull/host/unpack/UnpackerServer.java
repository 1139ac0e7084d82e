package ringpull.host.unpack;

import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.limits.Periodic;
import ringpull.host.containerd.Snapshotter;
import ringpull.host.helper.DaemonSocket;
import ringpull.host.os.NativeLibraries;
import ringpull.host.os.Systemd;
import ringpull.host.os.UnixServer;
import ringpull.host.os.UnixSocket;

/** The unpacker's server. It accepts only the daemon's user and root, and serves one image per connection. */
public final class UnpackerServer implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(UnpackerServer.class);
    private static final int CONNECTIONS_MAX = 64;

    /** The daemon asks for the state several times a second. One that hangs must not keep an extractor. */
    private static final Duration SILENCE_MAX = Duration.ofSeconds(30);

    private static final Duration STOP_WAIT_MAX = Duration.ofSeconds(20);

    private final Path socket;
    private final Settings settings;
    private final Staging staging = new Staging();
    private final Leases leases = new Leases();
    private final Claims claims = new Claims();
    private final LeaseEviction eviction;
    private final Periodic cleaning = Periodic.platform("leases");
    private final UnixServer server;

    /**
     * @param containerd containerd's socket
     * @param freeShare the share of the file system's bytes that must stay free
     * @param reserveBindsPulls whether that also applies to containerd's own pulls, which write no less if they are declined
     * @param keepNamespace the namespace in which snapshots may be kept without an image
     * @param syncs whether a layer of containerd's own pull must be on disk before it is committed
     * @param otherSnapshotter returns the key with which one of containerd's runtimes uses another snapshotter
     */
    public record Settings(
            Path containerd,
            double freeShare,
            boolean reserveBindsPulls,
            String keepNamespace,
            BooleanSupplier syncs,
            Supplier<Optional<String>> otherSnapshotter) {
        long freeBytesMin(FileStore disk) throws IOException {
            return (long) (disk.getTotalSpace() * freeShare);
        }

        /** By default 21 %. kubelet collects images until 20 % are free, so what it frees is not filled again with released images. */
        long ampleBytes(FileStore disk) throws IOException {
            return freeBytesMin(disk) + disk.getTotalSpace() / 20;
        }
    }

    private UnpackerServer(Path socket, DaemonSocket listening, Settings settings) {
        this.socket = socket;
        this.settings = settings;
        this.eviction = new LeaseEviction(settings);
        this.server = new UnixServer(
                listening.listener(), "unpacker", CONNECTIONS_MAX, listening::mayConnect, this::serve, STOP_WAIT_MAX);
    }

    /** @throws IOException with a message for the user */
    public static UnpackerServer start(Path socket, String user, Settings settings) throws IOException {
        Optional.ofNullable(System.getenv("STATE_DIRECTORY")).ifPresent(own -> NativeLibraries.unpackTo(Path.of(own)));
        Files.createDirectories(
                socket.toAbsolutePath().resolveSibling(""),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwxr-xr-x")));
        UnpackerServer server = new UnpackerServer(socket, DaemonSocket.listen(socket, user), settings);
        server.cleaning.startNow(Duration.ofSeconds(1), server::clean);
        new Systemd(System.getenv()).ready("listening at " + socket);
        log.info("listening at {}, for the containerd at {}", socket, settings.containerd);
        return server;
    }

    /** Removes what an earlier process has left as soon as containerd answers, and later the leases that have served. */
    private void clean() {
        if (leases.isIdle()) {
            return;
        }
        try (Snapshotter containerd = Snapshotter.open(settings.containerd)) {
            if (!leases.hasAdopted()) {
                try {
                    var _ = staging.in(containerd.root());
                } catch (Snapshotter.Unsupported e) {
                    log.info("{}", e.getMessage());
                }
                leases.adopt(containerd);
            }
            leases.settle(containerd);
        } catch (IOException | RuntimeException e) {
            log.debug("cannot clean up yet: {}", e.toString());
        }
    }

    private void serve(UnixSocket connection) throws IOException {
        connection.timeout(SILENCE_MAX);
        try (UnpackerConnection conversation = new UnpackerConnection(settings, staging, leases, claims, eviction)) {
            while (true) {
                connection.send(conversation.answer(connection.receive()), Optional.empty());
            }
        }
    }

    /** Blocks until the server stops accepting connections. */
    public void await() throws InterruptedException {
        server.await();
    }

    /** Ends all extractions, and removes the socket, which tells the daemon that unpacking is off. */
    @Override
    public void close() {
        server.close();
        cleaning.close();
        staging.close();
        try {
            Files.deleteIfExists(socket);
        } catch (IOException e) {
            log.warn("cannot remove {}: {}", socket, e.toString());
        }
    }
}
