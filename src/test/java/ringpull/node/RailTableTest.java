package ringpull.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import ringpull.core.config.AddressRange;
import ringpull.host.os.NetworkAdapter;
import ringpull.transport.session.Session;

class RailTableTest {
    private static NetworkAdapter adapter(String name, String address, boolean up) {
        return new NetworkAdapter(name, new AddressRange(InetAddress.ofLiteral(address), 24), up);
    }

    private static NetworkAdapter rail(int number) {
        return adapter("ib" + number, "10.8." + number + ".1", true);
    }

    private static List<String> update(RailTable table, NetworkAdapter... host) {
        return table.update(List.of(host)).stream()
                .map(slot -> slot.adapter()
                        .map(each -> each.name() + (each.up() ? "" : " down"))
                        .orElse("missing"))
                .toList();
    }

    @Test
    void networkSelectsEachOfItsRdmaAdaptersOnce() {
        NetworkAdapter ethernet = adapter("eth0", "10.8.200.1", false);
        RailTable table = new RailTable(List.of("10.8.0.0/16", "ib9"), address -> !address.equals(ethernet.address()));

        assertThat(update(
                        table,
                        ethernet,
                        rail(0),
                        adapter("ib0", "10.8.0.2", true),
                        rail(1),
                        rail(9),
                        adapter("ib5", "10.9.0.1", true)))
                .containsExactly("ib0", "ib9", "ib1");
    }

    @Test
    void railsKeepTheirPositionsWhileOthersFailAndReturn() {
        RailTable table = new RailTable(List.of("ib0", "10.8.1.0/24", "10.8.2.1"), _ -> true);

        assertThat(update(table, rail(2), adapter("ib1", "10.8.1.1", false)))
                .containsExactly("missing", "ib1 down", "ib2");
        assertThat(update(table, rail(1), rail(0))).containsExactly("ib0", "ib1", "ib2 down");
        assertThat(update(table, rail(2), rail(1), rail(0))).containsExactly("ib0", "ib1", "ib2");
    }

    @Test
    void usesNoMoreRailsThanASessionCanList() {
        RailTable table = new RailTable(List.of("10.8.0.0/16"), _ -> true);

        assertThat(table.update(
                        IntStream.range(0, 16).mapToObj(RailTableTest::rail).toList()))
                .hasSize(Session.RDMA_MAX);
    }
}
