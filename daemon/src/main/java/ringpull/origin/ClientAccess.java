package ringpull.origin;

import java.util.Optional;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Repository;

/** Registries, asked with what one client has. That goes to the registry itself alone, never to a cache before it. */
public interface ClientAccess extends ClientContent {
    /**
     * The registry's own challenge to whoever asks for this without credentials, for a client to answer. Empty if the registry
     * makes none, or if answering it through this node could show somebody a password.
     *
     * @param reference of a manifest: a tag or a digest
     */
    Optional<String> challenge(Repository repository, String reference) throws OriginException, InterruptedException;

    /**
     * What the registry has under this reference for such a client.
     *
     * @param reference a digest; of a manifest also a tag
     * @throws OriginException.Denied if it gives it nothing
     */
    Origin.TagAnswer find(Repository repository, ContentKind kind, String reference, String authorization)
            throws OriginException, InterruptedException;
}
