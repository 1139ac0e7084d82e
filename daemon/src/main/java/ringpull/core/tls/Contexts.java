package ringpull.core.tls;

import io.grpc.netty.GrpcSslContexts;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.DelegatingSslContext;
import io.netty.handler.ssl.OpenSsl;
import io.netty.handler.ssl.ReferenceCountedOpenSslEngine;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.internal.tcnative.SSL;
import java.io.IOException;
import java.security.cert.X509Certificate;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.TrustManager;

/** The TLS contexts that Netty (data port) and gRPC (control port) need for one set of certificates. */
record Contexts(SslContext dataServer, SslContext dataClient, SslContext controlServer, SslContext controlClient) {
    private static final String VERSION = "TLSv1.3";

    /**
     * Type of the key store that Netty puts the private key in. The store never leaves memory, and Java's default type
     * would spend a long time encrypting the key.
     */
    private static final String KEY_STORE = "JKS";

    /** @throws IOException if the TLS library rejects these certificates */
    static Contexts of(CertificateSet set, TrustManager trust) throws IOException {
        try {
            return new Contexts(
                    server(set, trust).sslProvider(fastest()).build(),
                    client(set, trust).sslProvider(fastest()).build(),
                    new WithoutTickets(
                            GrpcSslContexts.configure(server(set, trust)).build()),
                    new WithoutHostNames(
                            GrpcSslContexts.configure(client(set, trust)).build()));
        } catch (SSLException | IllegalArgumentException e) {
            throw new IOException("[peer] cert, key: the TLS library rejects them: " + e.getMessage(), e);
        }
    }

    /** Prefers BoringSSL if Netty has it for this architecture. It costs three quarters as much as the JDK's TLS. */
    private static SslProvider fastest() {
        return OpenSsl.isAvailable() && SslProvider.isTlsv13Supported(SslProvider.OPENSSL)
                ? SslProvider.OPENSSL
                : SslProvider.JDK;
    }

    private static SslContextBuilder server(CertificateSet set, TrustManager trust) {
        return SslContextBuilder.forServer(set.key(), set.chain().toArray(new X509Certificate[0]))
                .trustManager(trust)
                .clientAuth(ClientAuth.REQUIRE)
                .keyStoreType(KEY_STORE)
                .protocols(VERSION);
    }

    private static SslContextBuilder client(CertificateSet set, TrustManager trust) {
        return SslContextBuilder.forClient()
                .keyManager(set.key(), set.chain().toArray(new X509Certificate[0]))
                .trustManager(trust)
                .endpointIdentificationAlgorithm(null)
                .keyStoreType(KEY_STORE)
                .protocols(VERSION);
    }

    /**
     * Disables session tickets. A member connects to many peers infrequently, and Netty caches only one ticket for all
     * of them. Tickets would therefore be useless, yet make up two sevenths of the bytes of a handshake.
     */
    private static final class WithoutTickets extends DelegatingSslContext {
        private WithoutTickets(SslContext context) {
            super(context);
        }

        @Override
        protected void initEngine(SSLEngine engine) {
            if (engine instanceof ReferenceCountedOpenSslEngine boring) {
                SSL.setOptions(boring.sslPointer(), SSL.SSL_OP_NO_TICKET);
            }
        }
    }

    /**
     * Disables host name verification. gRPC enables it if the engine has no endpoint identification algorithm, so this
     * sets the algorithm to the empty string, which means none.
     */
    private static final class WithoutHostNames extends DelegatingSslContext {
        private WithoutHostNames(SslContext context) {
            super(context);
        }

        @Override
        protected void initEngine(SSLEngine engine) {
            SSLParameters parameters = engine.getSSLParameters();
            parameters.setEndpointIdentificationAlgorithm("");
            engine.setSSLParameters(parameters);
        }
    }
}
