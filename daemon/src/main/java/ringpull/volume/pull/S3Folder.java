package ringpull.volume.pull;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.core.blob.Digest;
import ringpull.core.files.PathFilter;
import ringpull.origin.s3.S3Objects;
import ringpull.v1.ListObjectsRequest;

/** The selected files of an {@code s3://} name, for commands that treat them as one version of one name. */
public record S3Folder(String name, PathFilter filter, List<PullTarget> files) {
    /** The control socket takes requests of 64 KiB. */
    private static final int REQUEST_BYTES = 56 << 10;

    public static S3Folder list(S3Lister lister, String name, PathFilter filter) throws CommandFailed {
        return new S3Folder(name, filter, lister.list(name, filter));
    }

    /** False for a single object. */
    public boolean isFolder() {
        return !files.getFirst().name().equals(name);
    }

    private String version() {
        return S3Objects.version(
                files.stream().map(file -> file.object().orElseThrow()).toList());
    }

    /** Lets {@code holders} and {@code trace} on this connection ask about the name. */
    public void describeTo(ControlClient daemon) throws CommandFailed {
        send(daemon, name, Map.of());
    }

    /**
     * Has the daemon record the folder, and returns its version. Fails if the folder has changed since it was listed.
     *
     * @param digests by the name of each file, all of which this connection has pulled
     */
    public String record(ControlClient daemon, S3Lister lister, Map<String, String> digests) throws CommandFailed {
        checkUnchanged(lister);
        send(daemon, recordedName(), digests);
        return version();
    }

    /** See {@link ListingCheck}. A single object is one version anyway. */
    public void checkUnchanged(S3Lister lister) throws CommandFailed {
        if (isFolder() && !list(lister, name, filter).version().equals(version())) {
            throw new CommandFailed(ExitCode.FAILED, S3Objects.changed(name));
        }
    }

    /** A whole bucket may be written without the slash. */
    public String recordedName() {
        return name.endsWith("/") ? name : name + "/";
    }

    private void send(ControlClient daemon, String as, Map<String, String> digests) throws CommandFailed {
        ListObjectsRequest.Builder request =
                ListObjectsRequest.newBuilder().setName(as).setVersion(version());
        int sizeBytes = 0;
        for (PullTarget file : files) {
            ListObjectsRequest.Object object = describe(file.object().orElseThrow(), digests);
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

    private static ListObjectsRequest.Object describe(S3Objects.File file, Map<String, String> digests)
            throws CommandFailed {
        try {
            Optional<String> digest = digests.isEmpty()
                    ? file.digest().map(Digest::toString)
                    : Optional.ofNullable(digests.get(file.name()));
            return ListObjectsRequest.Object.newBuilder()
                    .setPath(file.fileName())
                    .setSizeBytes(file.sizeBytes())
                    .setKey(file.versionName().wireName())
                    .setDigest(digest.orElse(""))
                    .build();
        } catch (IOException e) {
            throw new CommandFailed(ExitCode.FAILED, String.valueOf(e.getMessage()));
        } catch (InterruptedException e) {
            throw new CommandFailed(ExitCode.FAILED, "interrupted");
        }
    }
}
