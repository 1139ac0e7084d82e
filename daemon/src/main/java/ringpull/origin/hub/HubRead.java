package ringpull.origin.hub;

import java.util.Map;
import java.util.Optional;

/**
 * A read request of one client.
 *
 * @param authorization the client's own token
 * @param range the client's Range and If-Range headers, if any
 */
public record HubRead(HubPath path, boolean head, Optional<String> authorization, Map<String, String> range) {
    public HubRead {
        range = Map.copyOf(range);
    }

    /** A request without a range. */
    public HubRead(HubPath path, boolean head, Optional<String> authorization) {
        this(path, head, authorization, Map.of());
    }

    @Override
    public String toString() {
        return (head ? "HEAD " : "GET ") + path; // without the token
    }
}
