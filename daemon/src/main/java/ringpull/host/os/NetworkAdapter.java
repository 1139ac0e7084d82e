package ringpull.host.os;

import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InterfaceAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import ringpull.core.config.AddressRange;

/**
 * A network interface with one of its addresses.
 *
 * @param subnet the address, with the length of its network's prefix
 * @param up whether the interface is enabled and has a link
 */
public record NetworkAdapter(String name, AddressRange subnet, boolean up) {
    /** IFA_F_TEMPORARY, IFA_F_NODAD and IFA_F_DEPRECATED. keepalived sets the last two. */
    private static final int TRANSIENT_FLAGS = 0x01 | 0x02 | 0x20;

    public InetAddress address() {
        return subnet.address();
    }

    /** Lists all addresses of this host, also those of interfaces that are down. An interface's own address precedes those that were added to it. */
    public static List<NetworkAdapter> all() throws SocketException {
        List<NetworkAdapter> all = new ArrayList<>();
        for (NetworkInterface each : NetworkInterface.networkInterfaces().toList()) {
            boolean up = isUp(each);
            // The JDK reverses the kernel's list, which begins with the primary address.
            for (InterfaceAddress address : each.getInterfaceAddresses().reversed()) {
                InetAddress plain = HostInterface.withoutScope(address.getAddress());
                all.add(new NetworkAdapter(
                        each.getName(), new AddressRange(plain, address.getNetworkPrefixLength()), up));
            }
        }
        Set<String> transients = transientAddresses();
        return all.stream()
                .sorted(Comparator.comparing((NetworkAdapter each) -> each.isFloating(all))
                        .thenComparing(each -> transients.contains(
                                HexFormat.of().formatHex(each.address().getAddress()))))
                .toList();
    }

    /** Whether this is a lone address in the network of another one, as keepalived and kube-vip move between hosts. */
    boolean isFloating(List<NetworkAdapter> all) {
        return subnet.single()
                && all.stream()
                        .anyMatch(other -> other.up && !other.subnet.single() && other.subnet.contains(address()));
    }

    /** The IPv6 addresses that are not meant to last, in hex. The kernel's list has no primary address for this version. */
    private static Set<String> transientAddresses() {
        try {
            return Files.readAllLines(Path.of("/proc/net/if_inet6")).stream()
                    .map(line -> line.split(" +", -1))
                    .filter(fields -> (HexFormat.fromHexDigits(fields[4]) & TRANSIENT_FLAGS) != 0)
                    .map(fields -> fields[0])
                    .collect(Collectors.toSet());
        } catch (IOException e) {
            return Set.of(); // IPv6 is disabled
        }
    }

    /** Returns false for an interface that was removed after it was listed, which is common with containers. */
    private static boolean isUp(NetworkInterface listed) {
        try {
            return listed.isUp();
        } catch (SocketException e) {
            return false;
        }
    }

    /** Selects by an address, a network or an interface's name. Returns one address for each interface, IPv4 if possible. */
    public static List<NetworkAdapter> select(String text, List<NetworkAdapter> all) {
        Optional<AddressRange> range = AddressRange.parse(text);
        Map<String, NetworkAdapter> selected = new LinkedHashMap<>();
        all.stream()
                .filter(each -> range.isPresent() ? range.get().contains(each.address()) : each.name.equals(text))
                .filter(each -> !each.address().isLinkLocalAddress()
                        || range.filter(AddressRange::single).isPresent())
                .sorted(Comparator.comparing(each -> !(each.address() instanceof Inet4Address)))
                .forEachOrdered(each -> selected.putIfAbsent(each.name, each));
        return List.copyOf(selected.values());
    }

    @Override
    public String toString() {
        return address().getHostAddress() + " on " + name;
    }
}
