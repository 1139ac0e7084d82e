package ringpull.origin.hub;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.origin.OriginException;
import ringpull.origin.http.EndpointAnswer;
import ringpull.origin.http.Failover;
import ringpull.origin.http.HttpAnswer;
import ringpull.origin.http.HttpEndpoint;
import ringpull.origin.http.HttpEndpoint.Purpose;
import ringpull.origin.http.StorageLinks;

/** Forwards one client's requests to the hub, and streams the responses. Nothing is stored. Blocks. Thread-safe. */
final class HubRelay {
    private static final String LENGTH = "content-length";
    private static final Pattern XET_AUTH = Pattern.compile("<([^<>]+)>\\s*;\\s*rel=\"?xet-auth");

    /** The response headers that are forwarded. The client itself follows redirects to the hub's storage. */
    private static final List<String> RELAYED = Stream.concat(
                    HubAnswer.HEADERS.stream(),
                    Stream.of(
                            "accept-ranges",
                            "cache-control",
                            "content-disposition",
                            "docker-content-digest",
                            "last-modified",
                            "lfs-authenticate",
                            "ratelimit-policy",
                            "www-authenticate",
                            "x-total-count",
                            "content-encoding",
                            "content-range",
                            "location",
                            "x-linked-etag",
                            "x-linked-size",
                            "ratelimit",
                            "retry-after",
                            "x-file-mode",
                            "x-request-id",
                            "x-xet-access-token",
                            "x-xet-cas-url",
                            "x-xet-token-expiration"))
            .toList();

    private final Failover<HttpEndpoint> heads;
    private final Failover<HttpEndpoint> bodies;
    private final HttpEndpoint writable;
    private final StorageLinks links;

    /** The arguments use separate connection pools, so that slow readers and slow uploads delay no other request. */
    HubRelay(Failover<HttpEndpoint> heads, Failover<HttpEndpoint> bodies, HttpEndpoint writable, StorageLinks links) {
        this.links = links;
        this.heads = heads;
        this.bodies = bodies;
        this.writable = writable;
    }

    /** Forwards a write and returns the hub's response. Redirects are not followed: the body cannot be resent. */
    HubReply write(HubWrite write) throws OriginException, InterruptedException {
        EndpointAnswer reached = writable.send(
                write.method(),
                write.path().text(),
                write.headers(),
                Optional.of(write.body()),
                Purpose.CONTENT,
                (_, _) -> true);
        try {
            Map<String, String> headers = headers(reached);
            headers.computeIfPresent(
                    "location",
                    (_, url) -> writable.below(url).map(path -> "/" + path).orElse(url));
            return new HubReply(
                    reached.answer().status(), headers, reached.answer().content(), Optional.empty());
        } catch (OriginException | RuntimeException e) {
            reached.close();
            throw e;
        }
    }

    /** Follows no redirect that leads away from the hub. */
    HubReply read(HubRead read) throws OriginException, InterruptedException {
        return (read.head() ? heads : bodies).ask(read.kind(), endpoint -> {
            EndpointAnswer reached = send(endpoint, read);
            try {
                return reply(read, reached);
            } catch (OriginException | InterruptedException | RuntimeException e) {
                reached.close();
                throw e;
            }
        });
    }

    private static EndpointAnswer send(HttpEndpoint endpoint, HubRead read)
            throws OriginException, InterruptedException {
        Map<String, String> headers = new HashMap<>(read.headers());
        if (read.path().isApi()) {
            headers.keySet().removeAll(List.of("Range", "If-Range")); // a part of a JSON document could not be filtered
        }
        if (read.path().isFile()) {
            headers.remove("Accept"); // it may ask for Xet metadata in place of the redirect
        }
        headers.computeIfPresent("User-Agent", (_, client) -> client + " ringpull");
        read.authorization().ifPresent(token -> headers.put("Authorization", token));
        return HubQueries.send(
                endpoint,
                read.path(),
                read.head(),
                headers,
                (redirect, here) -> !here || FileHead.isLarge(redirect, true));
    }

    private HubReply reply(HubRead read, EndpointAnswer reached) throws OriginException, InterruptedException {
        HubQueries.checkWorks(reached);
        HttpAnswer answer = reached.answer();
        HubPath path = read.path();
        Optional<HubAnswer> file = path.isFile() && answer.status() < 400
                ? FileHead.large(reached).filter(about -> about.source(path).isPresent())
                : Optional.empty();
        if (file.isPresent() && reached.home()) {
            Digest digest = file.get().file().orElseThrow().digest();
            links.keep(
                    reached.endpoint(),
                    StorageLinks.File.of(file.get().fixed(path).text(), digest, read.authorization()),
                    answer.redirect());
        }
        Map<String, String> headers = headers(reached);
        if (path.isBucket() || FileHead.lacksSha256(answer)) {
            addXetOffer(answer, headers);
        }
        boolean isRedirect = answer.status() >= 300 && answer.status() < 400;
        if (read.head() || isRedirect || file.isPresent()) {
            if (!read.head()) {
                headers.put(LENGTH, "0");
            }
            answer.discard();
            return new HubReply(answer.status(), headers, file);
        }
        boolean isGit = path.text().contains("/info/refs?");
        if (answer.status() == 200 && !path.isApi() && !isGit && !headers.containsKey(LENGTH)) {
            size(read, reached).ifPresent(size -> headers.put(LENGTH, size.toString()));
        }
        return new HubReply(answer.status(), headers, answer.content(), Optional.empty());
    }

    /** The route stays the hub's own. A client replaces huggingface.co in it with its endpoint, as it does for any mirror. */
    private static void addXetOffer(HttpAnswer answer, Map<String, String> headers) {
        answer.header(HubReply.XET_HASH).ifPresent(hash -> headers.put(HubReply.XET_HASH, hash));
        answer.headers("link")
                .flatMap(link -> XET_AUTH.matcher(link).results())
                .map(link -> link.group(1))
                .findFirst()
                .or(() -> answer.header("x-xet-refresh-route"))
                .ifPresent(route -> headers.put("x-xet-refresh-route", route));
    }

    /** Requests the size of a file that came without one. It is needed to select a range, and to detect a truncated body. */
    private static Optional<Long> size(HubRead read, EndpointAnswer whole)
            throws OriginException, InterruptedException {
        try (EndpointAnswer reached = send(whole.endpoint(), new HubRead(read.path(), true, read.authorization()))) {
            HttpAnswer head = reached.answer();
            boolean same = head.status() == 200
                    && Stream.of("etag", "content-encoding", "content-range")
                            .allMatch(name ->
                                    head.header(name).equals(whole.answer().header(name)));
            return same ? head.length().filter(size -> size > 0) : Optional.empty();
        }
    }

    private static Map<String, String> headers(EndpointAnswer reached) throws OriginException {
        Map<String, String> headers = HubPages.headers(reached, RELAYED);
        reached.answer().length().ifPresent(length -> headers.put(LENGTH, length.toString()));
        return headers;
    }
}
