package ringpull.catalog.hub;

import java.time.Duration;
import java.util.Optional;
import ringpull.core.manifest.ContentPart;
import ringpull.origin.hub.CommitFiles;
import ringpull.origin.hub.HubRepository;

/**
 * The file lists that this node knows. A list that was read with a token is found only with that token, until the hub refuses it.
 * Thread-safe.
 */
public interface Commits {
    /** Returns the list of a commit, if it is on this node. */
    Optional<CommitFiles> find(HubRepository repository, String commit, Optional<String> authorization)
            throws InterruptedException;

    /** Returns the list that a revision last resolved to for this token. Does not block. */
    Optional<Known> granted(HubRepository repository, String revision, String authorization);

    /**
     * Records a list. With a token, this also records that the token may read the files.
     *
     * @param revision has just resolved to this commit, or is the commit
     * @return the blob that holds the list; empty if it is kept only in memory
     */
    Optional<ContentPart> keep(
            HubRepository repository, String revision, CommitFiles files, Optional<String> authorization);

    /** @param age the time since the hub confirmed the list */
    record Known(CommitFiles files, Duration age) {}
}
