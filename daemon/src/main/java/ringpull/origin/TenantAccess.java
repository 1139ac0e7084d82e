package ringpull.origin;

import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Repository;

/** Asks a registry on behalf of a Pod, without any of this node's credentials. The calls block. */
public interface TenantAccess {
    /**
     * Logs in to read a repository.
     *
     * @param reference a manifest's tag or digest
     * @param dockerConfig the text of a pull secret; empty for an anonymous login
     * @return the Authorization header; empty if the registry asks for none
     * @throws OriginException.Denied also if the secret has no entry for the repository
     */
    String logIn(Repository repository, String reference, String dockerConfig)
            throws OriginException, InterruptedException;

    /** Whether a pull secret has a usable entry for the repository. Sends no request. */
    boolean hasLogin(Repository repository, String dockerConfig);

    /**
     * Looks up a tag or a digest.
     *
     * @param authorization from {@link #logIn}
     */
    Origin.TagAnswer confirm(Repository repository, ContentKind kind, String reference, String authorization)
            throws OriginException, InterruptedException;

    /** Fails if the registry is excluded, or if every request to it would carry a credential of this node. */
    void checkRegistry(Repository repository) throws OriginException;

    /** Fails if a request for this URL would carry a credential of this node. */
    void checkUrl(String url) throws OriginException.Forbidden;
}
