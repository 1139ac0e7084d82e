package ringpull.api.mirror.hub;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import java.util.Optional;
import ringpull.api.mirror.exchange.HubClient;
import ringpull.core.blob.Source;
import ringpull.origin.hub.HubPath;

/**
 * The URL that huggingface_hub requests after its HEAD of a file. The client files the bytes under the commit of that HEAD, so the URL
 * names the commit. It also has the mark of a download, which grants no right.
 */
final class DownloadLocation {
    /** Download links on the hub's web pages have this suffix too. */
    static final String MARK = "?download=true";

    private DownloadLocation() {}

    /** Sets the Location of the successful response to a HEAD. Returns whether the response must be a redirect instead. */
    static boolean set(HubRequest request, HttpHeaders headers) {
        headers.remove(HttpHeaderNames.LOCATION);
        HubClient client = request.client();
        // With a signature policy, the node reads another path than the client has named.
        HubPath named = request.address().hubPath();
        if (!named.isFile() || !client.isHubSince(0, 0)) {
            return false;
        }
        HubPath fixed = named.source()
                .flatMap(_ -> Optional.ofNullable(headers.get("x-repo-commit")))
                .map(named::at)
                .filter(path -> path.text().length() <= Source.Hub.CHARS_MAX)
                .orElse(named);
        if (client.resolvesRelativeLocation()) {
            int depth = (int) named.text().chars().filter(c -> c == '/').count();
            headers.set(HttpHeaderNames.LOCATION, "../".repeat(depth) + fixed + MARK);
        } else if (client.knowsSite() || client.isSiteStated()) {
            headers.set(HttpHeaderNames.LOCATION, request.endpoint().orElseThrow() + fixed + MARK);
        } else if (client.folder().isPresent() && !fixed.equals(named)) {
            // The client takes only the path from a relative redirect, and then downloads from the URL of its second
            // HEAD. So its scheme and host stay, whatever a proxy's headers say.
            headers.clear()
                    .set(
                            HttpHeaderNames.LOCATION,
                            client.folder().get() + request.address().prefix() + fixed)
                    .set(HttpHeaderNames.CONTENT_LENGTH, 0);
            return true;
        }
        return false;
    }
}
