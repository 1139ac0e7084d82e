package ringpull.api.control;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.blob.FileVersion;
import ringpull.core.blob.Reason;
import ringpull.core.config.Config;
import ringpull.core.limits.Caches;
import ringpull.core.limits.SingleFlight;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.host.os.Descriptor;
import ringpull.host.os.FileStatus;
import ringpull.host.os.UnixServer;
import ringpull.host.os.UnixSocket;
import ringpull.jobs.scrub.Verified;
import ringpull.jobs.scrub.Verifier;
import ringpull.store.FileBlobStore;
import ringpull.v1.LendReply;

/**
 * Lets commands copy the store's files in the kernel. {@code Lend} returns a path and a ticket. An ordinary user, who cannot open
 * the store, exchanges that for a read-only descriptor on a socket beside the control socket. Thread-safe.
 *
 * <p>Root and the file's owner get no descriptor, because they could reopen it for writing. A process that keeps a
 * descriptor keeps the file's disk space in use after an eviction.
 */
public final class FileLoans implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(FileLoans.class);

    /** A command uses its ticket at once. If it gets no descriptor, it reads the blob through the daemon. */
    private static final int TICKETS_MAX = 4_096;

    private static final int CONNECTIONS_MAX = 128;
    private static final int OTHERS_WRITE = 022;
    private static final Duration TIMEOUT = Timeouts.STANDARD.of(Wait.FILE_LOAN);

    private final FileBlobStore store;
    private final Verifier verifier;
    private final Map<String, Loan> tickets = Caches.map(TICKETS_MAX, TIMEOUT, System::nanoTime);
    private final SingleFlight<Digest, Verified, IOException> verifications = new SingleFlight<>(IOException.class);
    private @Nullable Path socket;
    private @Nullable UnixServer server;

    private record Loan(Path file, FileVersion version) {}

    public FileLoans(FileBlobStore store, Verifier verifier) {
        this.store = store;
        this.verifier = verifier;
    }

    /** Opens the socket if the node admits ordinary users. This daemon must have bound the control socket. */
    public FileLoans listen(Path controlSocket, Config.Users users) {
        Path path = Config.Users.filesSocket(controlSocket);
        socket = path;
        try {
            if (!users.groups().isEmpty()) {
                server = new UnixServer(
                        UnixSocket.listen(path, CONNECTIONS_MAX),
                        "lend",
                        CONNECTIONS_MAX,
                        _ -> true,
                        this::serve,
                        Duration.ZERO);
                ControlSocket.restrict(path, "rw-rw-rw-");
            }
        } catch (IOException e) {
            log.warn("pull --to will be slower for ordinary users: {}", e.getMessage());
        }
        return this;
    }

    /** Lends a blob that the caller may read. Without {@code wantsLadder} it is verified first, and a damaged one is downloaded again. */
    LendReply lend(Digest blob, boolean wantsLadder) throws PullFailed, InterruptedException {
        Path path = store.fileOf(blob).toAbsolutePath();
        try (BlobFile file = store.open(blob).orElseThrow(() -> new IOException("it is not stored"))) {
            FileVersion version = FileVersion.of(file);
            if (!Files.isRegularFile(path, LinkOption.NOFOLLOW_LINKS)
                    || !FileVersion.of(path).equals(version)) {
                throw new IOException("the file is not the store's own");
            }
            LendReply.Builder loan = LendReply.newBuilder();
            if (wantsLadder) {
                store.ladder(blob)
                        .orElseThrow(() -> new IOException("it has no ladder"))
                        .pages(0)
                        .forEach(page -> loan.addLadderPages(ByteString.copyFrom(page)));
            } else if (verifications
                            .run(blob, () -> verifier.verify(blob, _ -> {}))
                            .outcome()
                    != Verified.Outcome.SOUND) {
                throw new IOException("it is damaged");
            }
            String ticket = UUID.randomUUID().toString();
            tickets.put(ticket, new Loan(path, version));
            return loan.setFile(path.toString()).setTicket(ticket).build();
        } catch (IOException e) {
            throw new PullFailed(Reason.NOT_HELD, "cannot lend " + blob + ": " + e.getMessage());
        }
    }

    private void serve(UnixSocket connection) throws IOException {
        connection.timeout(TIMEOUT);
        try (UnixSocket.Message ticket = connection.receive()) {
            Loan loan = tickets.remove(ticket.text());
            if (loan == null) {
                return;
            }
            try (Descriptor file = Descriptor.openItself(loan.file)) {
                if (FileVersion.of(file.path()).equals(loan.version)
                        && !couldWrite(connection.peer().uid(), FileStatus.of(file))) {
                    connection.send(ticket.text(), Optional.of(file));
                }
            }
        }
    }

    /** A descriptor can be reopened with the file's permissions, also by root in a container that cannot see the store. */
    private static boolean couldWrite(int user, FileStatus file) {
        return user == 0 || user == file.owner() || (file.mode() & OTHERS_WRITE) != 0;
    }

    @Override
    public void close() throws IOException {
        if (server != null) {
            server.close();
        }
        if (socket != null) {
            Files.deleteIfExists(socket);
        }
    }
}
