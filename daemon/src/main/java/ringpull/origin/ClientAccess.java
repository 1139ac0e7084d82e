package ringpull.origin;

import java.util.Optional;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Repository;

/** Sends requests with one client's credentials. They go only to the registry itself, never to a cache in front of it. */
public interface ClientAccess {
    /**
     * The registry's challenge for an anonymous request, to be forwarded to a client. Empty if there is none.
     *
     * @param reference a manifest's tag or digest
     * @throws OriginException.Forbidden if answering it through this node could expose a password; the message names the fix
     */
    Optional<String> challenge(Repository repository, String reference) throws OriginException, InterruptedException;

    /** Whether the registry asks a client for a login before its first request for content. */
    boolean hasLogins(Repository repository) throws OriginException, InterruptedException;

    /**
     * Looks up a reference with the client's credentials.
     *
     * @param reference a digest, or a manifest's tag
     * @throws OriginException.Denied if the registry refuses the client
     */
    Origin.TagAnswer find(Repository repository, ContentKind kind, String reference, String authorization)
            throws OriginException, InterruptedException;
}
