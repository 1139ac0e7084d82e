package ringpull.volume.squashfs;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.function.Consumer;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.api.client.PullStream;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Verification;
import ringpull.core.layer.Declined;
import ringpull.core.layer.Input;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.ManifestJson;
import ringpull.host.os.Descriptor;
import ringpull.v1.Contents;
import ringpull.v1.FetchRequest;
import ringpull.v1.ImagePullEvent;
import ringpull.volume.pull.StoreReader;

/** The blobs of one repository, from descriptors that the daemon lends or through its control socket, because an ordinary user cannot open the store. Thread-safe. */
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
        try (StoreReader store = new StoreReader(daemon);
                Descriptor lent = store.borrowFile(part).orElse(null)) {
            Input blob = lent == null ? open(part.digest()) : open(lent);
            T result = use.of(
                    (direct, offset) -> {
                        int read = blob.read(direct, offset);
                        progress.advanced();
                        return read;
                    },
                    true);
            daemon.unpin(part.digest());
            return result;
        } catch (Declined | Build.Misguessed e) {
            boolean mayBeDamage = !(e instanceof Declined declined)
                    || declined.kind() == Declined.Kind.MALFORMED
                    || declined.kind() == Declined.Kind.MISMATCH;
            if (mayBeDamage) {
                var _ = daemon.lend(
                        part.digest(), false); // verifies the stored file, so that the next attempt gets a sound one
            }
            throw e;
        }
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
            return daemon.readWhole(digest, ManifestJson.BYTES_MAX);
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
                return daemon.readWhole(digest, bytesMax);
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

    private static Input open(Descriptor lent) {
        return (direct, offset) -> {
            try {
                return lent.read(direct, offset);
            } catch (IOException e) {
                throw new CommandFailed(
                        ExitCode.FAILED,
                        Reason.STORE_FAILED.toString(),
                        "cannot read a layer in the store (" + e.getMessage() + "): check the node's disk");
            }
        };
    }

    private Input open(Digest digest) {
        return (direct, offset) -> {
            ByteString bytes = daemon.read(digest, offset, direct.remaining());
            bytes.copyTo(direct);
            return bytes.size();
        };
    }
}
