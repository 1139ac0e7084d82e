package ringpull.cli.doctor;

import java.net.Inet4Address;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntPredicate;
import java.util.stream.Stream;
import ringpull.host.os.NetworkAdapter;

/**
 * Checks the settings that several rails in one IPv4 subnet need. By default, Linux answers ARP for an address on any of these interfaces,
 * and RDMA's connection manager then picks the wrong device.
 */
final class SharedSubnets {
    private static final int STRICT_FILTER = 1;

    private SharedSubnets() {}

    static List<Diagnosis> examine(Path proc, List<NetworkAdapter> rails) {
        List<String> sharing = rails.stream()
                .filter(rail -> rail.address() instanceof Inet4Address)
                .filter(rail -> rails.stream()
                        .anyMatch(other -> !other.name().equals(rail.name())
                                && rail.subnet().contains(other.address())))
                .map(NetworkAdapter::name)
                .distinct()
                .toList();
        if (sharing.isEmpty()) {
            return List.of();
        }
        String shared = String.join(", ", sharing) + " share a subnet, and ";
        List<String> answering = having(proc, sharing, "arp_ignore", value -> value != 1 && value != 2);
        List<String> filtering = having(proc, sharing, "rp_filter", value -> value == STRICT_FILTER);
        List<Diagnosis> diagnoses = new ArrayList<>();
        diagnoses.add(
                answering.isEmpty()
                        ? Diagnosis.ok("ARP", shared + "each answers only for its own address")
                        : Diagnosis.note(
                                "ARP",
                                shared + "ARP is answered for all addresses on " + String.join(", ", answering)
                                        + ": connections can reach the wrong adapter, and then use TCP",
                                "set the sysctl net.ipv4.conf.all.arp_ignore to 1"));
        if (!filtering.isEmpty()) {
            diagnoses.add(Diagnosis.note(
                    "rp_filter",
                    shared + "the filter is strict on " + String.join(", ", filtering)
                            + ": ARP requests are dropped on an interface that is not the route to their sender",
                    "set the sysctl net.ipv4.conf.all.rp_filter to 2, unless each address has its own routing table"));
        }
        return diagnoses;
    }

    /** The kernel uses the larger of an interface's value and the value for all. A setting that cannot be read counts as 0. */
    private static List<String> having(Path proc, List<String> interfaces, String setting, IntPredicate isWrong) {
        Path conf = proc.resolve("sys/net/ipv4/conf");
        return interfaces.stream()
                .filter(name -> isWrong.test(Stream.of("all", name)
                        .mapToInt(scope -> RdmaPort.number(RdmaPort.read(conf.resolve(scope, setting))))
                        .max()
                        .orElseThrow()))
                .toList();
    }
}
