package ringpull.cluster.gateway;

import java.util.Optional;
import ringpull.core.blob.Source;
import ringpull.origin.Origin;
import ringpull.origin.PublicContent;

/** What this node downloads for other members. Thread-safe. */
public interface GatewayPolicy {
    /** Why this node does not download a source for other members, with the fix; empty if it does. */
    Optional<String> refusal(Source source);

    /** The origin that serves a source that is not refused. It never uses a gateway, so requests cannot loop. */
    Origin origin(Source source);

    /** The registries, without this node's credentials even if it lends them. It never uses a gateway either. */
    PublicContent publicContent();

    /** Whether this node needs a gateway for a source itself. If not, starts a check of its route. Does not block. */
    boolean hasLostRoute(Source source);

    /** Identifies the credentials that {@link #origin} uses for a source; empty if it uses none. */
    String credentialId(Source source);
}
