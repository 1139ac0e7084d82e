package ringpull.origin.hub;

import java.util.Map;
import java.util.Optional;
import ringpull.origin.RequestKind;

/**
 * A read request of one client.
 *
 * @param authorization the client's own token
 * @param headers the client's other headers that are forwarded, such as Range and User-Agent
 */
public record HubRead(HubPath path, boolean head, Optional<String> authorization, Map<String, String> headers) {
    public HubRead {
        headers = Map.copyOf(headers);
    }

    /** A request without other headers. */
    public HubRead(HubPath path, boolean head, Optional<String> authorization) {
        this(path, head, authorization, Map.of());
    }

    @Override
    public String toString() {
        return (head ? "HEAD " : "GET ") + path; // without the token
    }

    RequestKind kind() {
        return RequestKind.ofHub(path.text()).with(authorization);
    }
}
