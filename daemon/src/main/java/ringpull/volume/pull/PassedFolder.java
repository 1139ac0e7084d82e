package ringpull.volume.pull;

import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.core.blob.Digest;
import ringpull.origin.bucket.BucketFiles;
import ringpull.origin.bucket.BucketObject;
import ringpull.v1.ListObjectsRequest;
import ringpull.v1.PinRequest;

/** Passes the listing of a bucket's folder to the daemon, which lacks the credentials to list it. */
public record PassedFolder(Listing listing) {
    /** The control socket takes requests of 64 KiB. */
    private static final int REQUEST_BYTES = 56 << 10;

    private BucketFiles objects() {
        return listing.objects().orElseThrow();
    }

    /** Lets {@code holders} and {@code trace} on this connection ask about the name. */
    public void describeTo(ControlClient daemon) throws CommandFailed {
        send(daemon, Map.of());
    }

    /**
     * Has the daemon record the folder, and returns its name and version. Fails if the folder has changed since it was listed.
     *
     * @param digests by the name of each file, all of which this connection has pulled
     */
    public PinRequest record(ControlClient daemon, Map<String, String> digests) throws CommandFailed {
        String name = listing.name();
        if (digests.containsKey(name)) { // a single object, which its download has recorded
            return PinRequest.newBuilder()
                    .setName(name)
                    .setVersion(digests.get(name))
                    .build();
        }
        listing.check().run();
        send(daemon, digests);
        return PinRequest.newBuilder()
                .setName(name)
                .setVersion(objects().version())
                .build();
    }

    private void send(ControlClient daemon, Map<String, String> digests) throws CommandFailed {
        ListObjectsRequest.Builder request = ListObjectsRequest.newBuilder()
                .setName(listing.name())
                .setVersion(objects().version());
        int sizeBytes = 0;
        for (BucketObject file : objects().files()) {
            ListObjectsRequest.Object object = BucketLister.send(() -> describe(file, digests));
            request.addObjects(object);
            sizeBytes += object.getSerializedSize() + Integer.BYTES;
            if (sizeBytes > REQUEST_BYTES) {
                daemon.listObjects(request.build());
                request.clearObjects().setContinues(true);
                sizeBytes = 0;
            }
        }
        daemon.listObjects(request.setRecord(!digests.isEmpty()).build());
    }

    private static ListObjectsRequest.Object describe(BucketObject file, Map<String, String> digests)
            throws IOException, InterruptedException {
        Optional<String> digest =
                digests.isEmpty() ? file.digest().map(Digest::toString) : Optional.ofNullable(digests.get(file.name()));
        return ListObjectsRequest.Object.newBuilder()
                .setPath(file.fileName())
                .setSizeBytes(file.sizeBytes())
                .setKey(file.versionName().wireName())
                .setDigest(digest.orElse(""))
                .build();
    }
}
