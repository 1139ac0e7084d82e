package ringpull.node;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.cluster.peer.DiskLeases;
import ringpull.core.config.Config;
import ringpull.core.limits.Timeouts;
import ringpull.core.metrics.Meters;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.core.text.Remedy;
import ringpull.core.tls.PeerTls;
import ringpull.host.helper.HelperClient;
import ringpull.host.helper.NvmeofEndpoint;
import ringpull.transport.ChunkSource;
import ringpull.transport.FallbackTransport;
import ringpull.transport.nvmeof.BusyHolders;
import ringpull.transport.nvmeof.Exports;
import ringpull.transport.nvmeof.NvmeofTransport;
import ringpull.transport.session.Sessions;

/**
 * Sets up NVMe over Fabrics. Exporting blobs and reading them are independent; each is enabled if the host supports it.
 */
final class NvmeofSide {
    private static final Duration PROBE_WAIT = Duration.ofSeconds(10);

    private final Path helper;
    private final HelperClient.Abilities abilities;
    private final Optional<Exports> exports;
    private final List<Problem> problems;

    private NvmeofSide(
            Path helper, HelperClient.Abilities abilities, Optional<Exports> exports, List<Problem> problems) {
        this.helper = helper;
        this.abilities = abilities;
        this.exports = exports;
        this.problems = List.copyOf(problems);
    }

    /** Starts the supported features, and logs a warning for the others. */
    static NvmeofSide start(
            Config config,
            InetAddress address,
            ChunkSource source,
            Sessions sessions,
            Optional<PeerTls> tls,
            Meters meters,
            Closer parts,
            Timeouts timeouts) {
        Config.Nvmeof settings = config.nvmeof();
        Path helper = config.helper().socket();
        HelperClient.Abilities none = new HelperClient.Abilities("not asked", "not asked");
        if (!settings.enabled()) {
            return new NvmeofSide(helper, none, Optional.empty(), List.of());
        }
        HelperClient.Abilities abilities;
        try (HelperClient client = HelperClient.connect(helper)) {
            abilities = client.probe(PROBE_WAIT);
        } catch (IOException e) {
            String problem = "no NVMe over Fabrics: " + e.getMessage() + ": " + Remedy.START_NVMEOF;
            return new NvmeofSide(
                    helper, none, Optional.empty(), List.of(new Problem(ProblemType.NVMEOF_HELPER, problem)));
        }
        List<Problem> problems = new ArrayList<>();
        if (!abilities.host()) {
            problems.add(new Problem(
                    ProblemType.NVMEOF_HOST, "blobs are not read over NVMe over Fabrics: " + abilities.hostProblem()));
        }
        Optional<Exports> exports = Optional.empty();
        try {
            if (!abilities.target()) {
                throw new IOException(abilities.targetProblem());
            }
            NvmeofEndpoint.Fabric fabric =
                    NvmeofEndpoint.Fabric.valueOf(settings.fabric().name());
            Path copies = config.node().state().resolve("exports");
            Exports started = parts.add(
                    "nvmeof exports",
                    Exports.start(
                            helper,
                            new NvmeofEndpoint(fabric, address, settings.port()),
                            source,
                            sessions,
                            copies,
                            settings.memoryBytes(),
                            System::nanoTime,
                            timeouts));
            tls.ifPresent(certificates -> certificates.onChange(started::clear));
            meters.gauge("ringpull.nvmeof.shown", started, Exports::count);
            exports = Optional.of(started);
        } catch (IOException | IllegalArgumentException e) {
            problems.add(new Problem(
                    ProblemType.NVMEOF_TARGET, "blobs are not exported over NVMe over Fabrics: " + e.getMessage()));
        }
        return new NvmeofSide(helper, abilities, exports, problems);
    }

    /** Describes the configured features that could not be started. */
    List<Problem> problems() {
        return problems;
    }

    /** The exports; empty if this node does not export blobs. */
    Optional<Exports> exports() {
        return exports;
    }

    /**
     * Returns the transports to try before TCP, best first. RDMA comes first, except for holders that are short of CPU:
     * NVMe-oF is served by their kernel and does not need their daemon.
     */
    List<FallbackTransport.Preferred> preferred(
            DiskLeases leases, Optional<FallbackTransport.Preferred> rdma, Timeouts timeouts) {
        if (!abilities.host()) {
            return rdma.stream().toList();
        }
        NvmeofTransport disks = new NvmeofTransport(helper, leases, System::nanoTime, timeouts);
        FallbackTransport.Preferred otherwise = new FallbackTransport.Preferred(disks, disks::fits);
        if (rdma.isEmpty()) {
            return List.of(otherwise);
        }
        BusyHolders busy = new BusyHolders(leases, System::nanoTime);
        FallbackTransport.Preferred first = new FallbackTransport.Preferred(
                disks, (holder, blob, range) -> disks.fits(holder, blob, range) && busy.contains(holder));
        return List.of(first, rdma.get(), otherwise);
    }
}
