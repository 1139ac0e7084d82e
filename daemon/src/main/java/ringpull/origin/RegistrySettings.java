package ringpull.origin;

import java.util.Optional;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;

/** What this node knows about a registry, to explain why it fails. */
public interface RegistrySettings {
    /**
     * The header that marks a request to a mirror from {@code certs.d}. That mirror may be this daemon under another name, or one
     * that would ask this one, so a daemon refuses such requests.
     */
    String FORWARDED = "Ringpull-Forwarded";

    /** Whether the operator does not want the registry mirrored. */
    boolean isExcluded(String registry);

    /** Whether this node logs in with credentials of its own. */
    boolean hasCredentials(Repository repository);

    /** Identifies the login and the endpoints with which this node reads a source. */
    String route(Source source);

    /** The settings of the container runtime that this node could not use, with the fix. Does not block. */
    Optional<String> unused(String registry);
}
