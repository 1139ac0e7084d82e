package ringpull.store;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.channels.ClosedChannelException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import ringpull.core.files.FileProblem;

/** The last failure of the store's disk, until {@link StoreWatch} finds that the disk works again. Thread-safe. */
final class StoreFault {
    private final Path state;
    private final AtomicReference<@Nullable IOException> last = new AtomicReference<>();

    StoreFault(Path state) {
        this.state = state;
    }

    /** Ignores what shows no fault of the whole store: a lack of space, a cancelled call, and a blob that is set aside. */
    void report(IOException failure) {
        if (!StoreFull.isCause(failure) && !isCancelled(failure) && !(failure instanceof UnreadableBlobs.Refused)) {
            last.set(failure);
        }
    }

    static boolean isCancelled(IOException failure) {
        return failure instanceof ClosedChannelException
                || failure instanceof PartialFile.Closed
                || failure instanceof InterruptedIOException;
    }

    Optional<IOException> last() {
        return Optional.ofNullable(last.get());
    }

    /** Does nothing if a later failure has been reported. */
    void end(IOException failure) {
        last.compareAndSet(failure, null);
    }

    /** The cause and the fix. Anybody may read them, so they have no file names of blobs or pins. */
    Optional<String> text() {
        return last().map(failure -> {
            String cause = FileProblem.describe(failure).replaceAll("[0-9a-f]{16,}", "…");
            String fix = switch (failure) {
                case StateDisk.Missing _ -> ": mount it again, or restart the daemon to use the disk that is there now";
                case StoreCheck.Finding _ -> "";
                default ->
                    ": check the disk with dmesg, and the directory with ringpull daemon --check. If both are in order"
                            + " and this lasts, restart the daemon";
            };
            return "the store in " + state + " has failed, so new content is not stored: " + cause + fix;
        });
    }
}
