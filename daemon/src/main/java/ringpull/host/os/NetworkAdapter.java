package ringpull.host.os;

import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InterfaceAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import ringpull.core.config.AddressRange;

/**
 * A network interface with one of its addresses.
 *
 * @param subnet the address, with the length of its network's prefix
 * @param up whether the interface is enabled and has a link
 */
public record NetworkAdapter(String name, AddressRange subnet, boolean up) {
    public InetAddress address() {
        return subnet.address();
    }

    /** Lists all addresses of this host, also those of interfaces that are down. */
    public static List<NetworkAdapter> all() throws SocketException {
        List<NetworkAdapter> all = new ArrayList<>();
        for (NetworkInterface each : NetworkInterface.networkInterfaces().toList()) {
            boolean up = isUp(each);
            for (InterfaceAddress address : each.getInterfaceAddresses()) {
                InetAddress plain = HostInterface.withoutScope(address.getAddress());
                all.add(new NetworkAdapter(
                        each.getName(), new AddressRange(plain, address.getNetworkPrefixLength()), up));
            }
        }
        return all;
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
