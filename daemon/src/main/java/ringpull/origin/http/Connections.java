package ringpull.origin.http;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import javax.net.ssl.SNIServerName;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.StandardConstants;
import org.apache.hc.client5.http.DnsResolver;
import org.apache.hc.client5.http.config.ConnectionConfig;
import org.apache.hc.client5.http.config.TlsConfig;
import org.apache.hc.client5.http.impl.io.ManagedHttpClientConnectionFactory;
import org.apache.hc.client5.http.impl.io.PoolingHttpClientConnectionManager;
import org.apache.hc.client5.http.impl.io.PoolingHttpClientConnectionManagerBuilder;
import org.apache.hc.client5.http.ssl.DefaultClientTlsStrategy;
import org.apache.hc.client5.http.ssl.HostnameVerificationPolicy;
import org.apache.hc.client5.http.ssl.NoopHostnameVerifier;
import org.apache.hc.client5.http.ssl.TlsSocketStrategy;
import org.apache.hc.core5.http.config.Http1Config;
import org.apache.hc.core5.util.TimeValue;
import org.apache.hc.core5.util.Timeout;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;

/** Connection pool settings and limits. */
final class Connections {
    /** Connections per host: enough for the highest {@code [limits] origin_streams}, with some left for tags and manifests. */
    static final int PER_HOST_MAX = 160;

    /** Connections to one host for bodies that are relayed to clients. Each stays in use while its client reads. */
    static final int RELAYED_PER_HOST_MAX = 512;

    /** Bytes in one line of a header: signed URLs in Location are long. */
    static final int HEADER_LINE_BYTES_MAX = 16 << 10;

    static final int HEADERS_MAX = 100;

    /** The number of sequential connection attempts that share the connect timeout. */
    static final int CONNECT_ATTEMPTS = 3;

    /** Idle connections are closed after this. */
    private static final Duration IDLE_LASTS = Duration.ofSeconds(30);

    private Connections() {}

    static PoolingHttpClientConnectionManager manager(DnsResolver names, Trust trust, Timeouts timeouts, int perHost) {
        return PoolingHttpClientConnectionManagerBuilder.create()
                .setDnsResolver(names)
                .setTlsSocketStrategy(tls(trust))
                .setMaxConnPerRoute(perHost)
                .setMaxConnTotal(2 * perHost)
                .setConnectionFactory(ManagedHttpClientConnectionFactory.builder()
                        .http1Config(Http1Config.custom()
                                .setMaxLineLength(HEADER_LINE_BYTES_MAX)
                                .setMaxHeaderCount(HEADERS_MAX)
                                .build())
                        .incomingContentLengthStrategy(ContentLength::framing)
                        .build())
                .setDefaultConnectionConfig(ConnectionConfig.custom()
                        .setConnectTimeout(Timeout.ofMilliseconds(
                                timeouts.of(Wait.ORIGIN_CONNECT).toMillis() / CONNECT_ATTEMPTS))
                        .setValidateAfterInactivity(TimeValue.ZERO_MILLISECONDS)
                        .setIdleTimeout(Timeout.of(IDLE_LASTS))
                        .build())
                .setTlsConfigResolver(_ -> TlsConfig.custom()
                        .setHandshakeTimeout(
                                Timeout.of(timeouts.of(Wait.ORIGIN_CONNECT).multipliedBy(2)))
                        .build())
                .build();
    }

    private static TlsSocketStrategy tls(Trust trust) {
        return (socket, host, port, attachment, context) -> {
            String name = host.endsWith(".") ? host.substring(0, host.length() - 1) : host;
            return new Tls(trust, name).upgrade(socket, name, port, attachment, context);
        };
    }

    private static final class Tls extends DefaultClientTlsStrategy {
        private final String host;

        Tls(Trust trust, String host) {
            super(
                    trust.of(host),
                    trust.verified() ? null : HostnameVerificationPolicy.CLIENT,
                    trust.verified() ? null : NoopHostnameVerifier.INSTANCE);
            this.host = host;
        }

        /** Java omits SNI for host names with an underscore. */
        @Override
        protected void initializeSocket(SSLSocket socket) {
            if (host.contains("_")) {
                SSLParameters parameters = socket.getSSLParameters();
                parameters.setServerNames(List.of(new AnyName(host)));
                socket.setSSLParameters(parameters);
            }
        }
    }

    private static final class AnyName extends SNIServerName {
        AnyName(String host) {
            super(StandardConstants.SNI_HOST_NAME, host.getBytes(StandardCharsets.US_ASCII));
        }
    }
}
