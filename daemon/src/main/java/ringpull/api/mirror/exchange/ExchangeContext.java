package ringpull.api.mirror.exchange;

import java.io.IOException;
import java.util.Optional;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.CheckedRead;
import ringpull.core.blob.FileVersion;
import ringpull.core.config.Config;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.fetch.Blobs;

/**
 * The services that every response uses, whatever its protocol.
 *
 * @param handoff the timeouts of clients, and whether they may receive unverified bytes
 */
public record ExchangeContext(
        Blobs blobs,
        DiskVerifier verifier,
        Config.Handoff handoff,
        Meters meters,
        Journal journal,
        AccessLog accessLog,
        Timeouts timeouts,
        AbortedBlobs aborted,
        UnconfirmedBytes unconfirmed,
        ShardTurns turns) {
    /** Verifies complete blobs on disk before their bytes are sent. Thread-safe. */
    public interface DiskVerifier {
        /** @param downloaded a version of the file that was just verified as a whole */
        CheckedRead open(BlobFile file, Optional<FileVersion> downloaded) throws IOException;
    }

    public ExchangeContext(
            Blobs blobs,
            DiskVerifier verifier,
            Config.Handoff handoff,
            Meters meters,
            Journal journal,
            AccessLog accessLog,
            Timeouts timeouts) {
        this(
                blobs,
                verifier,
                handoff,
                meters,
                journal,
                accessLog,
                timeouts,
                new AbortedBlobs(System::nanoTime),
                new UnconfirmedBytes(),
                new ShardTurns(System::nanoTime));
    }

    /** Returns a context that reads other blobs, such as a private one that the client was granted. */
    public ExchangeContext with(Blobs other) {
        return new ExchangeContext(
                other, verifier, handoff, meters, journal, accessLog, timeouts, aborted, unconfirmed, turns);
    }

    /** Returns how much longer to wait for headers in an overloaded ring. After an error, every client would add its own download to the load. */
    long overloadNanos(WantedBlob wanted) {
        long usualNanos = handoff.headerWait().toNanos();
        long limitNanos =
                Math.min(timeouts.nanos(Wait.CLIENT_HEADERS), wanted.maxWait().toNanos());
        return Math.max(0, Math.min(usualNanos * timeouts.congestion().factor(), limitNanos) - usualNanos);
    }
}
