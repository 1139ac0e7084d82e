package ringpull.origin.oci;

import java.io.IOException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import javax.net.ssl.SSLContext;
import ringpull.core.config.Config;
import ringpull.core.tls.Pem;
import ringpull.origin.http.Authorities;
import ringpull.origin.http.Trust;
import ringpull.origin.http.Trust.ClientCertificate;

/**
 * The TLS settings of configured registries. The hosts in a registry's table, and the targets of their redirects, are verified
 * with the table's CAs and those of this host.
 */
final class RegistryTrust {
    private final Authorities ofThisHost;
    private final Map<String, SSLContext> byHost = new HashMap<>();
    private final Map<String, Trust> byRegistry = new HashMap<>();
    private final Trust usual;

    RegistryTrust(Authorities ofThisHost) {
        this.ofThisHost = ofThisHost;
        this.usual = new Trust(Map.of(), ofThisHost::context);
    }

    /** @param hosts the hosts named in the registry's {@code [[registry]]} table */
    void add(Config.Registry registry, Set<String> hosts) throws IOException {
        List<X509Certificate> own =
                registry.ca().isPresent() ? Pem.certificates(registry.ca().get()) : List.of();
        Optional<ClientCertificate> us = Optional.empty();
        if (registry.certificate().isPresent()) {
            Config.ClientCertificate files = registry.certificate().get();
            List<X509Certificate> chain = Pem.certificates(files.cert());
            us = Optional.of(new ClientCertificate(
                    chain, Pem.privateKey(files.key(), chain.getFirst().getPublicKey())));
        }
        if (own.isEmpty() && us.isEmpty()) {
            byRegistry.put(registry.name(), usual);
            return;
        }
        List<X509Certificate> both = new ArrayList<>(ofThisHost.certificates());
        both.addAll(own);
        SSLContext context = Trust.context(both, us);
        Map<String, SSLContext> named = new HashMap<>();
        hosts.forEach(host -> named.put(host, context));
        named.forEach(byHost::putIfAbsent);
        byRegistry.put(registry.name(), new Trust(named, () -> context));
    }

    /** Includes the settings of other registries, for hosts that this one may redirect to. */
    Trust of(Config.Registry registry) {
        return byRegistry.getOrDefault(registry.name(), usual).with(byHost);
    }
}
