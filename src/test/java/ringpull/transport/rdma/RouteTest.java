package ringpull.transport.rdma;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.config.AddressRange;

/** The third byte of each address is the number of its rail. */
class RouteTest {
    private static final List<Integer> ALL = List.of(0, 1, 2, 3, 4, 5, 6, 7);

    private static List<Route> routes(int prefix, List<Integer> ours, int holder, List<Integer> theirs) {
        return Route.all(
                ours.stream()
                        .map(rail -> new Route.Start(new AddressRange(address(rail, 1), prefix), rail))
                        .toList(),
                theirs.stream()
                        .map(rail -> new InetSocketAddress(address(rail, holder), 7749))
                        .toList());
    }

    private static InetAddress address(int rail, int host) {
        return InetAddress.ofLiteral("10.8." + rail + "." + host);
    }

    private static boolean staysOnItsRail(Route route) {
        return route.rail().getAddress()[2] == route.target().getAddress().getAddress()[2];
    }

    @ParameterizedTest
    @ValueSource(ints = {16, 24, 31})
    void spreadsHoldersOverTheRails(int prefix) {
        Map<InetAddress, Long> holders = IntStream.range(2, 242)
                .mapToObj(holder -> routes(prefix, ALL, holder, ALL).getFirst())
                .collect(Collectors.groupingBy(Route::rail, Collectors.counting()));

        assertThat(holders.values()).hasSize(8).allMatch(count -> count >= 15 && count <= 45);
    }

    @ParameterizedTest
    @ValueSource(ints = {16, 24, 31})
    void missingRailChangesNoOtherRoute(int prefix) {
        List<Route> left = routes(prefix, ALL.subList(1, 8), 2, ALL);

        assertThat(left.subList(0, 7)).allMatch(RouteTest::staysOnItsRail);
        assertThat(routes(prefix, ALL, 2, ALL)).containsSubsequence(left);
    }

    @Test
    void holderWithOneAddressIsPairedWithTheFirstRail() {
        assertThat(IntStream.range(2, 20))
                .allMatch(holder ->
                        staysOnItsRail(routes(16, ALL, holder, List.of(0)).getFirst()));
    }

    @Test
    void subnetsPairRailsInAnyOrder() {
        assertThat(routes(24, ALL, 2, List.of(5, 3, 0)).subList(0, 3)).allMatch(RouteTest::staysOnItsRail);
    }

    @Test
    void shiftedPositionsInOneSubnetStillLeaveEveryRail() {
        assertThat(routes(16, ALL, 2, ALL.subList(1, 8)))
                .filteredOn(RouteTest::staysOnItsRail)
                .hasSize(7);
    }
}
