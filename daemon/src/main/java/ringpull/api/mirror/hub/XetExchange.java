package ringpull.api.mirror.hub;

import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.DefaultHttpRequest;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.api.mirror.exchange.Abort;
import ringpull.api.mirror.exchange.Exchange;
import ringpull.api.mirror.exchange.ExchangeContext;
import ringpull.api.mirror.exchange.HubClient;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.api.mirror.exchange.Reply;
import ringpull.api.mirror.exchange.RequestedRange;
import ringpull.api.mirror.exchange.VerifiedFile;
import ringpull.catalog.grant.GrantedBlob;
import ringpull.core.blob.ByteRange;
import ringpull.fetch.BlobRequest;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubPath;

/**
 * One request of the Xet download protocol: for a token, a reconstruction or a xorb. Each is first treated as a request for its
 * file, so the same rules decide who may read it.
 */
final class XetExchange {
    private static final String ROOT = "_xet";
    private static final String PREFIX = ROOT + "/";
    private static final Pattern TOKEN = Pattern.compile("token/" + XetTicket.VERIFIED + "/(.+)");
    private static final Pattern RECONSTRUCTION = Pattern.compile("(?:v([12])/)?reconstructions?/([0-9a-f]{64})");
    private static final Pattern XORB = Pattern.compile("xorbs/([0-9a-f]{64})\\.?([\\w-]*)/([0-9]{1,9})");
    private static final Duration TOKEN_LIFETIME = Duration.ofHours(1);

    /** Clients wait two minutes or more for a byte. */
    private static final Duration KEEP_ALIVE_INTERVAL = Duration.ofMinutes(1);

    /** Clients refuse to download a larger file over plain HTTP. */
    private static final long PLAIN_BYTES_MAX = 50_000_000_000L;

    /** For a smaller file, the further requests cost more than the protocol saves. */
    private static final long BYTES_MIN = 1 << 20;

    /** A loader downloads this many files at a time. */
    private static final int FILES_AT_ONCE = 8;

    private final HttpRequest request;
    private final XetTicket ticket;
    private final Route route;
    private final HubRequest file;

    private sealed interface Route {
        record Token() implements Route {}

        record Reconstruction(int version, String hash) implements Route {}

        record Xorb(long index) implements Route {}
    }

    private XetExchange(HttpRequest request, String prefix, HubClient client, XetTicket ticket, Route route)
            throws Refusal, IOException {
        this.request = request;
        this.ticket = ticket;
        this.route = route;
        HttpRequest plain = new DefaultHttpRequest(request.protocolVersion(), HttpMethod.GET, prefix + ticket.path());
        plain.headers().set(HttpHeaderNames.USER_AGENT, request.headers().getAll(HttpHeaderNames.USER_AGENT));
        ticket.authorization().ifPresent(header -> plain.headers().set(HttpHeaderNames.AUTHORIZATION, header));
        file = HubRequest.parse(plain, new HubAddress(prefix, ticket.path()), client, InputStream.nullInputStream());
        if (!file.path().isFile()) {
            throw Refusal.malformed(HttpResponseStatus.BAD_REQUEST, "a Xet request must name a file");
        }
        if (file.endpoint().isEmpty()) {
            throw Refusal.malformed(HttpResponseStatus.BAD_REQUEST, HubRequest.NO_ENDPOINT);
        }
    }

    /** Adds the offer to the response to a file's HEAD, if the client should use Xet. */
    static void offer(Exchange exchange, HubRequest hubRequest, HubAnswer answer, HttpHeaders headers, HubContext hub) {
        HubClient client = hubRequest.client();
        HubAnswer.HubFile file = answer.file().orElseThrow();
        // Every xorb is requested under this path, so it must always name the same file.
        Optional<HubPath> atCommit = answer.header("x-repo-commit")
                .map(hubRequest.path()::at)
                .filter(path -> path.isFixed() && path.source().isPresent());
        // Other libraries ignore the route in the offer, and would ask the hub's storage for a name that it does not
        // know.
        if (!answer.isNamedByDigest() || atCommit.isEmpty() || !client.isHubSince(0, 0)) {
            return;
        }
        // Larger files would evict each other between two xorbs. A response over plain HTTP keeps its file open.
        boolean fits = file.sizeBytes() <= hub.storeLimitBytes().getAsLong() / FILES_AT_ONCE
                || exchange.context().blobs().isStored(file.digest());
        // A client that is offered Xet, but lacks it, requests the branch again, and may get the next commit's file.
        boolean isAsSafeAsHub =
                answer.hasXet() || hubRequest.address().hubPath().isFixed();
        // A client ignores the Location beside an offer, so its download of a dataset could be taken for a stream.
        boolean prefersXet = isAsSafeAsHub
                && client.route() == HubClient.Route.DIRECT
                && !client.declinesXet()
                && !resumesFiles(client)
                && !hubRequest.path().isDatasetFile();
        if (file.sizeBytes() <= PLAIN_BYTES_MAX && !(prefersXet && file.sizeBytes() >= BYTES_MIN && fits)) {
            return;
        }
        String route = ROOT + "/token/" + XetTicket.VERIFIED + "/" + atCommit.get();
        hubRequest
                .endpoint()
                .ifPresent(endpoint ->
                        headers.set("X-Xet-Hash", file.digest().hex()).set("X-Xet-Refresh-Route", endpoint + route));
    }

    /**
     * Before version 1.18, huggingface_hub keeps the file of a failed load, and appends to it over plain HTTP. hf_xet leaves holes in
     * that file. So these versions get Xet only for files that they never load over plain HTTP.
     */
    private static boolean resumesFiles(HubClient client) {
        return !client.isHubSince(1, 18);
    }

    static boolean handles(HubAddress address) {
        return address.path().startsWith(PREFIX);
    }

    /** Empty for the client's telemetry, which is discarded. */
    static Optional<XetExchange> parse(HttpRequest request, HubAddress address, HubClient client, XorbKeys keys)
            throws Refusal, IOException {
        String path = address.path().substring(PREFIX.length());
        if (path.endsWith("/telemetry") && request.method().equals(HttpMethod.POST)) {
            return Optional.empty();
        }
        if (!request.method().equals(HttpMethod.GET)) {
            throw Refusal.methodNotAllowed(request.method().name(), "send Xet uploads to the hub");
        }
        Optional<String> authorization = Optional.ofNullable(request.headers().get(HttpHeaderNames.AUTHORIZATION));
        Matcher match = TOKEN.matcher(path);
        if (match.matches()) {
            return Optional.of(new XetExchange(
                    request,
                    address.prefix(),
                    client,
                    new XetTicket(match.group(1), authorization),
                    new Route.Token()));
        }
        if (match.usePattern(RECONSTRUCTION).matches()) {
            XetTicket ticket = authorization
                    .flatMap(XetTicket::parse)
                    .orElseThrow(
                            () -> HubRefusals.expired("the Xet token is not from this mirror: load the file again"));
            return Optional.of(new XetExchange(
                    request,
                    address.prefix(),
                    client,
                    ticket,
                    new Route.Reconstruction("2".equals(match.group(1)) ? 2 : 1, match.group(2))));
        }
        if (match.usePattern(XORB).matches()) {
            // A restart forgets the key. A public file needs none, which saves the client a retry and its long pause.
            XetTicket ticket = keys.ticket(match.group(1))
                    .or(() -> XetTicket.decode(match.group(2)).map(XetTicket::anonymous))
                    .orElseThrow(XetExchange::expiredUrl);
            return Optional.of(new XetExchange(
                    request, address.prefix(), client, ticket, new Route.Xorb(Long.parseLong(match.group(3)))));
        }
        throw Refusal.malformed(HttpResponseStatus.BAD_REQUEST, "not a route of the Xet download protocol");
    }

    /** The request for the file that this one belongs to. */
    HubRequest file() {
        return file;
    }

    /** Whether the client's credentials may have been lost with the key in its URL. */
    boolean mayLackKey() {
        return route instanceof Route.Xorb && ticket.authorization().isEmpty();
    }

    /** Only this error makes the client present its token again. */
    static Refusal expiredUrl() {
        return HubRefusals.expired("the URL has expired: request the reconstruction again");
    }

    /** Sends the response, now that the client may read the file. */
    void answer(BlobRequest blob, long sizeBytes, Exchange exchange, ExchangeContext context, XorbKeys keys)
            throws Refusal, Abort, IOException, InterruptedException {
        Duration interval =
                Collections.min(List.of(KEEP_ALIVE_INTERVAL, context.handoff().bodyWait()));
        if (context.blobs() instanceof GrantedBlob) {
            // Behind a Service, old connections and new ones may lead to different nodes, which refuse each other's
            // keys.
            exchange.reply().closeAfterwards();
        }
        Xorbs xorbs = new Xorbs(sizeBytes);
        RequestedRange range = RequestedRange.parse(request.headers().get(HttpHeaderNames.RANGE));
        if (sizeBytes == 0) {
            throw Refusal.notSatisfiable(0);
        }
        switch (route) {
            case Route.Token _ -> {
                new VerifiedFile(blob, sizeBytes, exchange, context).startUnlessShard();
                sendToken(exchange.reply());
            }
            case Route.Reconstruction(int version, String hash) -> {
                if (!hash.equals(blob.digest().hex())) {
                    throw HubRefusals.expired("the Xet token is for another file");
                }
                ByteRange wanted = range.select(sizeBytes).bytes();
                ReconstructionAnswer answer = new ReconstructionAnswer(
                        new VerifiedFile(blob, sizeBytes, exchange, context), exchange.reply());
                answer.awaitFile(interval);
                answer.describe(
                        xorbs,
                        wanted,
                        version,
                        url() + "/xorbs/" + keys.key(ticket) + "."
                                + ticket.anonymous().token() + "/");
            }
            case Route.Xorb(long index) ->
                new XorbAnswer(blob, sizeBytes, xorbs.select(index, range), exchange, context).send(interval);
        }
    }

    private String url() {
        return file.endpoint().orElseThrow() + ROOT;
    }

    private void sendToken(Reply reply) throws IOException, InterruptedException {
        long expires = Instant.now().plus(TOKEN_LIFETIME).getEpochSecond();
        byte[] json = "{\"casUrl\":\"%s\",\"accessToken\":\"%s\",\"exp\":%s}"
                .formatted(url(), ticket.token(), expires)
                .getBytes(StandardCharsets.US_ASCII);
        HttpHeaders headers = jsonHeaders()
                .set(HttpHeaderNames.CONTENT_LENGTH, json.length)
                .set("X-Xet-Cas-Url", url())
                .set("X-Xet-Access-Token", ticket.token())
                .set("X-Xet-Token-Expiration", expires);
        reply.start(HttpResponseStatus.OK, headers);
        reply.send(ByteBuffer.wrap(json));
    }

    static HttpHeaders jsonHeaders() {
        return new DefaultHttpHeaders()
                .set(HttpHeaderNames.CONTENT_TYPE, HttpHeaderValues.APPLICATION_JSON)
                .set(HttpHeaderNames.CACHE_CONTROL, HttpHeaderValues.NO_STORE);
    }
}
