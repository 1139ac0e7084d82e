package ringpull.host.os;

import java.io.IOException;
import java.net.DatagramSocket;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.core.config.AddressRange;
import ringpull.core.config.Config;

/**
 * The addresses at which other members reach this host.
 *
 * @param address the main address
 * @param others further addresses, for members in another network or with another IP version
 * @param warning a message to log if the operator may not expect this address; empty otherwise
 */
public record HostAddress(InetAddress address, List<InetAddress> others, Optional<String> warning) {
    /** As many as a member may announce. */
    private static final int ADDRESSES_MAX = 8;

    /** IPv4 before IPv6, own addresses before floating ones, network cards before bridges, then the list's order. */
    private static final Comparator<HostInterface> PREFERRED = Comparator.comparing(
                    (HostInterface each) -> !(each.address() instanceof Inet4Address))
            .thenComparing(HostInterface::floating)
            .thenComparing(HostInterface::bridge);

    /**
     * Addresses reserved for documentation, used to look up the source address of the default route. Nothing is sent to
     * them.
     */
    private static final List<String> ANYWHERE = List.of("192.0.2.1", "2001:db8::1");

    private static final int ANY_PORT = 7746;

    public HostAddress {
        others = List.copyOf(others);
    }

    HostAddress(InetAddress address, Optional<String> warning) {
        this(address, List.of(), warning);
    }

    /** All addresses as text, the main one first. */
    public List<String> announced() {
        return Stream.concat(Stream.of(address), others.stream())
                .map(InetAddress::getHostAddress)
                .toList();
    }

    /** Where the peer ports listen: at the only address, or else at all addresses of both IP versions. */
    public InetAddress listening() {
        return others.isEmpty() ? address : InetAddress.ofLiteral("0.0.0.0");
    }

    /**
     * A further address for the control port, if the ring uses another network than its load balancer does. A Service of Kubernetes
     * leads only to a node's primary address.
     */
    public Optional<InetAddress> behindBalancer(Config.Peer peer, Config.Ring ring) {
        if (!peer.certified() || ring.seeds().stream().noneMatch(seed -> seed.startsWith("lb://"))) {
            return Optional.empty();
        }
        return peer.hostAddress()
                .flatMap(AddressRange::parse)
                .filter(AddressRange::single)
                .map(AddressRange::address)
                .filter(primary -> !primary.equals(address) && isHere(primary));
    }

    /** Signals that this host has no suitable address. Where it helps, the message lists the host's addresses. */
    public static final class Unusable extends IOException {
        private static final long serialVersionUID = 1;

        Unusable(String message) {
            super(message);
        }
    }

    /**
     * Resolves {@code [peer] address}, or chooses an address if it is not set. May look up the host names of the seeds,
     * which can take seconds if DNS is unavailable.
     *
     * @throws Unusable if the setting matches no address of this host, if a container bridge's or link-local address would be
     *     chosen without being configured explicitly, or if a non-loopback address is configured with neither
     *     certificates nor {@code insecure}
     */
    public static HostAddress choose(Config.Peer peer, Config.Ring ring) throws Unusable {
        try {
            return choose(peer, ring, HostInterface.all());
        } catch (SocketException e) {
            throw new Unusable("the network interfaces of this host cannot be listed: " + e);
        }
    }

    /** Returns whether an interface that is up still has this address. Returns true if that cannot be determined. */
    public static boolean isHere(InetAddress address) {
        try {
            InetAddress plain = HostInterface.withoutScope(address);
            return HostInterface.all().stream().anyMatch(each -> each.has(plain));
        } catch (SocketException e) {
            return true;
        }
    }

    /** The name of the interface that has this address. */
    public static Optional<String> interfaceOf(InetAddress address) {
        try {
            return Optional.ofNullable(NetworkInterface.getByInetAddress(address))
                    .map(NetworkInterface::getName);
        } catch (SocketException e) {
            return Optional.empty();
        }
    }

    static HostAddress choose(Config.Peer peer, Config.Ring ring, List<HostInterface> interfaces) throws Unusable {
        boolean open = peer.certified() || peer.insecure();
        if (peer.address().isPresent()) {
            InetAddress address = configured("[peer] address", peer.address().get(), interfaces);
            if (!open && !address.isLoopbackAddress()) {
                throw new Unusable("[peer] address = \"" + peer.address().get() + "\" means "
                        + address.getHostAddress()
                        + ", which is not loopback, and there are no certificates: set [peer] secret_file, or"
                        + " [peer] insecure = true if every host on the network may read this node's blobs");
            }
            return new HostAddress(address, Optional.empty());
        }
        if (ring.seeds().isEmpty()) {
            return new HostAddress(
                    InetAddress.getLoopbackAddress(),
                    open
                            ? Optional.of("peer ports stay on loopback, and no other host can join: there are no seeds."
                                    + " Set [peer] address to the one at which others reach this host."
                                    + candidates(interfaces))
                            : Optional.empty());
        }
        List<InetAddress> found = towards(ring.seeds(), interfaces);
        InetAddress address = found.getFirst();
        if (!open && !address.isLoopbackAddress()) {
            return new HostAddress(
                    InetAddress.getLoopbackAddress(),
                    Optional.of(
                            "peer ports stay on loopback, and no other host can join: there are no certificates. Set"
                                    + " [peer] secret_file, or [peer] insecure = true if every host on the network may"
                                    + " read this node's blobs; they would then listen on "
                                    + address.getHostAddress()));
        }
        // Ports without authentication never listen on more networks than one.
        Stream<InetAddress> others = peer.certified() && !address.isLoopbackAddress()
                ? found.stream().distinct().skip(1)
                : Stream.empty();
        return new HostAddress(address, others.limit(ADDRESSES_MAX - 1).toList(), Optional.empty());
    }

    /**
     * Resolves a configuration value (an IP address, an interface name or a CIDR range) to an address of this host.
     *
     * @param key the configuration key, for the error message
     */
    public static InetAddress named(String key, String text) throws Unusable {
        try {
            return configured(key, text, HostInterface.all());
        } catch (SocketException e) {
            throw new Unusable("the network interfaces of this host cannot be listed: " + e);
        }
    }

    private static InetAddress configured(String key, String text, List<HostInterface> interfaces) throws Unusable {
        Optional<AddressRange> range = AddressRange.parse(text);
        if (range.isPresent() && range.get().single()) {
            InetAddress address = range.get().address();
            if (interfaces.stream().noneMatch(each -> each.has(address))) {
                throw unusable(key, text, "is not an address of this host", interfaces);
            }
            return address;
        }
        if (range.isPresent()) {
            return first(
                            interfaces,
                            each -> range.get().contains(each.address())
                                    && !each.isLocalBridge()
                                    && !each.address().isLinkLocalAddress())
                    .orElseThrow(() -> unusable(key, text, "contains no address of this host", interfaces));
        }
        if (interfaces.stream().noneMatch(each -> each.name().equals(text))) {
            throw unusable(
                    key,
                    text,
                    "is not an IP address, a CIDR, or an interface that is up and has an address",
                    interfaces);
        }
        return first(
                        interfaces,
                        each -> each.name().equals(text) && !each.address().isLinkLocalAddress())
                .orElseThrow(() -> unusable(key, text, "has link-local addresses only", interfaces));
    }

    /**
     * Returns the source addresses of the routes to the first seed that has any: one for each network and IP version in which its
     * name lies. Seeds whose names do not resolve are skipped, so that the daemon can start during a DNS outage. Without such a
     * seed, it is unknown where other members will call, so all suitable addresses are returned, that of the default route first.
     */
    private static List<InetAddress> towards(List<String> seeds, List<HostInterface> interfaces) throws Unusable {
        for (String seed : seeds) {
            if (seed.startsWith("file:/") || seed.startsWith("srv:_") || seed.startsWith("lb://")) {
                continue; // these refer to changing lists of hosts, not to one host
            }
            List<InetAddress> sources = sources(host(seed))
                    .filter(source -> !(source.isLoopbackAddress() && isOwnName(host(seed))))
                    .toList();
            if (!sources.isEmpty()) {
                return usable(sources, "the route to the seed " + seed, interfaces);
            }
        }
        List<InetAddress> sources =
                ANYWHERE.stream().flatMap(HostAddress::sources).toList();
        List<InetAddress> all =
                new ArrayList<>(sources.isEmpty() ? List.of() : usable(sources, "the default route", interfaces));
        for (HostInterface each : interfaces.stream()
                .filter(HostInterface::reachable)
                .sorted(PREFERRED)
                .toList()) {
            boolean isCovered = interfaces.stream()
                    .anyMatch(other -> other.name().equals(each.name())
                            && other.address().getClass() == each.address().getClass()
                            && all.contains(other.address()));
            if (all.isEmpty() || !(isCovered || each.single())) {
                all.add(each.address());
            }
        }
        if (all.isEmpty()) {
            throw new Unusable("this host has no address that other hosts could reach; set [peer] address."
                    + candidates(interfaces));
        }
        return all;
    }

    private static List<InetAddress> usable(List<InetAddress> sources, String route, List<HostInterface> interfaces)
            throws Unusable {
        List<InetAddress> usable = sources.stream()
                .filter(source -> !source.isLinkLocalAddress())
                .filter(source ->
                        interfaces.stream().noneMatch(each -> each.address().equals(source) && each.isLocalBridge()))
                .toList();
        if (usable.isEmpty()) {
            InetAddress source = sources.getFirst();
            throw new Unusable(route + " leaves from " + source.getHostAddress()
                    + (source.isLinkLocalAddress() ? ", link-local" : ", a bridge")
                    + ", which other hosts may not reach; set [peer] address." + candidates(interfaces));
        }
        return usable;
    }

    private static Optional<InetAddress> first(List<HostInterface> interfaces, Predicate<HostInterface> wanted) {
        return interfaces.stream().filter(wanted).min(PREFERRED).map(HostInterface::address);
    }

    private static Unusable unusable(String key, String text, String what, List<HostInterface> interfaces) {
        return new Unusable(key + " = \"" + text + "\" " + what + "." + candidates(interfaces));
    }

    private static String candidates(List<HostInterface> interfaces) {
        return " This host has: "
                + interfaces.stream().map(HostInterface::toString).collect(Collectors.joining(", "));
    }

    private static Stream<InetAddress> sources(String host) {
        try {
            return Stream.of(InetAddress.getAllByName(host))
                    .flatMap(target -> source(target).stream())
                    .distinct();
        } catch (UnknownHostException e) {
            return Stream.empty(); // the next seed may resolve
        }
    }

    /** Returns the route's source address. Connecting a datagram socket binds it to that address and sends nothing. */
    public static Optional<InetAddress> source(InetAddress target) {
        try (DatagramSocket socket = new DatagramSocket()) {
            socket.connect(new InetSocketAddress(target, ANY_PORT));
            InetAddress source = HostInterface.withoutScope(socket.getLocalAddress());
            return source.isAnyLocalAddress() ? Optional.empty() : Optional.of(source);
        } catch (SocketException e) {
            // No route.
            return Optional.empty();
        }
    }

    /**
     * Returns whether a seed that resolves to loopback is this host's own name, which Debian maps to loopback in
     * {@code /etc/hosts}. In that case loopback is not intended: peers must be able to reach this host by that name.
     */
    private static boolean isOwnName(String host) {
        return !host.startsWith("localhost") && AddressRange.parse(host).isEmpty();
    }

    /** Extracts the host from {@code host}, {@code host:port} or {@code [v6]:port}. */
    private static String host(String seed) {
        if (seed.startsWith("[")) {
            return seed.substring(1, Math.max(1, seed.indexOf(']')));
        }
        int colon = seed.indexOf(':');
        return colon < 0 ? seed : seed.substring(0, colon);
    }
}
