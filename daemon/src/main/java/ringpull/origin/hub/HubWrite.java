package ringpull.origin.hub;

import java.util.Map;
import ringpull.origin.http.HttpBody;

/**
 * A client's request that may change something at the hub: it is sent once, and nothing of it is kept.
 *
 * @param headers with the client's own token
 */
public record HubWrite(String method, HubPath path, Map<String, String> headers, HttpBody body) {
    public HubWrite {
        headers = Map.copyOf(headers);
    }

    @Override
    public String toString() {
        return method + " " + path; // the rest may hold credentials
    }
}
