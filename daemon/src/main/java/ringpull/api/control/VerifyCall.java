package ringpull.api.control;

import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import java.util.Iterator;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import ringpull.core.blob.Digest;
import ringpull.core.hash.Sha256;
import ringpull.jobs.scrub.Verified;
import ringpull.jobs.scrub.Verifier;
import ringpull.store.BlobStore;
import ringpull.store.BlobSummary;
import ringpull.v1.VerifyEvent;

/** One verification for one caller, blob by blob. */
final class VerifyCall {
    /** Minimum number of bytes between two progress events of a blob. */
    private static final long PROGRESS_BYTES = 256L << 20;

    private final ServerCallStreamObserver<VerifyEvent> call;

    VerifyCall(ServerCallStreamObserver<VerifyEvent> call) {
        this.call = call;
    }

    /** @param digest empty for all stored blobs */
    void run(Verifier verifier, BlobStore store, Optional<Digest> digest) throws InterruptedException {
        Iterator<BlobSummary> blobs = store.blobs()
                .filter(blob ->
                        digest.isEmpty() || digest.get().equals(blob.digest().content()))
                .iterator();
        if (digest.isPresent() && !blobs.hasNext()) {
            throw Status.NOT_FOUND
                    .withDescription(digest.get() + " is not complete on this node")
                    .asRuntimeException();
        }
        VerifyEvent.Result.Builder result =
                VerifyEvent.Result.newBuilder().setHasher(Sha256.fastest().name());
        while (blobs.hasNext()) {
            BlobSummary blob = blobs.next();
            Verified verified = verifier.verify(blob.digest(), new Report(blob));
            switch (verified.outcome()) {
                case SOUND -> result.setBytes(result.getBytes() + verified.sizeBytes());
                case DAMAGED -> result.setDamaged(result.getDamaged() + 1);
                case FAILED -> result.setFailed(result.getFailed() + 1);
                case GONE -> {}
            }
            result.setBlobs(result.getBlobs() + 1);
            if (verified.outcome() != Verified.Outcome.SOUND || call.isReady()) {
                send(VerifyEvent.newBuilder().setBlob(ended(blob, verified)).build());
            }
        }
        send(VerifyEvent.newBuilder().setResult(result).build());
        call.onCompleted();
    }

    /** Sends progress events while a large blob is verified. */
    private final class Report implements Verifier.Progress {
        private final BlobSummary blob;
        private final AtomicLong verified = new AtomicLong();

        Report(BlobSummary blob) {
            this.blob = blob;
        }

        @Override
        public void verified(long bytes) {
            long now = verified.addAndGet(bytes);
            boolean due = now / PROGRESS_BYTES > (now - bytes) / PROGRESS_BYTES;
            // A slow caller misses progress events and sound blobs, but no findings, which bounds the queue.
            if (due && call.isReady()) {
                send(VerifyEvent.newBuilder()
                        .setBlob(VerifyEvent.Blob.newBuilder()
                                .setDigest(blob.digest().toString())
                                .setSizeBytes(blob.sizeBytes())
                                .setVerifiedBytes(now)
                                .setState(VerifyEvent.State.RUNNING))
                        .build());
            }
        }
    }

    private static VerifyEvent.Blob.Builder ended(BlobSummary blob, Verified verified) {
        return VerifyEvent.Blob.newBuilder()
                .setDigest(blob.digest().toString())
                .setSizeBytes(blob.sizeBytes())
                .setVerifiedBytes(verified.sizeBytes())
                .setState(
                        switch (verified.outcome()) {
                            case SOUND -> VerifyEvent.State.SOUND;
                            case DAMAGED -> VerifyEvent.State.DAMAGED;
                            case FAILED -> VerifyEvent.State.FAILED;
                            case GONE -> VerifyEvent.State.GONE;
                        })
                .setDamagedChunks(verified.damagedChunks())
                .setNote(verified.note());
    }

    private synchronized void send(VerifyEvent event) {
        call.onNext(event);
    }
}
