package ringpull.jobs.local;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.manifest.ManifestType;
import ringpull.core.trace.Journal;
import ringpull.host.os.Descriptor;
import ringpull.host.os.UnixServer;
import ringpull.host.os.UnixSocket;
import ringpull.store.FileBlobStore;
import ringpull.store.PinOwner;
import ringpull.store.StoreFull;
import ringpull.store.StoredBlob;

/**
 * Receives open files from {@code ringpull add} on a Unix socket next to the control socket, with the same permissions. Paths would
 * work only for files that the daemon's user can read, and would expose all of those files to the caller.
 */
public final class AddPort implements AutoCloseable {
    static final String ADD = "add";

    /** Followed by a number of bytes: asks whether they fit into the store. */
    static final String SPACE = "space ";

    /** Releases the pins of the connection. */
    static final String RELEASE = "release";

    static final String AT = "at";
    static final String OK = "ok";
    static final String FULL = "full";
    private static final String NO = "no";

    private static final Logger log = LoggerFactory.getLogger(AddPort.class);
    static final int CONNECTIONS_MAX = 8;
    private static final int ANSWER_CHARS_MAX = 1000;
    private static final Duration SEND_WAIT = Duration.ofSeconds(60);
    private static final Duration STOP_WAIT = Duration.ofSeconds(5);
    private static final long PROGRESS_NANOS = Duration.ofSeconds(1).toNanos();

    private final Path path;
    private final FileBlobStore store;
    private final Journal journal;
    private final Supplier<Account> accounts;
    private final UnixServer server;

    /** Decides what one connection may add. A refusal's message goes to the command. The defaults are for administrators. */
    public interface Account extends AutoCloseable {
        /** Called before the connection asks how much fits into the store. */
        default void checkQuestion() throws IOException {}

        /** Called before each file is read. */
        default void reserve(long sizeBytes) throws IOException {}

        /** @param isNew whether the store lacked the blob */
        default void added(StoredBlob blob, boolean isNew) {}

        default String describe(StoreFull failure) {
            return String.valueOf(failure.getMessage());
        }

        /** Whether a blob that the store had becomes an added one, which no origin can withdraw. */
        default boolean vouches() {
            return true;
        }

        /** Where the files come from, for the trace. */
        default String origin() {
            return "this host";
        }

        /** Called when the connection's pins have been released, possibly more than once. */
        @Override
        default void close() {}
    }

    private AddPort(Path path, UnixSocket listener, FileBlobStore store, Journal journal, Supplier<Account> accounts) {
        this.accounts = accounts;
        this.path = path;
        this.store = store;
        this.journal = journal;
        this.server = new UnixServer(listener, "add", CONNECTIONS_MAX, _ -> true, this::serve, STOP_WAIT);
    }

    /** The path of the socket that belongs to a control socket. */
    public static Path beside(Path controlSocket) {
        return controlSocket.resolveSibling(controlSocket.getFileName() + ".add");
    }

    /**
     * Logs a warning and returns empty if it cannot listen. The daemon runs without it then.
     *
     * @param controlSocket already bound by this daemon, so no other daemon uses the socket next to it
     */
    public static Optional<AddPort> start(Path controlSocket, FileBlobStore store, Journal journal) {
        Path path = beside(controlSocket);
        try {
            return Optional.of(listen(path, "rw-rw----", store, journal, () -> new Account() {}));
        } catch (IOException e) {
            log.warn("ringpull add does not work here: {}: see [node] control_socket", e.getMessage());
            return Optional.empty();
        }
    }

    /** @param mode as {@code ls} prints it */
    public static AddPort listen(
            Path path, String mode, FileBlobStore store, Journal journal, Supplier<Account> accounts)
            throws IOException {
        UnixSocket listener = UnixSocket.listen(path, CONNECTIONS_MAX);
        try {
            Files.setPosixFilePermissions(path, PosixFilePermissions.fromString(mode));
            return new AddPort(path, listener, store, journal, accounts);
        } catch (IOException e) {
            listener.close();
            throw e;
        }
    }

    /** Blobs that are added over a connection stay pinned until it releases them or closes. */
    private void serve(UnixSocket connection) throws IOException {
        try (Account account = accounts.get();
                PinOwner pins = store.pinOwner()) {
            serve(connection, pins, account);
        }
    }

    private void serve(UnixSocket connection, PinOwner pins, Account account) throws IOException {
        while (!pins.isClosed()) {
            connection.timeout(Duration.ZERO);
            String answer;
            try (UnixSocket.Message message = connection.receive()) {
                connection.timeout(SEND_WAIT);
                answer = switch (message.text()) {
                    case RELEASE -> {
                        pins.close();
                        account.close();
                        yield OK + " released";
                    }
                    case String question when question.startsWith(SPACE) -> space(question, pins, account);
                    default -> add(connection, message, pins, account);
                };
            }
            connection.send(answer.substring(0, Math.min(ANSWER_CHARS_MAX, answer.length())), Optional.empty());
        }
    }

    private static String space(String question, PinOwner pins, Account account) {
        try {
            account.checkQuestion();
            pins.checkSpace(Long.parseLong(question.substring(SPACE.length())));
            return OK + " fits";
        } catch (StoreFull | IOException | NumberFormatException e) {
            return FULL + " " + e.getMessage();
        }
    }

    private String add(UnixSocket connection, UnixSocket.Message message, PinOwner pins, Account account)
            throws IOException {
        Descriptor file = message.file().filter(Descriptor::isFile).orElse(null);
        if (!message.text().equals(ADD) || file == null) {
            return NO + " it is not a regular file";
        }
        long[] reportedAt = {System.nanoTime()};
        try {
            long sizeBytes = file.sizeBytes();
            account.reserve(sizeBytes);
            StoredBlob blob = store.add(
                    file,
                    sizeBytes,
                    pins,
                    bytes -> {
                        if (System.nanoTime() - reportedAt[0] >= PROGRESS_NANOS) {
                            reportedAt[0] = System.nanoTime();
                            connection.send(AT + " " + bytes, Optional.empty());
                        }
                    },
                    ManifestType::of);
            if (account.vouches()) {
                store.noteSource(blob.digest(), StoredBlob.ADDED);
            }
            account.added(blob, pins.hasAdded(blob.digest()));
            journal.note(blob.digest(), "added", "", blob.sizeBytes(), "a file of " + account.origin());
            return OK + " " + blob.digest();
        } catch (StoreFull e) {
            store.undoAdds(pins); // the limit on blobs would never evict them
            return NO + " " + account.describe(e);
        } catch (IOException e) {
            return NO + " " + e.getMessage();
        } catch (RuntimeException e) {
            log.error("a file cannot be added", e);
            return NO + " an internal error in the daemon, see its log: " + e;
        }
    }

    /** Aborts running additions, which leave no files behind. */
    @Override
    public void close() {
        try {
            Files.deleteIfExists(path);
        } catch (IOException e) {
            log.warn("cannot remove {}: {}", path, e.toString());
        }
        server.close();
    }
}
