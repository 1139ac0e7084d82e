package ringpull.origin.url;

import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;

/** A file on a web server or a file server, as one pull reads it. Its digest may be known only after its download. Calls block. */
public interface RemoteFile extends AutoCloseable {
    /**
     * Identifies one version of the file.
     *
     * @param validator such as an ETag; empty if the server sends none
     */
    record Version(long sizeBytes, String validator) {}

    /** Reads the file under one of its names. */
    interface Opener {
        OriginStream open(long offset) throws OriginException, InterruptedException;

        OriginStream openRun(ByteRange run) throws OriginException, InterruptedException;
    }

    /** Returns the name that members use for the file, and under which this node can open it. */
    Source name();

    /** Like {@link #name()}, but reads under this name fail if the file has changed. */
    Source name(Version version);

    /** The version that the server has shown to this pull. */
    Version version() throws OriginException, InterruptedException;

    /** The name under which the ring records the digest of that version. */
    ImageName versionName() throws OriginException, InterruptedException;

    /** Whether that version identifies the file's bytes. Otherwise the ring neither makes nor uses a record of it. */
    boolean isConfirmed() throws OriginException, InterruptedException;

    /** Whether its bytes have left the server already, so that it is too late to take turns with other members. */
    default boolean isInMemory() {
        return false;
    }

    /** Whether only callers to whom the server shows this version may read the file. */
    boolean isPrivate();

    /** Whether that version has the same bytes for every node and for every range. */
    boolean hasStrongTag() throws OriginException, InterruptedException;

    /** Asks the server again, and fails if it has another version now. */
    void requireUnchanged() throws OriginException, InterruptedException;

    /** Fails if the bytes that members have read may not all be of that version. Called before their digest is recorded. */
    default void confirmRead() throws OriginException, InterruptedException {}

    /** Whether {@link #confirmRead} also covers bytes that an earlier pull has read of this version. */
    default boolean isResumable() {
        return false;
    }

    /** Whether a server that has no timeout has been silent for so many times the usual limit. {@link #requireUnchanged} waits for it. */
    default boolean isStalled(long times) {
        return false;
    }

    /** The listener receives the name of a stalled server, repeatedly and on any thread. */
    default void onStall(Consumer<String> listener) {}

    /** Supplies the offset from which the download would continue if its URL expired; negative if no byte is missing. */
    default void resumeFrom(LongSupplier offset) {}

    /** The SHA-256 that the server states for the file. */
    default Optional<Digest> digest() throws OriginException, InterruptedException {
        return Optional.empty();
    }

    /** A range of this version as a file of its own, if the origin supports that. It is closed with this file. */
    default Optional<RemoteFile> part(ByteRange range) {
        return Optional.empty();
    }

    @Override
    void close();
}
