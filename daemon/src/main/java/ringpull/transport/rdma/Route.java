package ringpull.transport.rdma;

import com.google.common.hash.Hashing;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import ringpull.core.config.AddressRange;

/** A way to reach a holder: from the address of a local rail to one of the holder's RDMA addresses. */
record Route(InetAddress rail, InetSocketAddress target) {
    /**
     * A working local rail.
     *
     * @param subnet its address, with the length of its network's prefix
     * @param position its index among this node's rails, including those that are down
     */
    record Start(AddressRange subnet, int position) {}

    /**
     * Returns all routes to a holder, best first. Rails may be isolated from each other, so addresses in the same subnet
     * come first, and then those at the same position. A hash orders equal routes, which spreads the holders over the
     * rails, and moves only a failed rail's holders.
     */
    static List<Route> all(Collection<Start> starts, List<InetSocketAddress> targets) {
        Map<Route, Integer> ranks = new HashMap<>();
        for (Start start : starts) {
            InetAddress rail = start.subnet.address();
            Set<InetSocketAddress> near = targets.stream()
                    .filter(target -> start.subnet.contains(target.getAddress()))
                    .collect(Collectors.toSet());
            for (InetSocketAddress target : targets) {
                long sharing = starts.stream()
                        .filter(each -> each.subnet.contains(target.getAddress()))
                        .count();
                boolean isPaired = (near.size() == 1 && sharing == 1)
                        ? near.contains(target)
                        : start.position < targets.size() && target.equals(targets.get(start.position));
                int rank = (near.contains(target) ? 0 : 2) + (isPaired ? 0 : 1);
                // A route between IP versions always fails, which reports the mistake if there is no other.
                ranks.put(new Route(rail, target), target.getAddress().getClass() == rail.getClass() ? rank : 4);
            }
        }
        return ranks.entrySet().stream()
                .sorted(Map.Entry.<Route, Integer>comparingByValue()
                        .thenComparingInt(entry -> entry.getKey().spread()))
                .map(Map.Entry::getKey)
                .toList();
    }

    private int spread() {
        return Hashing.murmur3_32_fixed()
                .newHasher()
                .putBytes(rail.getAddress())
                .putBytes(target.getAddress().getAddress())
                .hash()
                .asInt();
    }

    @Override
    public String toString() {
        return "from " + rail.getHostAddress() + " to " + target.getAddress().getHostAddress();
    }
}
