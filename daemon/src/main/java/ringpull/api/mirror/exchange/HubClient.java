package ringpull.api.mirror.exchange;

import com.google.common.base.Splitter;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpVersion;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The client of a model hub, as one request describes it.
 *
 * @param version of huggingface_hub, such as 1020 for 1.20. It is 0 for a version that cannot be read
 * @param site the URL of this port as the client probably addresses it, without a final slash
 * @param isSiteStated whether {@code site} is the constant that the proxy's operator has set
 * @param folder the path that a proxy says it has removed, without a final slash; empty if that path is invalid
 * @param isSafeForToken whether the client may send its token to {@code site}: the URL is no guess, or it has TLS
 * @param declinesXet whether the request shows that the client would not use an offer of Xet
 */
public record HubClient(
        Kind kind,
        int version,
        Route route,
        Optional<String> site,
        boolean isSiteStated,
        Optional<String> folder,
        boolean isSafeForToken,
        boolean declinesXet) {
    /** The operator of a proxy sets this header to a constant. No proxy derives it from the request. */
    public static final String URL_HEADER = "X-Ringpull-Url";

    private static final Pattern PYTHON = Pattern.compile("hf_hub/(?:([0-9]{1,4})\\.([0-9]{1,3}))?");
    private static final List<String> PATIENT = List.of("git-lfs/", "llama-cpp", "curl/", "Wget/");
    private static final List<String> PROXY_HEADERS =
            List.of("Via", "Forwarded", "X-Forwarded-For", "X-Forwarded-Proto", "X-Forwarded-Host", URL_HEADER);
    private static final Pattern FOLDER = Pattern.compile("(?:/[\\w.~-]{1,100}){0,8}");
    private static final Pattern SITE = Pattern.compile("https?://[\\w.:\\[\\]-]{1,260}" + FOLDER.pattern());

    /** All but {@link #OTHER} have no timeout, or one that every received byte restarts. */
    public enum Kind {
        HUGGINGFACE_HUB,
        /** It sends the User-Agent of the huggingface_hub that has started it. */
        HF_TRANSFER,
        RUST,
        /** git-lfs, llama.cpp, curl and wget. */
        TOOL,
        OTHER
    }

    /** How the request has reached this node. */
    public enum Route {
        /** The client has named the port on which this node listens, so it has used plain HTTP. */
        DIRECT,
        /** The client has named another port. The forwarder does not change requests, but it may terminate TLS. */
        OTHER_PORT,
        /** Through a proxy. Its headers may describe an inner hop, such as the one from a balancer that terminates TLS. */
        PROXY
    }

    /** @param port on which the request has arrived */
    public static HubClient of(HttpRequest request, int port) {
        HttpHeaders headers = request.headers();
        String agent = headers.get(HttpHeaderNames.USER_AGENT, "");
        Matcher python = PYTHON.matcher(agent);
        Kind kind = PATIENT.stream().anyMatch(agent::contains) ? Kind.TOOL : Kind.OTHER;
        int version = 0;
        if (python.find()) {
            kind = headers.contains(HttpHeaderNames.ACCEPT_ENCODING) ? Kind.HUGGINGFACE_HUB : Kind.HF_TRANSFER;
            version = python.group(1) == null
                    ? 0
                    : version(Integer.parseInt(python.group(1)), Integer.parseInt(python.group(2)));
        } else if (agent.contains("hf-hub/")) {
            kind = Kind.RUST;
        }
        // Python's libraries send this header, and a proxy removes it.
        boolean lostHeader = kind == Kind.HUGGINGFACE_HUB
                && !headers.containsValue(HttpHeaderNames.CONNECTION, HttpHeaderValues.KEEP_ALIVE, true);
        boolean isProxied = lostHeader
                || request.protocolVersion().equals(HttpVersion.HTTP_1_0)
                || PROXY_HEADERS.stream().anyMatch(headers::contains);

        Optional<String> scheme = forwarded(headers, "proto").map(text -> text.toLowerCase(Locale.ROOT));
        Optional<String> statedHost = scheme.isPresent() ? forwarded(headers, "host") : Optional.empty();
        String host = statedHost.orElse(headers.get(HttpHeaderNames.HOST, ""));
        String folder = headers.get("X-Forwarded-Prefix", "").replaceFirst("/$", "");
        Optional<String> site = Optional.of(headers.get(URL_HEADER, scheme.orElse("http") + "://" + host + folder))
                .map(url -> url.replaceFirst("/$", ""))
                .filter(SITE.asMatchPredicate());
        Route route;
        if (isProxied) {
            route = Route.PROXY;
        } else {
            route = site.isPresent() && host.endsWith(":" + port) ? Route.DIRECT : Route.OTHER_PORT;
        }
        boolean isSiteStated = site.isPresent() && headers.contains(URL_HEADER);
        boolean isSafeForToken = route == Route.DIRECT
                || isSiteStated
                || site.filter(url -> url.startsWith("https:")).isPresent();
        // Since 2.8, a HEAD has this type unless HF_HUB_DISABLE_XET is set. Users of other versions can set an origin.
        boolean declinesXet = agent.contains("origin/no-xet")
                || (version >= version(2, 8)
                        && !headers.get(HttpHeaderNames.ACCEPT, "").contains("xet-fileinfo"));
        return new HubClient(
                kind,
                version,
                route,
                site,
                isSiteStated,
                Optional.of(folder).filter(FOLDER.asMatchPredicate()),
                isSafeForToken,
                declinesXet);
    }

    /** Returns what the first proxy states, in a header such as X-Forwarded-Host or in the Forwarded header of RFC 7239. */
    private static Optional<String> forwarded(HttpHeaders headers, String name) {
        String own = headers.get("X-Forwarded-" + name);
        String pairs = own == null ? headers.get("Forwarded", "") : name + "=" + own;
        return Splitter.on(';')
                .trimResults()
                .splitToStream(pairs.replaceFirst(",.*", ""))
                .filter(pair -> pair.regionMatches(true, 0, name + "=", 0, name.length() + 1))
                .map(pair -> pair.substring(name.length() + 1).replace("\"", ""))
                .findFirst();
    }

    private static int version(int major, int minor) {
        return major * 1000 + minor;
    }

    /** Whether the User-Agent is that of huggingface_hub, at least of this version. */
    public boolean isHubSince(int major, int minor) {
        return (kind == Kind.HUGGINGFACE_HUB || kind == Kind.HF_TRANSFER) && version >= version(major, minor);
    }

    public boolean isProxied() {
        return route == Route.PROXY;
    }

    /** Whether the client itself has named {@link #site}. */
    public boolean knowsSite() {
        return route == Route.DIRECT;
    }

    public boolean resolvesRelativeLocation() {
        return isHubSince(2, 6);
    }

    /** A proxy forwards only complete headers, and an unknown client may limit the total time for them. */
    public Loader.KeepAlive keepAlive() {
        if (isProxied()) {
            return Loader.KeepAlive.PIECES;
        }
        return kind == Kind.OTHER ? Loader.KeepAlive.BYTES : Loader.KeepAlive.HEADERS;
    }
}
