package ringpull.api.mirror.hub;

import com.google.common.base.CharMatcher;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.api.early.EarlyMounts;
import ringpull.origin.hub.HubPath;

/**
 * The target of a request for the model hub, which is served at the root, under {@code /hf}, and at the endpoints of mounts.
 *
 * @param prefix the path of the client's endpoint, with a trailing slash
 * @param path the rest, with the query
 */
record HubAddress(String prefix, String path) {
    static final String ROOT = "/";
    private static final String FOLDER = "/hf/";

    private static final Pattern MOUNT = Pattern.compile("(?:/hf)?" + EarlyMounts.ENDPOINT + "([\\w$()-]{1,64})/");

    /** Requests are forwarded with their credentials, so a registry's paths must never count as the hub's. */
    private static final Pattern OF_REGISTRY = Pattern.compile("v[12]/|api/v[0-9]");

    private static final Pattern OF_HUB = Pattern.compile("api/|_xet/|papers/|uploads$|oauth/(?:token|device|revoke)$"
            + "|(?:[^/?]+/){1,3}(?:resolve/|raw/|info/refs|info/lfs/|git-(?:upload|receive)-pack$)");

    /** Empty if the request is not for the hub. */
    static Optional<HubAddress> of(String uri) {
        if (!uri.startsWith(ROOT)) {
            return Optional.empty();
        }
        Matcher mount = MOUNT.matcher(uri);
        String prefix = mount.lookingAt() ? mount.group() : uri.startsWith(FOLDER) ? FOLDER : ROOT;
        // Some loaders keep a final slash of HF_ENDPOINT.
        String path = CharMatcher.is('/').trimLeadingFrom(uri.substring(prefix.length()));
        boolean isOfHub = !prefix.equals(ROOT)
                || (!OF_REGISTRY.matcher(path).lookingAt()
                        && OF_HUB.matcher(path).lookingAt());
        return isOfHub ? Optional.of(new HubAddress(prefix, path)) : Optional.empty();
    }

    /** The ID of the mount whose endpoint this is. It may be a Pod's variable that was not expanded. */
    Optional<String> mountId() {
        return Optional.of(MOUNT.matcher(prefix)).filter(Matcher::matches).map(mount -> mount.group(1));
    }

    boolean isDownload() {
        return path.endsWith(DownloadLocation.MARK);
    }

    /** @throws IllegalArgumentException if the path is not valid */
    HubPath hubPath() {
        return new HubPath(isDownload() ? path.substring(0, path.length() - DownloadLocation.MARK.length()) : path);
    }
}
