package ringpull.control;

import io.grpc.Status;
import java.io.IOException;
import java.util.Optional;
import ringpull.blob.Digest;
import ringpull.blob.ImageName;
import ringpull.image.Images;
import ringpull.manifest.Platform;
import ringpull.origin.OriginException;
import ringpull.url.UrlFiles;
import ringpull.v1.HoldersReply;
import ringpull.v1.ImagePullRequest;

/** Finds out what somebody wants to pull: an image, what members have under a digest, or the file behind a URL. */
final class WantedPull {

    private static final int URL_CHARS_MAX = 8_000;

    private final ControlServer.Sources sources;
    private final TypedDigests digests;

    WantedPull(ControlServer.Sources sources, TypedDigests digests) {
        this.sources = sources;
        this.digests = digests;
    }

    PullCall.Pull find(ImagePullRequest request, Optional<Platform> platform) {
        if (!request.getUrl().isEmpty()) {
            return progress -> file(request, progress);
        }
        String text = request.getImage();
        Optional<Digest> digest = digests.find(text);
        if (digest.isEmpty()) {
            ImageName image = ControlService.imageName(text);
            return progress -> sources.images().pull(image, platform, progress);
        }
        HoldersReply.Blob held = held(digest.get());
        if (held.getHoldersTotal() == 0) {
            throw Status.NOT_FOUND
                    .withDescription("no member of the ring has " + digest.get()
                            + ": ringpull add gives it to the ring, and for a registry write"
                            + " registry/repository@sha256:...")
                    .asRuntimeException();
        }
        return progress -> sources.images().pull(digest.get(), held.getSizeBytes(), platform, progress);
    }

    private Images.Pulled file(ImagePullRequest request, UrlFiles.Progress progress) throws InterruptedException {
        if (request.getUrl().length() > URL_CHARS_MAX) {
            throw ControlService.invalid("a URL has at most " + URL_CHARS_MAX + " characters");
        }
        try {
            Optional<Digest> digest = Optional.of(request.getDigest())
                    .filter(text -> !text.isEmpty())
                    .map(Digest::parse);
            return sources.urls().pull(request.getUrl(), request.getImage(), digest, progress);
        } catch (IllegalArgumentException e) {
            throw ControlService.invalid(String.valueOf(e.getMessage()));
        } catch (OriginException | IOException e) {
            Status status = e instanceof OriginException.NotFound ? Status.NOT_FOUND : Status.FAILED_PRECONDITION;
            String cure = e instanceof OriginException.Denied
                    ? ": check the credentials, and that they have not expired"
                    : "";
            throw status.withDescription(e.getMessage() + cure).asRuntimeException();
        }
    }

    private HoldersReply.Blob held(Digest digest) {
        return new HoldersAnswer(sources.membership(), sources.holders(), sources.store())
                .of(digest)
                .getBlobs(0);
    }
}
