package ringpull.core.tls;

import io.netty.channel.Channel;
import io.netty.handler.ssl.SslHandler;
import java.security.cert.Certificate;
import java.security.cert.X509Certificate;
import java.util.Arrays;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLPeerUnverifiedException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks open peer connections, so that they can be closed when the peer is no longer trusted.
 *
 * <p>A connection stays open when its certificates expire or are replaced. It is closed when the current CAs or
 * revocations reject the peer's certificate.
 */
final class PeerConnections {
    private static final Logger log = LoggerFactory.getLogger(PeerConnections.class);

    private final Set<Channel> open = ConcurrentHashMap.newKeySet();

    void add(Channel channel) {
        open.add(channel);
        channel.closeFuture().addListener(closed -> open.remove(channel));
    }

    int count() {
        return open.size();
    }

    /** Closes connections to peers that {@code trust} rejects, and connections whose handshake is not complete. */
    void recheck(MemberTrust trust) {
        open.forEach(channel -> recheck(channel, trust));
    }

    void recheck(Channel channel, MemberTrust trust) {
        SslHandler handler = channel.pipeline().get(SslHandler.class);
        if (handler == null || !handler.handshakeFuture().isSuccess() || !trusts(trust, handler.engine())) {
            log.info(
                    "closing the connection with {}: the certificates or the revocation list have changed since it was"
                            + " opened",
                    channel.remoteAddress());
            var _ = channel.close();
        }
    }

    private static boolean trusts(MemberTrust trust, SSLEngine engine) {
        try {
            Certificate[] certificates = engine.getSession().getPeerCertificates();
            return trust.stillTrusts(Arrays.copyOf(certificates, certificates.length, X509Certificate[].class));
        } catch (SSLPeerUnverifiedException | ArrayStoreException e) {
            return false;
        }
    }
}
