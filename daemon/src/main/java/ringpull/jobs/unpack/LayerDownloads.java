package ringpull.jobs.unpack;

import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import ringpull.catalog.grant.AccessGrants;
import ringpull.catalog.image.PartProgress;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Wait;
import ringpull.core.manifest.ImagePart;
import ringpull.store.StoredBlob;

/**
 * Downloads layers with exactly the rights that the client would have at the mirror. A layer is found only by its digest in the
 * client's repository, never by its diffID, which any config can name. Thread-safe.
 *
 * @param authorization the client's Authorization header
 * @param onProgress called when bytes have arrived
 */
record LayerDownloads(
        Unpacking.Services services, Repository repository, Optional<String> authorization, Runnable onProgress) {
    /** A smaller layer has no restart points worth asking the ring for. */
    private static final long POINTS_BYTES_MIN = 2 << 20;

    sealed interface Result {
        /** @param name the layer's name in the store, which differs from its digest if it is private */
        record Stored(Digest name, Path file, Optional<Path> points) implements Result {}

        record Failed(String why) implements Result {}
    }

    Result download(ImagePart layer) throws InterruptedException {
        AccessGrants grants = services.privateImages().grants();
        if (authorization.isEmpty()
                || !grants.isPrivate(repository, authorization)
                || services.blobs().isHeld(layer.digest())) {
            Result open = download(layer, repository);
            if (authorization.isEmpty() || open instanceof Result.Stored) {
                return open;
            }
        }
        return switch (grants.ask(repository, ContentKind.BLOB, layer.digest().toString(), authorization)) {
            case AccessGrants.Answer.Granted(Grant grant) ->
                download(ImagePart.file(services.privateImages().name(grant), layer.sizeBytes()), grant);
            case AccessGrants.Answer.Refused(var _, String why) -> new Result.Failed(why);
            case AccessGrants.Answer.Challenge _ -> new Result.Failed("the client's token has expired");
        };
    }

    private Result download(ImagePart layer, Source source) throws InterruptedException {
        Digest name = layer.digest();
        Future<Optional<StoredBlob>> points = Tasks.start(
                "unpack-points",
                () -> layer.sizeBytes() < POINTS_BYTES_MIN
                        ? Optional.empty()
                        : services.points().find(name));
        try {
            AtomicLong received = new AtomicLong();
            PartProgress end = services.images()
                    .pull(Map.of(layer, source), part -> {
                        if (received.getAndSet(part.receivedBytes()) != part.receivedBytes()) {
                            onProgress.run();
                        }
                    })
                    .getFirst();
            if (end.state() == PartProgress.State.FAILED) {
                return new Result.Failed(end.note());
            }
            return new Result.Stored(
                    name,
                    services.store().fileOf(name),
                    Tasks.tryWithin(services.timeouts().of(Wait.POINTS), points)
                            .flatMap(found -> found)
                            .map(blob -> services.store().fileOf(blob.digest())));
        } finally {
            points.cancel(true);
        }
    }
}
