package ringpull.api.control;

import com.google.protobuf.ByteString;
import io.grpc.stub.ServerCallStreamObserver;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import ringpull.catalog.hub.ModelFiles;
import ringpull.catalog.image.PartProgress;
import ringpull.catalog.url.UrlFiles;
import ringpull.core.blob.Digest;
import ringpull.core.manifest.ContentPart;
import ringpull.v1.Contents;
import ringpull.v1.ImagePullEvent;

/** Sends the progress of one pull to its caller. Thread-safe: events are sent one at a time. */
final class PullCall implements UrlFiles.Progress {
    /** A pull of more blobs than this waits for a caller that does not read its events. */
    private static final int UNREAD_EVENTS_MAX = 4_096;

    private final ServerCallStreamObserver<ImagePullEvent> call;

    /** Whether the caller gets a file as events if the store has no space for it. */
    private final boolean mayBypassStore;

    private final Map<Digest, PartProgress> unreported = ConnectionPins.granted().unreported;

    private boolean completed;
    private int unreadEvents;

    /** Must be created before the service method returns. */
    PullCall(ServerCallStreamObserver<ImagePullEvent> call, boolean mayBypassStore) {
        this.call = call;
        this.mayBypassStore = mayBypassStore;
        call.setOnReadyHandler(this::wake);
    }

    boolean mayBypassStore() {
        return mayBypassStore;
    }

    /** Sends what a name consists of, and ends the call. */
    void finish(Contents contents) {
        send(ImagePullEvent.newBuilder().setContents(contents).build());
        complete();
    }

    /** Sends the result, and ends the call. */
    void finish(String image, String root, int failed, String note) {
        send(ImagePullEvent.newBuilder()
                .setResult(ImagePullEvent.Result.newBuilder()
                        .setImage(image)
                        .setRoot(root)
                        .setFailed(failed)
                        .setNote(note))
                .build());
        complete();
    }

    /** Reports that the pull is queued behind this many others. */
    void reportQueuePosition(int pulls) {
        send(ImagePullEvent.newBuilder()
                .setQueued(ImagePullEvent.Queued.newBuilder().setAhead(pulls))
                .build());
    }

    void reportTurn() {
        send(ImagePullEvent.newBuilder().setTurn(true).build());
    }

    static Contents.File file(ModelFiles.File file) {
        Contents.File.Builder listed =
                Contents.File.newBuilder().setPath(file.path()).setSizeBytes(file.sizeBytes());
        return (file.isAvailable()
                        ? listed.setDigest(text(file.digest().orElseThrow()))
                        : listed.setReason(file.reason().toString()).setNote(file.note()))
                .build();
    }

    /** Completes the listed file of a URL. */
    void downloaded(ContentPart file) {
        send(ImagePullEvent.newBuilder()
                .setFile(file(new ModelFiles.File("", file.sizeBytes(), Optional.of(file.digest()))))
                .build());
    }

    /** Asks the caller for a new URL. Returns false if the call has ended. */
    synchronized boolean expired(String id) {
        boolean isOpen = !completed && !call.isCancelled();
        if (isOpen) {
            send(ImagePullEvent.newBuilder().setExpired(id).build());
        }
        return isOpen;
    }

    /** Tells the name of a private blob's file, so that root can share its blocks. */
    void privateFile(ContentPart blob) {
        if (blob.digest().isPrivate()) {
            send(ImagePullEvent.newBuilder()
                    .setPrivateFile(blob.digest().fileName())
                    .build());
        }
    }

    /** Announces that the file follows as {@link #data}. */
    void unstored(ContentPart file) {
        send(ImagePullEvent.newBuilder()
                .setUnstored(ImagePullEvent.Unstored.newBuilder()
                        .setDigest(text(file.digest()))
                        .setSizeBytes(file.sizeBytes()))
                .build());
    }

    /** Waits until the caller has read the previous bytes, so that a slow target disk does not fill the heap. */
    synchronized void data(ByteBuffer bytes) throws InterruptedException {
        while (!call.isReady()) {
            wait(); // a caller that disconnects interrupts this
        }
        send(ImagePullEvent.newBuilder().setData(ByteString.copyFrom(bytes)).build());
    }

    /** Events have an empty digest while it is unknown. */
    static String text(Digest digest) {
        return digest.equals(ContentPart.UNKNOWN_DIGEST) ? "" : digest.toString();
    }

    private synchronized void wake() {
        notifyAll();
    }

    /** Reported as a blob without a digest. */
    @Override
    public void reads(long receivedBytes, long sizeBytes) {
        if (call.isReady()) {
            send(ImagePullEvent.Blob.newBuilder()
                    .setRole("file")
                    .setState(ImagePullEvent.State.RUNNING)
                    .setReceivedBytes(receivedBytes)
                    .setSizeBytes(sizeBytes));
        }
    }

    @Override
    public void waitsFor(String reader) {
        if (call.isReady()) {
            send(ImagePullEvent.newBuilder()
                    .setQueued(ImagePullEvent.Queued.newBuilder().setReader(reader))
                    .build());
        }
    }

    @Override
    public void accept(PartProgress step) {
        ContentPart part = step.part();
        PartProgress progress = step.state() == PartProgress.State.HERE
                ? Objects.requireNonNullElse(unreported.remove(part.digest()), step)
                : step;
        if (mayBypassStore && progress.isStoreFull()) {
            return; // the file follows as data
        }
        // A slow caller misses progress events but no final ones, which bounds the queue.
        if (progress.state() != PartProgress.State.RUNNING || call.isReady()) {
            awaitReader();
            send(blob(part, progress));
        }
    }

    private static ImagePullEvent.Blob.Builder blob(ContentPart part, PartProgress progress) {
        return ImagePullEvent.Blob.newBuilder()
                .setDigest(text(part.digest()))
                .setSizeBytes(part.sizeBytes())
                .setReceivedBytes(progress.receivedBytes())
                .setRole(part.role().toString())
                .setPlatform(part.platform())
                .setState(state(progress.state()))
                .setSource(progress.source())
                .setPeerBytes(progress.peerBytes())
                .setOriginBytes(progress.originBytes())
                .setReusedBytes(progress.reusedBytes())
                .setReason(
                        progress.state() == PartProgress.State.FAILED
                                ? progress.reason().toString()
                                : "")
                .setNote(progress.note());
    }

    /** Reports that an object of a batch is in the store. */
    void stored(ImagePullEvent.StoredObject.Builder object, PartProgress end) {
        Digest digest = end.part().digest();
        object.setBlob(blob(end.part(), end)).setPrivateFile(digest.isPrivate() ? digest.fileName() : "");
        send(ImagePullEvent.newBuilder().setObject(object).build());
    }

    private synchronized void awaitReader() {
        unreadEvents = call.isReady() ? 0 : unreadEvents + 1;
        try {
            while (unreadEvents > UNREAD_EVENTS_MAX && !call.isReady() && !call.isCancelled()) {
                wait();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt(); // the caller has disconnected
        }
    }

    private void send(ImagePullEvent.Blob.Builder blob) {
        send(ImagePullEvent.newBuilder().setBlob(blob).build());
    }

    private synchronized void send(ImagePullEvent event) {
        call.onNext(event);
    }

    private synchronized void complete() {
        completed = true;
        call.onCompleted();
    }

    private static ImagePullEvent.State state(PartProgress.State state) {
        return switch (state) {
            case WAITING -> ImagePullEvent.State.WAITING;
            case RUNNING -> ImagePullEvent.State.RUNNING;
            case HERE -> ImagePullEvent.State.HERE;
            case DONE -> ImagePullEvent.State.DONE;
            case SKIPPED -> ImagePullEvent.State.SKIPPED;
            case FAILED -> ImagePullEvent.State.FAILED;
        };
    }
}
