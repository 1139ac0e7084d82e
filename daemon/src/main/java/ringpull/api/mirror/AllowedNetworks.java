package ringpull.api.mirror;

import io.netty.handler.codec.http.HttpRequest;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnknownHostException;
import java.util.List;
import ringpull.core.config.AddressRange;

/**
 * Admits clients from outside this host, such as containers with their own network.
 *
 * @param networks whose clients may use the model hub routes; no other route is served
 */
record AllowedNetworks(List<AddressRange> networks) {
    AllowedNetworks {
        networks = List.copyOf(networks);
    }

    boolean allows(InetAddress client) {
        InetAddress address = plain(client);
        return networks.stream().anyMatch(network -> network.contains(address));
    }

    void check(HttpRequest request, SocketAddress client) throws Refusal {
        if (!(client instanceof InetSocketAddress known)) {
            throw Refusal.stranger("the client has disconnected");
        }
        InetAddress address = plain(known.getAddress());
        if (!allows(address)) {
            throw Refusal.stranger(address.getHostAddress()
                    + " is not allowed to download models from this node: add its network to [hub] networks in this"
                    + " node's ringpull.toml, and restart ringpull");
        }
        // Let malformed or oversized requests pass here, so that they get their own, more specific error.
        if (request.decoderResult().isSuccess() && !HubRequest.isOne(request)) {
            throw Refusal.unsupported("this port serves only model hub clients, under /hf/");
        }
    }

    /** A dual-stack listener may report an IPv4 address as an IPv6 address. */
    private static InetAddress plain(InetAddress address) {
        try {
            return InetAddress.getByAddress(address.getAddress());
        } catch (UnknownHostException e) {
            throw new IllegalStateException("an address has the length of one", e);
        }
    }
}
