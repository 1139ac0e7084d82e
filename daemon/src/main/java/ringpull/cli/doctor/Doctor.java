package ringpull.cli.doctor;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import ringpull.core.config.Config;
import ringpull.host.os.NetworkAdapter;
import ringpull.host.os.PortOwner;
import ringpull.host.os.PrivilegedPorts;
import ringpull.host.setup.Setup;
import ringpull.host.setup.SetupFinding;
import ringpull.transport.rdma.RdmaSupport;
import ringpull.transport.session.Session;

/** Checks whether this host meets the requirements of the daemon's configuration. Makes no changes. */
public final class Doctor {
    private static final Pattern LOCKED = Pattern.compile("Max locked memory +(\\d+|unlimited) .*");
    private static final int JUMBO_MTU = 4200;
    private static final String ROCE_V2 = "RoCE v2";
    private static final String AMAZON_PCI_VENDOR = "0x1d0f";

    private final MirrorPort mirror;
    private final List<SetupFinding> containerdWarnings;
    private final Config.Peer peer;
    private final boolean isUploadLimited;
    private final List<String> seeds;
    private final Path sys;
    private final Path limits;
    private final Optional<String> libraryProblem;
    private final NvmeofHost nvmeof;
    private final List<Diagnosis> diagnoses = new ArrayList<>();

    /** The results of all checks, and the RDMA ports of this host. */
    public record Report(
            List<Diagnosis> mirrorDiagnoses,
            List<Diagnosis> rdmaDiagnoses,
            List<RdmaPort> ports,
            boolean rdmaWanted,
            List<Diagnosis> nvmeofDiagnoses,
            boolean nvmeofWanted) {
        public Report {
            mirrorDiagnoses = List.copyOf(mirrorDiagnoses);
            rdmaDiagnoses = List.copyOf(rdmaDiagnoses);
            ports = List.copyOf(ports);
            nvmeofDiagnoses = List.copyOf(nvmeofDiagnoses);
        }

        /** Returns whether NVMe over Fabrics is enabled, and usable for both exporting and reading blobs. */
        public boolean nvmeofUsable() {
            return nvmeofWanted
                    && nvmeofDiagnoses.stream().noneMatch(diagnosis -> diagnosis.level() == Diagnosis.Level.BAD);
        }

        /** Returns whether RDMA is enabled and usable. */
        public boolean rdmaUsable() {
            return rdmaWanted
                    && rdmaDiagnoses.stream().noneMatch(diagnosis -> diagnosis.level() == Diagnosis.Level.BAD);
        }
    }

    public Doctor(Config config) {
        this(
                new MirrorPort(config.mirror(), PrivilegedPorts.here(), PortOwner::of),
                Setup.warnings(),
                config,
                Path.of("/sys"),
                Path.of("/proc/self/limits"),
                RdmaSupport.problem(),
                new NvmeofHost(
                        config.nvmeof(),
                        config.helper().socket(),
                        config.node().state(),
                        Path.of("/"),
                        NvmeofHost::askHelper));
    }

    Doctor(
            MirrorPort mirror,
            List<SetupFinding> containerdWarnings,
            Config config,
            Path sys,
            Path limits,
            Optional<String> libraryProblem,
            NvmeofHost nvmeof) {
        this.mirror = mirror;
        this.containerdWarnings = containerdWarnings;
        this.nvmeof = nvmeof;
        this.peer = config.peer();
        this.isUploadLimited = config.limits().limitsUpload();
        this.seeds = config.ring().seeds();
        this.sys = sys;
        this.limits = limits;
        this.libraryProblem = libraryProblem;
    }

    /** @throws IOException if the kernel's files cannot be read */
    public Report examine() throws IOException {
        List<RdmaPort> ports = RdmaPort.all(sys);
        boolean wanted = peer.rdma().wanted();
        List<RdmaPort> supported = ports.stream().filter(port -> !isEfa(port)).toList();
        List<NetworkAdapter> adapters = NetworkAdapter.all();
        configuration(wanted, supported, adapters);
        library(wanted);
        ports.forEach(this::port);
        if (wanted && supported.isEmpty()) {
            diagnoses.add(Diagnosis.bad(
                    "devices",
                    "the kernel reports no supported RDMA device",
                    "load the network card's driver, or remove the addresses from [peer] rdma"));
        }
        rails(supported, adapters);
        if (wanted) {
            List<NetworkAdapter> rails = peer.rdma().addresses().stream()
                    .flatMap(text -> NetworkAdapter.select(text, adapters).stream())
                    .distinct()
                    .toList();
            diagnoses.addAll(SharedSubnets.examine(sys.resolveSibling("proc"), rails));
            memory(rails.size());
            if (isUploadLimited) {
                diagnoses.add(Diagnosis.note(
                        "[limits] upload",
                        "while this limit applies, other nodes read from this one only over TCP",
                        "to serve over RDMA, remove the limit, and protect jobs with [peer] rdma_traffic_class"));
            }
        }
        List<Diagnosis> ofMirror = new ArrayList<>(mirror.examine());
        containerdWarnings.forEach(
                warning -> ofMirror.add(Diagnosis.note("containerd", warning.problem(), warning.remedy())));
        ofMirror.addAll(NeighbourTables.examine(sys.resolveSibling("proc")));
        return new Report(ofMirror, diagnoses, ports, wanted, nvmeof.examine(), nvmeof.isWanted());
    }

    private void configuration(boolean wanted, List<RdmaPort> ports, List<NetworkAdapter> adapters) {
        if (wanted) {
            diagnoses.add(
                    Diagnosis.ok("[peer] rdma", String.join(", ", peer.rdma().addresses())));
            int trafficClass = peer.rdma().trafficClass();
            diagnoses.add(Diagnosis.ok(
                    "traffic class",
                    trafficClass == 0
                            ? "the host's default; [peer] rdma_traffic_class sets another"
                            : trafficClass + " (DSCP " + trafficClass / 4 + ")"));
        } else if (ports.isEmpty()) {
            diagnoses.add(Diagnosis.ok(
                    "[peer] rdma", "not set, and this host has no supported RDMA device: blobs go over TCP"));
        } else {
            diagnoses.add(Diagnosis.note(
                    "[peer] rdma",
                    "not set: blobs go over TCP, although this host has RDMA devices",
                    joinAdvice(ports, adapters)));
        }
    }

    private String joinAdvice(List<RdmaPort> ports, List<NetworkAdapter> adapters) {
        String names = ports.stream()
                .flatMap(port -> port.interfaces().stream()
                        .filter(name -> !NetworkAdapter.select(name, adapters).isEmpty())
                        .limit(1))
                .distinct()
                .limit(Session.RDMA_MAX)
                .collect(Collectors.joining(","));
        return names.isEmpty()
                ? "to use them, give their interfaces IP addresses (IPoIB on InfiniBand), and run this command again"
                : "to use them, without encryption: ringpull join "
                        + (seeds.isEmpty() ? "SEED" : String.join(" ", seeds)) + " --rdma " + names;
    }

    private boolean isEfa(RdmaPort port) {
        return RdmaPort.read(sys.resolve("class/infiniband", port.device(), "device/vendor"))
                .equals(AMAZON_PCI_VENDOR);
    }

    private void library(boolean wanted) {
        if (libraryProblem.isEmpty()) {
            diagnoses.add(Diagnosis.ok("libdisni", "loaded"));
        } else if (wanted) {
            diagnoses.add(Diagnosis.bad(
                    "libdisni",
                    libraryProblem.get(),
                    "install rdma-core (apt install rdma-core librdmacm1 ibverbs-providers, or dnf install rdma-core"
                            + " librdmacm), and restart the daemon; see docs/reference/rdma.md"));
        } else {
            diagnoses.add(Diagnosis.ok("libdisni", "not needed: " + libraryProblem.get()));
        }
    }

    private void port(RdmaPort port) {
        String subject = port.device() + " port " + port.number();
        String text = port.state() + ", " + port.link() + ", " + port.rate() + ", on "
                + (port.interfaces().isEmpty() ? "no interface" : String.join(", ", port.interfaces()))
                + (port.mtu() == 0 ? "" : ", MTU " + port.mtu());
        if (isEfa(port)) {
            diagnoses.add(Diagnosis.note(
                    subject, "EFA cannot be used, because it has no reliable connections", "use TCP on this host"));
        } else if (!port.isActive()) {
            diagnoses.add(Diagnosis.note(subject, text, "bring the link up"));
        } else if (port.link().equals("Ethernet") && port.mtu() > 0 && port.mtu() < JUMBO_MTU) {
            diagnoses.add(Diagnosis.note(
                    subject,
                    text,
                    "set an MTU of 9000 on hosts and switches, so that RDMA packets can carry 4096 bytes"));
        } else {
            diagnoses.add(Diagnosis.ok(subject, text));
        }
    }

    /** A failed rail prevents RDMA only if no other one works. */
    private void rails(List<RdmaPort> ports, List<NetworkAdapter> adapters) {
        List<Diagnosis> rails = new ArrayList<>();
        for (String text : peer.rdma().addresses()) {
            List<NetworkAdapter> selected = NetworkAdapter.select(text, adapters);
            if (selected.isEmpty()) {
                rails.add(Diagnosis.bad("address " + text, "no address of this host matches it", "change [peer] rdma"));
            }
            for (NetworkAdapter adapter : selected) {
                rails.add(rail(
                        "address "
                                + (selected.size() == 1
                                        ? text
                                        : adapter.address().getHostAddress()),
                        adapter,
                        ports));
            }
        }
        boolean anyWorks = rails.stream().anyMatch(rail -> rail.level() != Diagnosis.Level.BAD);
        for (Diagnosis rail : rails) {
            diagnoses.add(
                    anyWorks && rail.level() == Diagnosis.Level.BAD
                            ? Diagnosis.note(rail.subject(), rail.text(), rail.advice())
                            : rail);
        }
    }

    private static Diagnosis rail(String subject, NetworkAdapter adapter, List<RdmaPort> ports) {
        if (!adapter.up()) {
            return Diagnosis.bad(subject, "on " + adapter.name() + ", which is down", "bring the link up");
        }
        for (RdmaPort port : ports) {
            List<RdmaPort.Gid> own = port.gids().stream()
                    .filter(gid ->
                            gid.address().filter(adapter.address()::equals).isPresent())
                    .toList();
            if (!own.isEmpty()) {
                return railOn(subject, port, own);
            }
        }
        return ports.stream()
                .filter(port -> port.interfaces().contains(adapter.name()))
                .findFirst()
                .map(port -> railOn(subject, port, List.of()))
                .orElseGet(() -> Diagnosis.bad(
                        subject,
                        "no RDMA device has " + adapter.address().getHostAddress(),
                        "name an address of an interface that belongs to an RDMA device"));
    }

    /** @param gids the GIDs that contain the address; empty for InfiniBand and iWARP */
    private static Diagnosis railOn(String subject, RdmaPort port, List<RdmaPort.Gid> gids) {
        Optional<RdmaPort.Gid> second =
                gids.stream().filter(gid -> gid.type().equals(ROCE_V2)).findFirst();
        String on = "on " + port.device() + " port " + port.number();
        if (!port.isActive()) {
            return Diagnosis.bad(subject, on + ", which is " + port.state(), "bring the link up");
        } else if (gids.isEmpty()) {
            return Diagnosis.ok(subject, on);
        } else if (second.isPresent()) {
            return Diagnosis.ok(
                    subject,
                    on + ", GID " + second.get().index() + " (" + ROCE_V2
                            + "); enable PFC or ECN on the switches, or packet loss costs speed");
        } else {
            return Diagnosis.note(
                    subject,
                    on + ", GID " + gids.getFirst().index() + " ("
                            + gids.getFirst().type() + ")",
                    "RoCE v1 is not routed: make v2 the kernel's default (default_roce_mode in configfs, rdma_cm)");
        }
    }

    /** Each adapter registers the receive buffers, which are a quarter of the memory. */
    private void memory(long rails) {
        long wanted = peer.rdma().memoryBytes() / 4 * (3 + Math.max(1, rails));
        String line = "";
        try {
            line = Files.readAllLines(limits).stream()
                    .filter(l -> l.startsWith("Max locked memory"))
                    .findFirst()
                    .orElse("");
        } catch (IOException e) {
            // The limit is then unknown.
        }
        Matcher limit = LOCKED.matcher(line);
        String subject = "locked memory";
        if (!limit.matches()) {
            diagnoses.add(Diagnosis.note(subject, "the limit cannot be read", "set LimitMEMLOCK=infinity in the unit"));
        } else if (limit.group(1).equals("unlimited") || Long.parseLong(limit.group(1)) >= wanted) {
            diagnoses.add(Diagnosis.ok(
                    subject,
                    "the limit is " + limit.group(1) + "; [peer] rdma_memory needs " + (wanted >> 20) + " MiB"));
        } else {
            diagnoses.add(Diagnosis.note(
                    subject,
                    "the limit is only " + limit.group(1) + " bytes; [peer] rdma_memory needs " + (wanted >> 20)
                            + " MiB",
                    "set LimitMEMLOCK=infinity in the daemon's unit: see docs/reference/rdma.md"));
        }
    }
}
