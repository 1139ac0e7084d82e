package ringpull.host.os;

import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;

/**
 * One address of a network interface of this host.
 *
 * @param address the address, without an IPv6 scope
 * @param bridge whether the interface is a bridge
 * @param single whether the address has no subnet. Such addresses are mostly virtual, and many hosts may have the same one
 * @param floating see {@link NetworkAdapter#isFloating}
 */
record HostInterface(String name, InetAddress address, boolean bridge, boolean single, boolean floating) {
    /** The bridges of Docker, libvirt, CNI plugins, podman, nerdctl, LXC and Incus, which have the same addresses on many hosts. */
    private static final Pattern LOCAL_BRIDGE =
            Pattern.compile("(?:docker|virbr|cni|podman|nerdctl|lxcbr|lxdbr|incusbr|kube-bridge).*|br-[0-9a-f]{12}");

    HostInterface(String name, InetAddress address, boolean bridge) {
        this(name, address, bridge, false, false);
    }

    /** All addresses of interfaces that are up, in the order of {@link NetworkAdapter#all}. */
    static List<HostInterface> all() throws SocketException {
        List<NetworkAdapter> all = NetworkAdapter.all();
        return all.stream()
                .filter(NetworkAdapter::up)
                .map(each -> new HostInterface(
                        each.name(),
                        each.address(),
                        Files.exists(Path.of("/sys/class/net", each.name(), "bridge")),
                        each.subnet().single(),
                        each.isFloating(all)))
                .toList();
    }

    /** Linux lists only 127.0.0.1 for the loopback interface, but all of 127.0.0.0/8 belongs to it. */
    boolean has(InetAddress other) {
        return address.equals(other) || (isLoopback4(address) && isLoopback4(other));
    }

    private static boolean isLoopback4(InetAddress address) {
        return address instanceof Inet4Address && address.isLoopbackAddress();
    }

    /** Returns whether the address is suitable for advertising to other hosts. */
    boolean reachable() {
        return !isLocalBridge() && !address.isLoopbackAddress() && !address.isLinkLocalAddress();
    }

    /** Whether this is a bridge for this host's containers or virtual machines. Other bridges usually carry the network card. */
    boolean isLocalBridge() {
        return bridge && LOCAL_BRIDGE.matcher(name).matches();
    }

    @Override
    public String toString() {
        String why = bridge ? " (a bridge)" : address.isLinkLocalAddress() ? " (link-local)" : "";
        return address.getHostAddress() + " on " + name + why;
    }

    static InetAddress withoutScope(InetAddress address) {
        try {
            return InetAddress.getByAddress(address.getAddress());
        } catch (UnknownHostException e) {
            throw new AssertionError("4 or 16 bytes are always an address", e);
        }
    }
}
