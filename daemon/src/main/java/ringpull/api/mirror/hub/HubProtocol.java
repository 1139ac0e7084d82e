package ringpull.api.mirror.hub;

import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Optional;
import ringpull.api.mirror.exchange.Abort;
import ringpull.api.mirror.exchange.ClientGone;
import ringpull.api.mirror.exchange.Exchange;
import ringpull.api.mirror.exchange.HubClient;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.core.blob.Reference;

/** Answers a request for the model hub. */
public final class HubProtocol implements Exchange.Protocol {
    private final Exchange exchange;
    private final InputStream body;
    private final HubContext hub;
    private boolean isForFile;

    public HubProtocol(Exchange exchange, InputStream body, HubContext hub) {
        this.exchange = exchange;
        this.body = body;
        this.hub = hub;
    }

    public static boolean handles(HttpRequest request) {
        return request.decoderResult().isSuccess()
                && HubAddress.of(request.uri()).isPresent();
    }

    @Override
    public void answer() throws Refusal, Abort, IOException, InterruptedException {
        HubAddress named = HubAddress.of(exchange.request().uri()).orElseThrow();
        MountEndpoint.checkKnown(named, hub);
        HubAddress address =
                MountEndpoint.of(named, hub).map(MountEndpoint::atMountedCommit).orElse(named);
        HubClient client = HubClient.of(exchange.request(), exchange.reply().port());
        Optional<XetExchange> xet = Optional.empty();
        if (XetExchange.handles(address)) {
            xet = XetExchange.parse(exchange.request(), address, client, hub.xorbKeys());
            if (xet.isEmpty()) {
                exchange.reply()
                        .sendWhole(
                                HttpResponseStatus.OK,
                                new DefaultHttpHeaders(),
                                "{}".getBytes(StandardCharsets.US_ASCII),
                                false);
                return;
            }
        }
        HubRequest request =
                xet.isPresent() ? xet.get().file() : HubRequest.parse(exchange.request(), address, client, body);

        isForFile = request.path().isFile();
        exchange.record()
                .requested(Reference.Model.SCHEME + request.path().text().replace("/resolve/", "@"), null);
        if (hub.published().isPresent()) {
            PublishedRoutes routes = new PublishedRoutes(hub.published().get());
            request = routes.checkWrite(request);
            if (routes.covers(request.path())) {
                new PublishedExchange(
                                request, xet, exchange, hub, hub.published().get())
                        .run();
                return;
            }
        }
        HubExchange unchecked = new HubExchange(request, xet, exchange, hub, Optional.empty());
        if (hub.signatures().isPresent()) {
            new SignedExchange(unchecked, hub.signatures().get()).run();
        } else {
            unchecked.run();
        }
    }

    /** Whether {@link #answer} has found the name of a file in the request. */
    public boolean isForFile() {
        return isForFile;
    }

    @Override
    public void refuse(Refusal refusal) throws ClientGone, InterruptedException {
        boolean head = exchange.request().method().equals(HttpMethod.HEAD);
        exchange.refuse(HubRefusals.adapt(refusal, head), Map.of(), head);
    }
}
