package ringpull.api.mirror;

import io.netty.handler.codec.http.HttpRequest;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnknownHostException;
import java.util.List;
import ringpull.core.config.AddressRange;

/**
 * Clients beyond this host, such as containers with a network of their own.
 *
 * @param networks whose clients get what model hubs have; nobody gets anything else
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
            throw Refusal.stranger("the client has left");
        }
        InetAddress address = plain(known.getAddress());
        if (!allows(address)) {
            throw Refusal.stranger(address.getHostAddress()
                    + " is in none of the networks that may load models here: add its network to [hub] networks in this"
                    + " node's ringpull.toml, and restart ringpull");
        }
        // A request that is malformed or too large gets the error that says so.
        if (request.decoderResult().isSuccess() && !HubRequest.isOne(request)) {
            throw Refusal.unsupported("beyond its own host a node answers only model hubs' clients, under /hf/");
        }
    }

    /** An IPv4 address may come as one of IPv6, where both are listened on. */
    private static InetAddress plain(InetAddress address) {
        try {
            return InetAddress.getByAddress(address.getAddress());
        } catch (UnknownHostException e) {
            throw new IllegalStateException("an address has the length of one", e);
        }
    }
}
