package ringpull.volume.squashfs;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.io.InputStream;
import java.util.Optional;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.api.client.PullStream;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.layer.Input;
import ringpull.core.manifest.ImagePart;
import ringpull.v1.FetchRequest;
import ringpull.v1.ImagePullEvent;

/** The blobs of one repository, through the control socket, because an ordinary user cannot open the store. Thread-safe. */
final class DaemonBlobs {
    private final ControlClient daemon;
    private final String repository;
    private final SquashfsImage.Progress progress;

    DaemonBlobs(ControlClient daemon, String repository, SquashfsImage.Progress progress) {
        this.daemon = daemon;
        this.repository = repository;
        this.progress = progress;
    }

    /** Returns when the store has the blob. It stays pinned until {@link #release}. */
    void fetch(ImagePart part) throws CommandFailed {
        FetchRequest request = FetchRequest.newBuilder()
                .setBlob(FetchRequest.Blob.newBuilder()
                        .setRepository(repository)
                        .setDigest(part.digest().toString()))
                .build();
        try (PullStream call = daemon.fetch(request, event -> report(event, part))) {
            call.checkArrived();
        }
    }

    /** The daemon may take a single blob for a layer, also a config. */
    private void report(ImagePullEvent event, ImagePart part) {
        if (event.hasBlob()) {
            progress.event(event.toBuilder()
                    .setBlob(event.getBlob().toBuilder().setRole(part.role().toString()))
                    .build());
        } else if (event.hasQueued()) {
            progress.event(event);
        }
    }

    void release(ImagePart part) {
        daemon.unpin(part.digest());
    }

    /** Reads and verifies a manifest or a config. */
    byte[] readAll(Digest digest, int bytesMax) throws CommandFailed {
        ByteString all = ByteString.EMPTY;
        while (all.size() <= bytesMax) {
            ByteString more = daemon.read(digest, all.size(), bytesMax);
            all = all.concat(more);
            if (Digest.of(all.toByteArray()).equals(digest)) {
                return all.toByteArray();
            }
            if (more.isEmpty()) {
                break;
            }
        }
        throw new CommandFailed(
                ExitCode.FAILED, Reason.DAMAGED.toString(), digest + " is damaged in the store: run ringpull verify");
    }

    Input open(Digest digest) {
        return (direct, offset) -> {
            ByteString bytes = daemon.read(digest, offset, direct.remaining());
            bytes.copyTo(direct);
            progress.advanced();
            return bytes.size();
        };
    }

    /** Points only save time, so a failure means that there are none. */
    Optional<Digest> findPoints(ImagePart layer) {
        try {
            return daemon.findPoints(layer.digest());
        } catch (CommandFailed e) {
            return Optional.empty();
        }
    }

    /** The daemon accepts one upload of a user at a time. */
    synchronized void sharePoints(ImagePart layer, InputStream points) throws InterruptedException {
        try {
            daemon.sharePoints(layer.digest(), points);
        } catch (IOException e) {
            // The next build records them again.
        }
    }
}
