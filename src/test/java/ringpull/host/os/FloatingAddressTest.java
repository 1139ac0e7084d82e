package ringpull.host.os;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.BesideOthers;
import ringpull.demo.Programs;
import ringpull.e2e.NeedsPrograms;
import ringpull.e2e.NeedsRoot;

/** Runs in a network namespace, because the order of the addresses comes from the kernel and the JDK. */
@NeedsRoot
@NeedsPrograms({"ip", "unshare"})
@BesideOthers
class FloatingAddressTest {
    private static final String SETUP = """
        ip link add name a type veth peer name b
        ip link add name c type bridge
        ip link add name d type veth peer name e
        ip link set dev d master c
        for link in lo a b c d e; do ip link set dev $link up; done
        echo 0 > /proc/sys/net/ipv6/conf/a/accept_dad
        ip addr add 10.1.0.100/32 dev a
        ip addr add 10.1.0.7/24 dev a
        ip addr add 10.1.0.2/24 dev a
        ip addr add 10.1.0.200/32 dev a
        ip addr add 10.1.0.201/24 dev a label a:1
        ip addr add 10.2.0.7/32 dev b
        ip addr add 10.2.0.200/32 dev b
        ip addr add 10.3.0.7/24 dev c
        ip addr add 10.3.0.200/32 dev lo
        ip addr add fd00::100/64 dev a nodad
        ip addr add fd00::7/64 dev a
        ip addr add fd00::200/128 dev a
        ip addr add fd00::201/64 dev a preferred_lft 0
        for link in a b c; do until ip link show dev $link | grep -q 'state UP'; do sleep 0.1; done; done
        exec "$@"
        """;

    /** Prints the addresses that each value selects for the peer ports and for RDMA. */
    static final class Chooser {
        private Chooser() {}

        public static void main(String[] values) throws IOException {
            for (String value : values) {
                InetAddress rail = NetworkAdapter.select(value, NetworkAdapter.all())
                        .getFirst()
                        .address();
                System.out.println(HostAddress.named("key", value).getHostAddress() + " " + rail.getHostAddress());
            }
        }
    }

    @Test
    void aSubnetOrAnInterfaceSelectsTheHostsOwnAddress(@TempDir Path temp) throws Exception {
        Programs.Outcome chosen = Programs.run(
                temp.resolve("output"),
                Duration.ofMinutes(2),
                List.of(
                        "unshare",
                        "--net",
                        "sh",
                        "-ec",
                        SETUP,
                        "sh",
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-cp",
                        System.getProperty("java.class.path"),
                        Chooser.class.getName(),
                        "a",
                        "10.1.0.0/24",
                        "b",
                        "10.3.0.0/24",
                        "fd00::/64",
                        "10.1.0.200"));

        assertThat(chosen.output().lines())
                .containsExactly(
                        "10.1.0.7 10.1.0.7",
                        "10.1.0.7 10.1.0.7",
                        "10.2.0.7 10.2.0.7",
                        "10.3.0.7 10.3.0.7",
                        "fd00:0:0:0:0:0:0:7 fd00:0:0:0:0:0:0:7",
                        "10.1.0.200 10.1.0.200");
    }
}
