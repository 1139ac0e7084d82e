package ringpull.volume.pull;

import java.io.IOException;
import java.util.Optional;
import java.util.function.Consumer;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.core.blob.Reference;
import ringpull.origin.url.FileLink;
import ringpull.v1.Contents;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ResolveRequest;
import ringpull.volume.list.Original;

/** A file of a bucket or a share, in the version that the command has listed with its own rights. */
public sealed interface ListedFile permits ListedObject, ListedPath {
    Reference reference();

    /** Its path in the target folder. */
    String name();

    long sizeBytes();

    /** The permissions of its copy, before the umask. */
    int mode();

    /** Describes it for the record of its copy. */
    Original original();

    /** Gives the daemon a link to the file. Fails if the file is no longer as it was listed. */
    Contents resolve(ControlClient daemon, ResolveRequest.Builder request, Consumer<ImagePullEvent> listener)
            throws CommandFailed;

    /** Replaces a link that has expired. Empty if that is impossible. */
    default Optional<FileLink> renewedLink() {
        return Optional.empty();
    }

    /** Whether the source confirms, without a download, that the caller may read this version. */
    boolean mayRead(Resolution resolution) throws IOException, InterruptedException;

    /** Advice to append to the message of a failed download; may be empty. */
    default String advice() {
        return "";
    }

    /** Calls {@link #resolve} with the command's options. */
    interface Resolution {
        Contents run() throws CommandFailed;
    }
}
