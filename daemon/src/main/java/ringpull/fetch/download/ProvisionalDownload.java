package ringpull.fetch.download;

import com.google.common.util.concurrent.Uninterruptibles;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.VerifiedBlob;
import ringpull.core.limits.FoldedLog;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.core.trace.Transfer;
import ringpull.fetch.FetchFailed;
import ringpull.fetch.verify.VerificationResult;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;

/**
 * Downloads a file whose digest is not known yet, through the swarm of a provisional name, and hashes it behind the writers. Nothing
 * can refute these bytes, so a member's chunk is accepted only if it matches a signed statement, and nobody is blamed for a failure.
 *
 * <p>The download runs on its own thread. One other thread waits for it, stores the file, and closes this.
 */
public final class ProvisionalDownload implements AutoCloseable {

    private static final FoldedLog log = FoldedLog.of(ProvisionalDownload.class);

    private final Downloads.Components parts;
    private final long sizeBytes;
    private final Role role;
    private final boolean trustsMembers;
    private final FutureTask<VerifiedBlob> result = new FutureTask<>(this::download);
    private final CountDownLatch ended = new CountDownLatch(1);
    private volatile @Nullable PartialBlob file;
    private boolean isAdopted;
    private boolean isKept;

    /** This node's part in the attempt. */
    public enum Role {
        /** Its digest counts for the ring. It reads from the origin what the swarm does not deliver. */
        LEADER,
        /** It fails if the swarm leaves more than a small rest, because it can download the file from the leader later. */
        FOLLOWER,
        /** No member can join. It reads the file from the origin in order. */
        ALONE
    }

    /** @param trustsMembers whether statements are signed in this ring */
    ProvisionalDownload(Downloads.Components parts, long sizeBytes, Role role, boolean trustsMembers) {
        this.parts = parts;
        this.sizeBytes = sizeBytes;
        this.role = role;
        this.trustsMembers = trustsMembers;
    }

    void start(Executor threads) {
        threads.execute(() -> {
            try {
                result.run();
            } finally {
                ended.countDown();
            }
        });
    }

    private VerifiedBlob download() throws FetchFailed, StoreFull, IOException, InterruptedException {
        if (sizeBytes > Chunk.BLOB_BYTES_MAX) {
            throw new IOException(
                    "it has " + sizeBytes + " bytes, and the limit for one file is " + Chunk.BLOB_BYTES_MAX);
        }
        PartialDownload blob = parts.blob();
        file = blob.open(sizeBytes);
        try (OriginReads origin = parts.reads()) {
            if (role != Role.ALONE && sizeBytes > Origin.SMALL_FILE_BYTES && !blob.isWhole()) {
                parts.swarm().download(List.of(), true);
                file = blob.open(sizeBytes); // the home may have reported another size
            }
            readRest(origin);
            if (!trustsMembers && hasBytesFromMembers()) {
                parts.swarm().leave(false);
                blob.forget(); // without signatures, any host could have sent these chunks
                readRest(origin);
            }
        }
        return switch (blob.verdict(parts.trace().meters()::waitedForVerification)) {
            case VerificationResult.Verified(VerifiedBlob verifiedBlob) -> verifiedBlob;
            case VerificationResult.Unreadable(IOException failure) -> throw failure;
            case VerificationResult.Refuted(DigestMismatch failure) -> throw new IllegalStateException(failure);
        };
    }

    private void readRest(OriginReads origin) throws FetchFailed, StoreFull, IOException, InterruptedException {
        if (parts.blob().isWhole()) {
            return;
        }
        if (role == Role.FOLLOWER
                && origin.areFresh()
                && sizeBytes - receivedBytes() > Math.max(Origin.SMALL_FILE_BYTES, sizeBytes / 8)) {
            throw FetchFailed.notHeld();
        }
        while (true) {
            try {
                origin.download(List::of);
                return;
            } catch (FetchFailed e) {
                if (!origin.awaitRecovery(() -> false)) {
                    throw e;
                }
            }
        }
    }

    private boolean hasBytesFromMembers() {
        return parts.trace().sources().all().stream().anyMatch(count -> count.kind() == Meters.Source.PEER);
    }

    public Digest name() {
        return parts.trace().digest();
    }

    public long receivedBytes() {
        PartialBlob open = file;
        return open == null ? 0 : open.presentBytes();
    }

    /** The offset of the first missing byte; -1 if there is none. Any thread may call this. */
    public long firstMissingOffset() {
        PartialBlob open = file;
        long offset = open == null ? 0 : open.presentPrefixBytes();
        return offset == sizeBytes ? -1 : offset;
    }

    /** Returns whether the download has ended within this time, with or without the file. */
    public boolean await(long millis) throws InterruptedException {
        return ended.await(millis, TimeUnit.MILLISECONDS);
    }

    /** Waits for the end of the download, and returns the file's digest and ladder. */
    public VerifiedBlob verified() throws OriginException, IOException, StoreFull, InterruptedException {
        try {
            return result.get();
        } catch (ExecutionException e) {
            switch (e.getCause()) {
                case FetchFailed failed -> throw asOriginFailure(failed);
                case StoreFull full -> throw full;
                case IOException io -> throw io;
                case InterruptedException _ -> throw new IOException("the daemon is stopping", e);
                case null, default -> throw new IllegalStateException("internal error in a download", e.getCause());
            }
        }
    }

    private static OriginException asOriginFailure(FetchFailed failed) {
        return switch (failed.reason()) {
            case DENIED -> new OriginException.Denied(failed.detail());
            case NOT_FOUND -> new OriginException.NotFound(failed.detail());
            default -> new OriginException.Unreachable(failed.detail());
        };
    }

    /** The sources and fallbacks of the download. They are in no trace, since the file has no digest. */
    public List<Journal.Entry> events() {
        return parts.trace().journal().of(name().content());
    }

    /** The transfers of this download, which the daemon's journal does not have. */
    public List<Transfer> transfers() {
        return parts.trace().journal().transfers(name().content()::equals);
    }

    /** Reports that the store has adopted the file. Slower members can then still read it from this node. */
    public void adopted() {
        isAdopted = true;
    }

    /** Makes {@link #close} leave the partial file for a later download under the same name. The store may evict it. */
    public void keep() {
        isKept = true;
    }

    /** Cancels the download if it is running, and deletes the file unless it was adopted or is kept. */
    @Override
    public void close() {
        result.cancel(true);
        Uninterruptibles.awaitUninterruptibly(ended);
        file = null;
        boolean wasInterrupted = Thread.interrupted(); // or the swarm would not be told
        try {
            parts.swarm().leave(isAdopted);
            if (isKept && (trustsMembers || !hasBytesFromMembers())) {
                parts.blob().close();
            } else {
                parts.blob().discard();
            }
        } catch (IOException e) {
            log.warn("cannot delete the partial file of a URL: {}", e.toString());
        } finally {
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
