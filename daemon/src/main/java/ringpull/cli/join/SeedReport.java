package ringpull.cli.join;

import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import ringpull.cluster.ring.Address;
import ringpull.cluster.ring.wire.HostPort;
import ringpull.cluster.ring.wire.SeedCheck;
import ringpull.cluster.ring.wire.SeedCheck.Finding;
import ringpull.core.config.Config;
import ringpull.core.pki.RingSecret;
import ringpull.core.pki.SecretCertificates;
import ringpull.core.tls.PeerTls;
import ringpull.host.os.HostAddress;

/**
 * The result of checking the seeds before this node joins.
 *
 * @param lines the messages to show to the user
 */
public record SeedReport(Way way, List<String> lines) {
    private static final Duration MAX_WAIT = Duration.ofSeconds(10);

    /** Findings that are acceptable when starting a new ring, because the seed may join later. A name without an address is not: it may be a misspelling of a seed that already has a ring. */
    private static final Set<Finding> NOT_THERE = EnumSet.of(Finding.REFUSED, Finding.SILENT);

    /** How this node joins the ring. */
    public enum Way {
        /** The node joins through a seed that is already a member. */
        THROUGH_A_SEED,
        /** The node is itself a seed and no other seed is a member, so the others join through it. */
        FIRST,
        NONE
    }

    public SeedReport {
        lines = List.copyOf(lines);
    }

    /**
     * Checks all seeds. Each unresponsive seed delays the result by several seconds.
     *
     * @param config the configuration that lists the seeds
     */
    public static SeedReport ask(Config config, List<RingSecret> secrets) throws IOException, InterruptedException {
        PeerTls visitor = SecretCertificates.visitor(secrets, config.ring().cluster(), InstantSource.system());
        List<String> seeds = config.ring().seeds();
        int port = config.peer().controlPort();
        Map<String, List<Address>> addresses = new HashMap<>();
        seeds.forEach(seed -> addresses.put(seed, resolve(seed, port)));
        boolean namesThisNode =
                addresses.values().stream().flatMap(List::stream).anyMatch(SeedReport::isHere);
        Optional<InetAddress> listening = listening(config.peer());
        List<InetAddress> routes =
                hosts(addresses.values().stream().flatMap(List::stream).filter(address -> !isHere(address))).stream()
                        .flatMap(other -> HostAddress.source(other).stream())
                        .toList();
        boolean isSeed = false;
        List<String> lines = new ArrayList<>();
        Set<Finding> found = EnumSet.noneOf(Finding.class);
        for (String seed : seeds) {
            List<Address> all = addresses.getOrDefault(seed, List.of());
            List<Address> own = all.stream().filter(SeedReport::isHere).toList();
            if (!own.isEmpty()) {
                OwnSeed check = OwnSeed.of(listening, hosts(own.stream()), routes);
                isSeed |= check.isUsable();
                lines.add("seed " + seed + " is this node" + check.remark());
                if (own.size() == all.size()) {
                    continue;
                }
            }
            SeedCheck check = SeedCheck.ask(visitor, seed, address -> !own.contains(address), MAX_WAIT);
            found.add(check.finding());
            lines.add("seed " + seed + (own.isEmpty() ? " " : ", on its other hosts, ") + check.why()
                    + (namesThisNode ? "" : remedy(check.finding())));
        }
        Way way = way(isSeed, found);
        if (way == Way.FIRST) {
            lines.add("this node is the first member: run the same command on the others");
        } else if (way == Way.NONE && found.contains(Finding.UNKNOWN)) {
            lines.add("correct the seed's name, add it to DNS or /etc/hosts, or leave it out until it has an address");
        } else if (way == Way.NONE && !namesThisNode && NOT_THERE.containsAll(found)) {
            lines.add("to begin a ring, run this command first on one of the seeds, naming it by one of its own"
                    + " addresses");
        }
        return new SeedReport(way, lines);
    }

    static Way way(boolean own, Set<Finding> others) {
        if (others.contains(Finding.FINE)) {
            return Way.THROUGH_A_SEED;
        }
        return own && NOT_THERE.containsAll(others) ? Way.FIRST : Way.NONE;
    }

    private static String remedy(Finding finding) {
        return switch (finding) {
            case FINE -> ", and has the same secret";
            case REFUSED -> "; run \"ringpull join\" there first";
            case SILENT -> "; is it up, and is its control port open (7746 unless changed)?";
            case PLAIN_TEXT -> "; run \"ringpull join\" there first";
            default -> "";
        };
    }

    /** Returns no address if the seed cannot be this node. */
    private static List<Address> resolve(String seed, int controlPort) {
        try {
            HostPort place = HostPort.parse(seed);
            return place.port() == controlPort ? place.resolve() : List.of();
        } catch (IllegalArgumentException | UnknownHostException e) {
            return List.of(); // a seed file, or a bad name that SeedCheck will report
        }
    }

    private static boolean isHere(Address address) {
        InetAddress host = InetAddress.ofLiteral(address.host());
        return host.isLoopbackAddress() || HostAddress.isHere(host);
    }

    private static List<InetAddress> hosts(Stream<Address> addresses) {
        return addresses.map(address -> InetAddress.ofLiteral(address.host())).toList();
    }

    /** The only address at which the daemon will listen, if one is configured. */
    private static Optional<InetAddress> listening(Config.Peer peer) throws IOException {
        return peer.address().isEmpty()
                ? Optional.empty()
                : Optional.of(HostAddress.named("[peer] address", peer.address().get()));
    }

    /** Whether other nodes can reach this node by the seed that names it. */
    record OwnSeed(boolean isUsable, String remark) {
        /**
         * Debian maps a host's own name to loopback, which says nothing about what other hosts resolve it to. The names of the other
         * seeds then show which network is meant.
         *
         * @param seed the seed's addresses on this host
         * @param routes the addresses from which this host reaches the other seeds
         */
        static OwnSeed of(Optional<InetAddress> listening, List<InetAddress> seed, List<InetAddress> routes) {
            if (listening.isEmpty() || seed.contains(listening.get())) {
                return new OwnSeed(true, "");
            }
            InetAddress address = listening.get();
            boolean isLoopback = seed.stream().anyMatch(InetAddress::isLoopbackAddress);
            if (isLoopback && routes.isEmpty()) {
                return new OwnSeed(
                        true,
                        ". It resolves to loopback here, so check that the other nodes resolve it to "
                                + address.getHostAddress() + " ([peer] address)");
            }
            return isLoopback && routes.contains(address)
                    ? new OwnSeed(true, "")
                    : new OwnSeed(
                            false,
                            ", but the daemon would listen only at " + address.getHostAddress()
                                    + " ([peer] address): name the seeds by their addresses in that network");
        }
    }
}
