package ringpull.volume.squashfs;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.function.Consumer;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.api.client.PullStream;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Verification;
import ringpull.core.layer.Input;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.ManifestJson;
import ringpull.v1.Contents;
import ringpull.v1.FetchRequest;
import ringpull.v1.ImagePullEvent;

/** The blobs of one repository, through the control socket, because an ordinary user cannot open the store. Thread-safe. */
final class DaemonBlobs {
    private final ControlClient daemon;
    private final Contents contents;
    private final SquashfsImage.Progress progress;

    /** The blobs that may have space in the store, and how many have released theirs. Both are guarded by {@link #turns}. */
    private int holding;

    private int released;
    private final Object turns = new Object();

    private volatile boolean hasPrivateBlob;

    DaemonBlobs(ControlClient daemon, Contents contents, SquashfsImage.Progress progress) {
        this.daemon = daemon;
        this.contents = contents;
        this.progress = progress;
    }

    /** Whether a fetch has reported a private name. It does so before the blob's first byte. */
    boolean hasPrivateBlob() {
        return hasPrivateBlob;
    }

    /** Uses a blob while it is pinned, or while the daemon sends it. */
    interface Use<T> {
        /** @param isStored if not, the blob can be read only once and in order, and its bytes are not verified */
        T of(Input blob, boolean isStored) throws IOException, InterruptedException;
    }

    /** Nodes share only downloads into their stores. So a blob bypasses the store only if waiting for the other layers cannot help. */
    <T> T use(ContentPart part, Use<T> use) throws IOException, InterruptedException {
        boolean mayFit = part.sizeBytes() <= contents.getAvailableBytes();
        while (mayFit) {
            int releasedBefore = beginTurn();
            boolean hadSpace = true;
            try {
                return use(part, false, use);
            } catch (CommandFailed e) {
                hadSpace = !e.is(Reason.STORE_FULL);
                if (hadSpace) {
                    throw e;
                }
            } finally {
                endTurn(hadSpace);
            }
            mayFit = awaitRelease(releasedBefore);
        }
        return use(part, true, use);
    }

    private <T> T use(ContentPart part, boolean mayBypassStore, Use<T> use) throws IOException, InterruptedException {
        try (PullStream call = daemon.fetch(request(part.digest(), mayBypassStore), event -> report(event, part))) {
            if (call.await().isPresent()) {
                T result = use.of(new StreamInput(call.data(), progress::advanced), false);
                call.checkArrived();
                return result;
            }
            call.checkArrived();
        }
        T result = use.of(open(part.digest()), true);
        daemon.unpin(part.digest());
        return result;
    }

    private FetchRequest request(Digest digest, boolean mayBypassStore) {
        return FetchRequest.newBuilder()
                .setBlob(FetchRequest.Blob.newBuilder()
                        .setRepository(contents.getRepository())
                        .setDigest(digest.toString()))
                .setMayBypassStore(mayBypassStore)
                .build();
    }

    private int beginTurn() {
        synchronized (turns) {
            holding++;
            return released;
        }
    }

    private void endTurn(boolean hadSpace) {
        synchronized (turns) {
            holding--;
            released += hadSpace ? 1 : 0;
            turns.notifyAll();
        }
    }

    /** Returns false if no other blob has space to release. */
    private boolean awaitRelease(int releasedBefore) throws InterruptedException {
        synchronized (turns) {
            while (released == releasedBefore && holding > 0) {
                turns.wait();
            }
            return released != releasedBefore;
        }
    }

    /** The daemon may take a single blob for a layer, also a config. */
    private void report(ImagePullEvent event, ContentPart part) {
        if (event.hasBlob() && !event.getBlob().getReason().equals(Reason.STORE_FULL.toString())) {
            progress.event(event.toBuilder()
                    .setBlob(event.getBlob().toBuilder().setRole(part.role().toString()))
                    .build());
        } else if (event.hasPrivateFile()) {
            hasPrivateBlob = true;
        } else if (event.hasQueued()) {
            progress.event(event);
        }
    }

    /** Reads and verifies a manifest of the name. */
    byte[] manifest(Digest digest) throws CommandFailed {
        try {
            return readStored(digest, ManifestJson.BYTES_MAX);
        } catch (CommandFailed e) {
            if (!e.is(Reason.NOT_HELD)) {
                throw e;
            }
            return fetchAll(digest, ManifestJson.BYTES_MAX, _ -> {});
        }
    }

    /** Downloads, reads and verifies the config. */
    byte[] config(ContentPart part) throws CommandFailed {
        return fetchAll(part.digest(), ImageConfig.BYTES_MAX, event -> report(event, part));
    }

    private byte[] fetchAll(Digest digest, int bytesMax, Consumer<ImagePullEvent> events) throws CommandFailed {
        try (PullStream call = daemon.fetch(request(digest, true), events)) {
            if (call.await().isEmpty()) {
                call.checkArrived();
                return readStored(digest, bytesMax);
            }
            byte[] bytes = call.data().readNBytes(bytesMax);
            var _ = Verification.of(digest, ByteBuffer.wrap(bytes));
            return bytes;
        } catch (CommandFailed e) {
            throw e;
        } catch (IOException | DigestMismatch e) {
            throw new CommandFailed(ExitCode.FAILED, e.getMessage() + ": see ringpull trace " + digest);
        }
    }

    private byte[] readStored(Digest digest, int bytesMax) throws CommandFailed {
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
    Optional<Digest> findPoints(ContentPart layer) {
        try {
            return daemon.findPoints(layer.digest());
        } catch (CommandFailed e) {
            return Optional.empty();
        }
    }

    /** The daemon accepts one upload of a user at a time. */
    synchronized void sharePoints(ContentPart layer, InputStream points) throws InterruptedException {
        try {
            daemon.sharePoints(layer.digest(), points);
        } catch (IOException e) {
            // The next build records them again.
        }
    }
}
