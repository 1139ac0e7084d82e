package ringpull.origin.oci;

import java.io.IOException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import ringpull.core.config.Config;
import ringpull.core.tls.Pem;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.http.HttpPool;
import ringpull.origin.http.HttpPools;
import ringpull.origin.http.Proxies;
import ringpull.origin.http.Reach;
import ringpull.origin.http.Trust;
import ringpull.origin.http.Trust.ClientCertificate;

/**
 * The connection pools for registries, one for each combination of settings. Only the operator's files decide how many there
 * are. A registry's CAs and client certificate also apply to its token server and to the targets of its redirects. Thread-safe.
 */
final class RegistryPools {
    private final HttpEnvironment httpEnvironment;
    private final HttpPools pools;
    private final Map<Key, HttpPool> open = new ConcurrentHashMap<>();

    /** The contexts of the hosts that tables name, because another registry may redirect to them. */
    private final Map<String, SSLContext> byHost = new HashMap<>();

    /** @param authorities CAs in addition to those of this host */
    record Tls(List<X509Certificate> authorities, Optional<ClientCertificate> client, boolean skipVerify) {
        static final Tls STANDARD = new Tls(List.of(), Optional.empty(), false);

        static Tls of(Config.Registry table) throws IOException {
            return new Tls(
                    table.ca().isPresent() ? Pem.certificates(table.ca().get()) : List.of(),
                    table.certificate().isPresent()
                            ? Optional.of(read(table.certificate().get()))
                            : Optional.empty(),
                    false);
        }

        static ClientCertificate read(Config.ClientCertificate files) throws IOException {
            List<X509Certificate> chain = Pem.certificates(files.cert());
            return new ClientCertificate(
                    chain, Pem.privateKey(files.key(), chain.getFirst().getPublicKey()));
        }
    }

    /**
     * @param table the name of the registry's table, whose requests do not wait for those of other registries; or empty
     * @param hosts the hosts for which {@code tls} takes precedence over that of another table
     */
    record Key(String table, Set<String> hosts, Reach reach, Tls tls, Optional<Config.Proxy> proxy) {}

    RegistryPools(HttpPools pools, HttpEnvironment httpEnvironment) {
        this.httpEnvironment = httpEnvironment;
        this.pools = pools;
    }

    /** Registers the hosts of a table. Must precede the first {@link #get}. */
    void name(Set<String> hosts, Tls tls) {
        if (!tls.equals(Tls.STANDARD)) {
            SSLContext context = context(tls);
            hosts.forEach(host -> byHost.putIfAbsent(host, context));
        }
    }

    /** @throws IllegalArgumentException if the proxy or a certificate cannot be used */
    HttpPool get(Key key) {
        return open.computeIfAbsent(
                key,
                _ -> pools.open(
                        key.reach,
                        trust(key),
                        key.proxy
                                .map(proxy -> Proxies.always(proxy.url(), "proxy of [[registry]] " + key.table))
                                .orElse(httpEnvironment.proxies())));
    }

    private Trust trust(Key key) {
        if (key.tls.skipVerify) {
            return Trust.unverified(key.tls.client);
        }
        Supplier<SSLContext> own = httpEnvironment.authorities()::context;
        if (!key.tls.equals(Tls.STANDARD)) {
            SSLContext context = context(key.tls);
            own = () -> context;
        }
        Map<String, SSLContext> others = new HashMap<>(key.table.isEmpty() ? Map.of() : byHost);
        others.keySet().removeAll(key.hosts);
        return new Trust(others, own);
    }

    private SSLContext context(Tls tls) {
        List<X509Certificate> all =
                new ArrayList<>(httpEnvironment.authorities().certificates());
        all.addAll(tls.authorities);
        return Trust.context(all, tls.client);
    }
}
