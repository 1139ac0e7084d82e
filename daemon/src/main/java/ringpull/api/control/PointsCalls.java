package ringpull.api.control;

import io.grpc.Context;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;
import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.Reason;
import ringpull.core.layer.RestartPoint;
import ringpull.core.manifest.ContentPart;
import ringpull.fetch.points.SharedPoints;
import ringpull.host.os.Descriptor;
import ringpull.store.StoreFull;
import ringpull.store.StoredBlob;
import ringpull.v1.FindPointsReply;
import ringpull.v1.FindPointsRequest;
import ringpull.v1.SharePointsReply;
import ringpull.v1.SharePointsRequest;

/**
 * Lets a command find and share the restart points of the layers that it may read. The daemon does not check points, because every
 * reader does. Thread-safe.
 */
public final class PointsCalls {
    private final SharedPoints points;
    private final Path folder;

    /** @param folder receives unnamed files with the points that are arriving */
    public PointsCalls(SharedPoints points, Path folder) {
        this.points = points;
        this.folder = folder;
    }

    FindPointsReply find(FindPointsRequest request) throws PullFailed, StoreFull, InterruptedException {
        ContentPart layer = ConnectionPins.granted().checkReadable(request.getLayer());
        Optional<StoredBlob> found = current(layer);
        if (found.isEmpty()) {
            return FindPointsReply.getDefaultInstance();
        }
        StoredBlob blob = found.get();
        ConnectionPins.current().pin(Map.of(blob.digest(), blob.sizeBytes()));
        ConnectionPins.granted().allowPoints(request.getLayer(), ContentPart.file(blob.digest(), blob.sizeBytes()));
        return FindPointsReply.newBuilder()
                .setDigest(blob.digest().content().toString())
                .build();
    }

    /** Withdrawn points are an empty blob. */
    private Optional<StoredBlob> current(ContentPart layer) throws InterruptedException {
        return points.find(layer.digest()).filter(blob -> blob.sizeBytes() > 0);
    }

    /** @param ofUser limits the uploads of the calling user. The node has no limit, so that a suspended job delays no other user. */
    StreamObserver<SharePointsRequest> share(StreamObserver<SharePointsReply> replies, Semaphore ofUser) {
        Upload upload = new Upload(replies, ofUser);
        // gRPC cancels the context however the call ends.
        Context.current().addListener(_ -> upload.end(), Thread::startVirtualThread);
        return upload;
    }

    private final class Upload implements StreamObserver<SharePointsRequest> {
        private final StreamObserver<SharePointsReply> replies;
        private final Semaphore ofUser;
        private final Granted granted = ConnectionPins.granted();

        /** Set while this has its permit. */
        private @Nullable ContentPart layer;

        private @Nullable Descriptor file;
        private OutputStream out = OutputStream.nullOutputStream();
        private long sizeBytes;
        private boolean hasEnded;

        Upload(StreamObserver<SharePointsReply> replies, Semaphore ofUser) {
            this.replies = replies;
            this.ofUser = ofUser;
        }

        @Override
        public synchronized void onNext(SharePointsRequest piece) {
            if (hasEnded) {
                return;
            }
            try {
                ContentPart part = layer == null ? begin(piece.getLayer()) : layer;
                long bytesMax = RestartPoint.sharedBytesMax(part.sizeBytes());
                sizeBytes += piece.getData().size();
                if (sizeBytes > bytesMax) {
                    throw new PullFailed(
                            Reason.TOO_LARGE,
                            "the restart points of this layer may have at most " + bytesMax + " bytes");
                }
                piece.getData().writeTo(out);
            } catch (PullFailed | IOException e) {
                fail(e);
            }
        }

        private ContentPart begin(String digest) throws PullFailed, IOException {
            ContentPart part = granted.checkReadable(digest);
            if (!ofUser.tryAcquire()) {
                throw new PullFailed(Reason.BUSY, "other restart points are arriving: try again later");
            }
            layer = part;
            file = Descriptor.createUnnamed(folder, 0600);
            out = Files.newOutputStream(file.path());
            return part;
        }

        @Override
        public synchronized void onCompleted() {
            if (hasEnded) {
                return;
            }
            try {
                if (layer != null
                        && file != null
                        && (sizeBytes > 0 || current(layer).isPresent())) {
                    points.publish(layer.digest(), file.path());
                }
                end();
                replies.onNext(SharePointsReply.getDefaultInstance());
                replies.onCompleted();
            } catch (IOException | InterruptedException e) {
                fail(e);
            }
        }

        @Override
        public void onError(Throwable failure) {
            end();
        }

        private void fail(Exception failure) {
            end();
            ControlService.fail(
                    replies,
                    failure instanceof IOException
                            ? new PullFailed(
                                    Reason.STORE_FAILED, "cannot store restart points: " + failure.getMessage())
                            : failure);
        }

        synchronized void end() {
            if (!hasEnded && layer != null) {
                try (Descriptor _ = file) {
                    out.close();
                } catch (IOException e) {
                    // The file is no longer needed.
                }
                ofUser.release();
            }
            hasEnded = true;
        }
    }
}
