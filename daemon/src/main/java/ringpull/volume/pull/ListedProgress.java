package ringpull.volume.pull;

import java.util.Optional;
import ringpull.api.client.CommandFailed;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ResolveRequest;
import ringpull.volume.folder.PlacedLayer;

/** The command's part in writing the files of buckets and shares. Only {@link #options} is called by several threads. */
public interface ListedProgress {
    /** The fields of a file's request that come from the command's options. */
    ResolveRequest options(PullTarget file) throws CommandFailed;

    /** Receives the events of a file's download. */
    void downloads(ImagePullEvent event);

    /** The command has read this file itself. */
    void copied(PlacedLayer file);

    /**
     * Receives the outcome of a file that the daemon is responsible for. An exception ends the copy.
     *
     * @param failure present if the daemon has refused it. The report has any other failure of its download
     */
    void ended(PullTarget file, PullReport report, PlacedLayer placed, Optional<CommandFailed> failure)
            throws CommandFailed;
}
