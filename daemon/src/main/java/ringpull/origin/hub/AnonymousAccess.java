package ringpull.origin.hub;

import java.util.Map;

/** Tracks which repositories the hub refuses to clients without a token. The methods do not block. Thread-safe. */
public interface AnonymousAccess {
    /** Records the response that this node has just received for a request without a token. */
    void record(HubPath path, int status, Map<String, String> headers);

    /** Whether the hub's last known answer for the scope of this path is a refusal. */
    boolean isRefused(HubPath path);
}
