package ringpull.origin.hub;

import java.io.IOException;
import java.io.InputStream;
import java.util.Map;
import java.util.Optional;

/**
 * The hub's response to one client. It holds a connection to the hub until it is closed.
 *
 * @param headers with names in lower case
 * @param body is read from the hub on demand, and fails if the hub cuts it short
 * @param file describes the file if the hub identifies it by SHA-256; the body is then empty
 */
public record HubReply(int status, Map<String, String> headers, InputStream body, Optional<HubAnswer> file)
        implements AutoCloseable {
    /** The header that lets a client download a file from the hub's storage with Xet. */
    public static final String XET_HASH = "x-xet-hash";

    public HubReply {
        headers = Map.copyOf(headers);
    }

    /** A response without a body. */
    public HubReply(int status, Map<String, String> headers, Optional<HubAnswer> file) {
        this(status, headers, InputStream.nullInputStream(), file);
    }

    @Override
    public void close() {
        try {
            body.close();
        } catch (IOException e) {
            return; // the connection is discarded in any case
        }
    }
}
