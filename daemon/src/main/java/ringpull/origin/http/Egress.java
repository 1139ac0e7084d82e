package ringpull.origin.http;

import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.hc.client5.http.DnsResolver;
import ringpull.core.limits.Caches;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Wait;
import ringpull.origin.OriginException;

/**
 * Restricts where the requests of one pool may go. Configured origins may lead anywhere, since on-site storage without TLS is
 * common. Origins that only a client named are restricted, so that this host is not an open proxy. They must use TLS, and all
 * their addresses must be within the pool's {@link Reach}.
 *
 * <p>The address check runs between DNS and connect, so it sees the addresses that are actually used, for first requests,
 * redirects and any other URL from a response.
 */
final class Egress implements DnsResolver {
    private final Reach reach;
    private final Proxies proxies;
    private final String table;
    private final HttpEnvironment httpEnvironment;
    private final ProxiedNames proxiedNames;

    /** @param table the configuration table that would allow a restricted origin */
    Egress(Reach reach, Proxies proxies, String table, HttpEnvironment httpEnvironment) {
        this.reach = reach;
        this.proxies = proxies;
        this.table = table;
        this.httpEnvironment = httpEnvironment;
        this.proxiedNames = new ProxiedNames(
                httpEnvironment.names(),
                httpEnvironment.clock(),
                httpEnvironment.timeouts().of(Wait.DNS_BEHIND_PROXY));
    }

    /** Rejects URLs that are not allowed. */
    void check(HttpUrl url) throws OriginException, InterruptedException {
        if (reach == Reach.ANY) {
            return;
        }
        if (!url.isTls()) {
            throw new OriginException.Forbidden(url + " is refused: it does not use TLS" + remedy());
        }
        if (proxies.isProxy(url.host())) {
            throw new OriginException.Forbidden(url + " is refused: it is the proxy itself" + remedy());
        }
        if (proxies.of(url).isPresent()) {
            checkBehindProxy(url.host());
        }
    }

    /** A best-effort check: the proxy resolves the name again, and may know names that this host does not. */
    private void checkBehindProxy(String host) throws OriginException, InterruptedException {
        try {
            checkAddresses(host, proxiedNames.addresses(host));
        } catch (AddressRefused e) {
            throw new OriginException.Forbidden(String.valueOf(e.getMessage()));
        }
    }

    private void checkAddresses(String host, List<InetAddress> addresses) throws AddressRefused {
        for (InetAddress address : addresses) {
            boolean isPublic = httpEnvironment.publicAddress().test(address) && !SiteAddress.isMetadata(address);
            if (!isPublic && !(reach == Reach.SITE && SiteAddress.test(address))) {
                String kind = reach == Reach.SITE
                        ? " is a loopback, link-local, metadata or reserved address"
                        : " is not public";
                throw new AddressRefused(
                        host + " is refused: its address " + address.getHostAddress() + kind + remedy());
            }
        }
    }

    private String remedy() {
        return ". If you trust this source, add a " + table + " table with its name to the configuration";
    }

    /** Repeats the addresses of a host that has few, so that one lost packet does not fail the request. */
    @Override
    public List<InetSocketAddress> resolve(String host, int port) throws UnknownHostException {
        List<InetSocketAddress> addresses = new ArrayList<>();
        for (InetAddress address : resolve(host)) {
            addresses.add(new InetSocketAddress(address, port));
        }
        for (int i = 0; !addresses.isEmpty() && addresses.size() < Connections.CONNECT_ATTEMPTS; i++) {
            addresses.add(addresses.get(i));
        }
        return addresses;
    }

    @Override
    public InetAddress[] resolve(String host) throws UnknownHostException {
        List<InetAddress> addresses = lookUp(host);
        if (reach != Reach.ANY && !proxies.isProxy(host)) {
            checkAddresses(host, addresses);
        }
        return addresses.toArray(InetAddress[]::new);
    }

    @Override
    public String resolveCanonicalHostname(String host) {
        return host;
    }

    private List<InetAddress> lookUp(String host) throws UnknownHostException {
        Future<List<InetAddress>> lookUp = httpEnvironment.names().start(host);
        try {
            return Tasks.within(
                            httpEnvironment.timeouts().of(Wait.DNS),
                            lookUp,
                            _ -> new UnknownHostException(host + " does not resolve"))
                    .orElseThrow(() -> new UnknownHostException(host + " was not resolved in time (DNS timeout)"));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new UnknownHostException("interrupted");
        }
    }

    /** Passes through the HTTP client as a failed look-up. */
    static final class AddressRefused extends UnknownHostException {
        AddressRefused(String message) {
            super(message);
        }
    }

    /**
     * Local DNS lookups of names that a proxy resolves itself. If only the proxy reaches the internet, lookups of public names fail
     * here, often slowly. Failures are cached, so only the first request waits. Thread-safe.
     */
    private static final class ProxiedNames {

        private static final Duration UNKNOWN_LASTS = Duration.ofMinutes(10);
        private static final int NAMES_MAX = 1024;

        private final HttpEnvironment.NameLookup names;
        private final Duration timeout;

        /** Lookups that failed or timed out. A late result is still used. */
        private final Map<String, Future<List<InetAddress>>> unknown;

        ProxiedNames(HttpEnvironment.NameLookup names, InstantSource clock, Duration timeout) {
            this.timeout = timeout;
            this.names = names;
            this.unknown = Caches.map(NAMES_MAX, UNKNOWN_LASTS, clock);
        }

        /** Empty if the name does not resolve on this host. */
        List<InetAddress> addresses(String host) throws InterruptedException {
            Future<List<InetAddress>> earlier = unknown.get(host);
            if (earlier != null) {
                return earlier.state() == Future.State.SUCCESS ? earlier.resultNow() : List.of();
            }
            Future<List<InetAddress>> lookUp = names.start(host);
            Optional<List<InetAddress>> addresses = Tasks.tryWithin(timeout, lookUp);
            if (addresses.isEmpty()) {
                unknown.put(host, lookUp);
            }
            return addresses.orElse(List.of());
        }
    }

    /** Recognizes the private addresses at which a site may run a registry or its storage. */
    private static final class SiteAddress {
        /** The clouds' metadata and credential services outside the link-local ranges: Alibaba, Azure, AWS, Google and Oracle. */
        private static final Set<InetAddress> METADATA = Stream.of(
                        "100.100.100.200",
                        "168.63.129.16",
                        "fd00:ec2::254",
                        "fd00:ec2::23",
                        "fd20:ce::254",
                        "fd00:c1::a9fe:a9fe")
                .map(InetAddress::ofLiteral)
                .collect(Collectors.toUnmodifiableSet());

        private SiteAddress() {}

        static boolean isMetadata(InetAddress address) {
            return METADATA.contains(address);
        }

        /** RFC 1918, the shared range 100.64/10, the benchmarking range 198.18/15, and IPv6's unique local addresses. */
        static boolean test(InetAddress address) {
            byte[] bytes = address.getAddress();
            int first = bytes[0] & 0xff;
            int second = bytes[1] & 0xff;
            boolean inRange = address instanceof Inet4Address
                    ? (first == 100 && (second & 0xc0) == 64) || (first == 198 && (second & 0xfe) == 18)
                    : (first & 0xfe) == 0xfc;
            return (inRange || address.isSiteLocalAddress()) && !isMetadata(address);
        }
    }
}
