package ringpull.control;

import io.grpc.stub.ServerCallStreamObserver;
import ringpull.hub.ModelFiles;
import ringpull.image.ImageFailed;
import ringpull.image.Images;
import ringpull.image.PartProgress;
import ringpull.manifest.ImagePart;
import ringpull.url.UrlFiles;
import ringpull.v1.ImagePullEvent;

/** One pull for one caller: its progress as events. Progress arrives from several threads and leaves one by one. */
final class PullCall implements UrlFiles.Progress {
    private final ServerCallStreamObserver<ImagePullEvent> call;

    PullCall(ServerCallStreamObserver<ImagePullEvent> call) {
        this.call = call;
    }

    /** Brings what it is about, and tells how far that is. */
    interface Pull {
        Images.Pulled run(UrlFiles.Progress progress) throws ImageFailed, InterruptedException;
    }

    void run(Pull pull) throws ImageFailed, InterruptedException {
        Images.Pulled pulled = pull.run(this);
        int failed = (int) pulled.parts().stream()
                .filter(part -> part.state() == PartProgress.State.FAILED)
                .count();
        String note = pulled.image()
                .earlier()
                .map(earlier -> "the tag may mean something else by now: " + earlier)
                .orElse("");
        send(ImagePullEvent.newBuilder()
                .setResult(ImagePullEvent.Result.newBuilder()
                        .setImage(
                                pulled.image().name().repository().known().isEmpty()
                                        ? ""
                                        : pulled.image().name().toString())
                        .setRoot(pulled.image().root().toString())
                        .setFailed(failed)
                        .setNote(note))
                .build());
        complete();
    }

    /** It waits, and so many others begin before it. */
    void tellAhead(int pulls) {
        send(ImagePullEvent.newBuilder()
                .setQueued(ImagePullEvent.Queued.newBuilder().setAhead(pulls))
                .build());
    }

    /** A file of which nobody says what it is counts as one that failed. */
    void run(Images images, ModelFiles model) throws InterruptedException {
        int failed = 0;
        for (ModelFiles.File file : model.files()) {
            if (model.source(file).isEmpty()) {
                failed++;
                send(ImagePullEvent.newBuilder()
                        .setBlob(ImagePullEvent.Blob.newBuilder()
                                .setRole(ImagePart.Role.LAYER.toString())
                                .setSizeBytes(file.sizeBytes())
                                .setState(ImagePullEvent.State.FAILED)
                                .setNote(file.path() + ": " + file.note()))
                        .build());
            }
        }
        failed += (int) images.pull(model.parts(), this).stream()
                .filter(part -> part.state() == PartProgress.State.FAILED)
                .count();
        send(ImagePullEvent.newBuilder()
                .setResult(ImagePullEvent.Result.newBuilder()
                        .setImage(model.name().toString())
                        .setRoot(model.commit())
                        .setFailed(failed))
                .build());
        complete();
    }

    /** As a blob without a digest. */
    @Override
    public void reads(long receivedBytes, long sizeBytes) {
        if (call.isReady()) {
            send(ImagePullEvent.newBuilder()
                    .setBlob(ImagePullEvent.Blob.newBuilder()
                            .setRole("file")
                            .setState(ImagePullEvent.State.RUNNING)
                            .setReceivedBytes(receivedBytes)
                            .setSizeBytes(sizeBytes))
                    .build());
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
    public void accept(PartProgress progress) {
        // A caller that reads slowly misses steps in between, never an end: so what waits for it is bounded.
        if (progress.state() != PartProgress.State.RUNNING || call.isReady()) {
            ImagePart part = progress.part();
            send(ImagePullEvent.newBuilder()
                    .setBlob(ImagePullEvent.Blob.newBuilder()
                            .setDigest(part.digest().toString())
                            .setSizeBytes(part.sizeBytes())
                            .setReceivedBytes(progress.receivedBytes())
                            .setRole(part.role().toString())
                            .setPlatform(part.platform())
                            .setState(state(progress.state()))
                            .setSource(progress.source())
                            .setPeerBytes(progress.peerBytes())
                            .setOriginBytes(progress.originBytes())
                            .setNote(progress.note()))
                    .build());
        }
    }

    private synchronized void send(ImagePullEvent event) {
        call.onNext(event);
    }

    private synchronized void complete() {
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
