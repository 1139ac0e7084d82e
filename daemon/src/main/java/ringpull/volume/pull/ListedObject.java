package ringpull.volume.pull;

import java.io.IOException;
import java.util.Optional;
import java.util.function.Consumer;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.core.blob.Reference;
import ringpull.origin.bucket.BucketObject;
import ringpull.origin.url.FileLink;
import ringpull.origin.url.RemoteFile;
import ringpull.v1.Contents;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ResolveRequest;
import ringpull.volume.list.Original;

/** An object of a bucket. The daemon gets signed URLs or access tokens for it, and never a key. */
record ListedObject(BucketObject object) implements ListedFile {
    /** Checking the right to read a smaller object takes as long as comparing it. */
    private static final int VERSIONED_BYTES_MIN = 256 << 10;

    private static final int SMALL_BYTES_MAX = 1 << 20;

    @Override
    public Reference reference() {
        return new Reference.Bucket(object.name());
    }

    @Override
    public String name() {
        return object.fileName();
    }

    @Override
    public long sizeBytes() {
        return object.sizeBytes();
    }

    /** Whether round trips take most of its download, so that it is part of a batch. */
    boolean isSmall() {
        return sizeBytes() <= SMALL_BYTES_MAX;
    }

    @Override
    public int mode() {
        return 0666;
    }

    @Override
    public Original original() {
        try {
            return sizeBytes() > VERSIONED_BYTES_MIN && object.hasEtag()
                    ? Original.UNLISTED.withVersion(
                            Optional.of("object " + object.versionName().wireName()))
                    : Original.UNLISTED;
        } catch (IOException e) {
            return Original.UNLISTED; // the download reports it
        }
    }

    @Override
    public Contents resolve(ControlClient daemon, ResolveRequest.Builder request, Consumer<ImagePullEvent> listener)
            throws CommandFailed {
        Contents contents = daemon.resolve(describeIn(request).build(), listener);
        if (contents.hasUrlVersion()) {
            check(contents.getUrlVersion());
        }
        return contents;
    }

    /** Adds a new link, and what the listing says. */
    ResolveRequest.Builder describeIn(ResolveRequest.Builder request) throws CommandFailed {
        return BucketLister.send(() -> {
            if (request.getDigest().isEmpty()) {
                object.digest().ifPresent(digest -> request.setDigest(digest.toString()));
            }
            FileLink link = object.link();
            // A digest identifies the version already.
            return request.setUrl(link.url())
                    .setBearer(link.bearer())
                    .setPrivateUrl(link.isPrivate())
                    .setRenews(true)
                    .setIsSmall(isSmall())
                    .setLacksChecksumFile(object.lacksChecksumFile())
                    .setWantsUrlVersion(request.getDigest().isEmpty());
        });
    }

    Contents.UrlVersion listedVersion() {
        return Contents.UrlVersion.newBuilder()
                .setSizeBytes(sizeBytes())
                .setValidator(object.validator())
                .build();
    }

    /** Fails unless the server has sent the listed version. */
    void check(Contents.UrlVersion sent) throws CommandFailed {
        var _ = BucketLister.send(() -> {
            object.checkListed(new RemoteFile.Version(sent.getSizeBytes(), sent.getValidator()));
            return sent;
        });
    }

    @Override
    public Optional<FileLink> renewedLink() {
        return object.renewedLink();
    }

    /** The right to list a bucket proves nothing, so its server must answer for the object. */
    @Override
    public boolean mayRead(Resolution resolution) throws IOException, InterruptedException {
        return resolution.run().hasUrlVersion() || object.digest().isPresent();
    }

    @Override
    public String advice() {
        return object.problem().isEmpty() ? "" : "; " + object.problem();
    }
}
