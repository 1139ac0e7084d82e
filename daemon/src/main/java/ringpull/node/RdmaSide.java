package ringpull.node;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.config.Config;
import ringpull.core.limits.Periodic;
import ringpull.core.metrics.Meters;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.host.os.NetworkAdapter;
import ringpull.transport.ChunkSource;
import ringpull.transport.FallbackTransport;
import ringpull.transport.rdma.RdmaServer;
import ringpull.transport.rdma.RdmaSupport;
import ringpull.transport.rdma.RdmaTransport;
import ringpull.transport.session.HolderSessions;
import ringpull.transport.session.Sessions;

/** Sets up RDMA if it is configured, follows the adapters as they fail and return, and reports what does not work. */
final class RdmaSide implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(RdmaSide.class);

    private static final Duration PERIOD = Duration.ofSeconds(2);

    private final Config.Rdma config;
    private final Sessions sessions;
    private final Meters meters;
    private final RailTable table;
    private final Periodic timer = Periodic.platform("rdma-rails");
    private final Map<InetAddress, InetSocketAddress> bound = new HashMap<>();
    private @Nullable RdmaServer server;
    private volatile List<InetSocketAddress> places = List.of();
    private volatile List<Problem> problems = List.of();

    RdmaSide(Config.Rdma config, ChunkSource source, Sessions sessions, Meters meters) {
        this.config = config;
        this.sessions = sessions;
        this.meters = meters;
        this.table = new RailTable(config.addresses(), RdmaSupport::isOnDevice);
        if (!config.wanted()) {
            return;
        }
        if (!isPossible(config)) {
            unavailable(RdmaSupport.problem().orElse("there is no RDMA device, or ibverbs-providers is missing"));
            return;
        }
        try {
            server = new RdmaServer(
                    source,
                    sessions,
                    RdmaServer.windows(config.memoryBytes()),
                    config.maxWait(),
                    config.spin(),
                    (rail, bytes) -> meters.served(RdmaTransport.NAME, rail.getHostAddress(), bytes));
            meters.gauge("ringpull.rdma.readers", server, RdmaServer::connections);
            meters.counter("ringpull.rdma.refusals", server, RdmaServer::refusals);
        } catch (IOException e) {
            unavailable(e.getMessage());
        }
    }

    /** Whether RDMA is configured, and this host has a device. Its links and addresses may come later. */
    static boolean isPossible(Config.Rdma config) {
        return config.wanted() && RdmaSupport.hasDevice();
    }

    private void unavailable(@Nullable String cause) {
        problems = List.of(new Problem(
                ProblemType.RDMA_UNAVAILABLE,
                "RDMA cannot be used, so transfers use TCP (" + cause + "): run ringpull doctor"));
    }

    boolean isOffered() {
        return server != null;
    }

    /** The server's addresses, by rail. */
    List<InetSocketAddress> places() {
        return places;
    }

    List<Problem> problems() {
        return problems;
    }

    /** Opens the rails, and returns the transport for reading; empty if there is none. The caller closes it. */
    Optional<FallbackTransport.Preferred> start(HolderSessions holders) {
        RdmaServer serving = server;
        if (serving == null) {
            return Optional.empty();
        }
        try {
            RdmaTransport reading = new RdmaTransport(
                    RdmaTransport.receiveSlotCount(config.memoryBytes()),
                    holders,
                    config.maxWait(),
                    config.spin(),
                    (rail, bytes) -> meters.carried(RdmaTransport.NAME, rail.getHostAddress(), bytes));
            meters.gauge("ringpull.rdma.holders", reading, RdmaTransport::connections);
            meters.gauge("ringpull.rdma.pinned.bytes", this, _ -> serving.pinnedBytes() + reading.pinnedBytes());
            refresh(serving, reading);
            timer.start(PERIOD, () -> refresh(serving, reading));
            return Optional.of(reading.preferred());
        } catch (IOException e) {
            unavailable(e.getMessage());
            return Optional.empty();
        }
    }

    private void refresh(RdmaServer serving, RdmaTransport reading) {
        List<RailTable.Slot> slots;
        try {
            slots = table.update(NetworkAdapter.all());
        } catch (SocketException e) {
            log.debug("the network interfaces cannot be listed", e); // one may have been removed meanwhile
            return;
        }
        Set<InetAddress> working = new HashSet<>();
        List<Problem> found = new ArrayList<>();
        for (int position = 0; position < slots.size(); position++) {
            RailTable.Slot slot = slots.get(position);
            try {
                NetworkAdapter adapter =
                        slot.adapter().orElseThrow(() -> new IOException("no RDMA adapter with an address matches it"));
                if (!adapter.up()) {
                    throw new IOException("its link is down, or its address is gone");
                }
                InetAddress address = adapter.address();
                bound.put(
                        address, serving.listen(new InetSocketAddress(address, config.port()), config.trafficClass()));
                reading.addRail(adapter.subnet(), position, config.trafficClass());
                working.add(address);
                reading.fault(address).ifPresent(cause -> found.add(problem(slot, cause)));
            } catch (IOException e) {
                found.add(problem(slot, e.getMessage()));
            }
        }
        reading.retainRails(working);
        reading.retry();
        problems = List.copyOf(found);
        announce(slots);
    }

    private static Problem problem(RailTable.Slot slot, @Nullable String cause) {
        return new Problem(
                ProblemType.RDMA_RAIL,
                slot.adapter().map(NetworkAdapter::name).orElse(slot.entry()),
                "RDMA does not work at "
                        + slot.adapter().map(NetworkAdapter::toString).orElse(slot.entry()) + " (" + cause
                        + "): run ringpull doctor, and check the cable and the switch");
    }

    /** A rail that is down stays announced, so that readers return to it. A missing one is replaced by any other. */
    private void announce(List<RailTable.Slot> slots) {
        List<Optional<InetSocketAddress>> known = slots.stream()
                .map(slot -> slot.adapter()
                        .map(NetworkAdapter::address)
                        .map(address -> bound.getOrDefault(address, new InetSocketAddress(address, config.port()))))
                .toList();
        Optional<InetSocketAddress> any =
                known.stream().flatMap(Optional::stream).findFirst();
        List<InetSocketAddress> now =
                known.stream().flatMap(place -> place.or(() -> any).stream()).toList();
        if (!now.equals(places)) {
            places = now;
            sessions.clear(); // readers learn the addresses only with a new session
        }
    }

    @Override
    public void close() {
        timer.close();
        if (server != null) {
            server.close();
        }
    }
}
