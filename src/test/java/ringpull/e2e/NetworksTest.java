package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.BesideOthers;
import ringpull.LongRun;
import ringpull.MaySkip;
import ringpull.api.client.ControlClient;
import ringpull.cli.Ran;
import ringpull.core.pki.RingSecret;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.inprocess.KnownBlob;

/** Hosts whose networks differ from the simple case of one address each. */
@NeedsRoot
@NeedsPrograms({"ip", "nsenter", "unshare"})
@BesideOthers
class NetworksTest {
    @TempDir
    Path directory;

    private NodeProcess start(Lan.Host host, String seed, String hosts) throws IOException, InterruptedException {
        Path names = Files.writeString(directory.resolve(host.name() + ".hosts"), "127.0.0.1 localhost\n" + hosts);
        List<String> enter = new ArrayList<>(host.enter());
        enter.addAll(List.of("sh", "-c", "mount --bind \"$0\" /etc/hosts && exec \"$@\"", names.toString()));
        NodeConfig config = NodeConfig.first(directory.resolve(host.name()), host.name(), List.of())
                .peer("secret_file = '" + directory.resolve("secret") + "'")
                .joining(seed);
        return NodeProcess.start(config, enter, Cluster.QUICK_RING);
    }

    /** Adds a file on one node, and pulls it on another. */
    private void passes(NodeProcess from, NodeProcess to) throws IOException, InterruptedException {
        KnownBlob blob = KnownBlob.random(from.pid() * 31 + to.pid(), 1 << 20);
        Path file = Files.write(directory.resolve(blob.digest().hex()), blob.bytes());
        Ran added = Ran.against(from.socket(), "add", file.toString());
        assertThat(added.exitCode()).as(added.toString()).isZero();
        Cluster.await(
                to.name() + " to pull from " + from.name(),
                () -> Ran.against(to.socket(), "pull", blob.digest().toString()).exitCode() == 0);
    }

    @Test
    @LongRun
    @MaySkip("IPv6")
    void aSeedWithTwoNetworksABridgeAndAnIpv6HostFormOneRing() throws IOException, InterruptedException {
        assumeTrue(Files.exists(Path.of("/proc/net/if_inet6")), "this kernel has no IPv6");
        RingSecret.create().write(directory.resolve("secret"));
        try (Lan lan = Lan.open(directory)) {
            Lan.Host first = lan.host();
            Lan.Host bridged = lan.host();
            Lan.Host onlyIpv6 = lan.host();
            // No other host reaches the network of the seed's default route.
            lan.run(first, """
                ip link add m0 type veth peer name m1; ip link set m1 up; ip link set m0 up
                ip addr add 10.88.0.1/24 dev m0; ip route add default via 10.88.0.254
                ip addr add fd77::1/64 dev e0 nodad
                """);
            lan.run(bridged, """
                ip addr flush dev e0; ip link add br0 type bridge; ip link set e0 master br0; ip link set br0 up
                ip addr add %s/24 dev br0; ip addr add fd77::2/64 dev br0 nodad
                """.formatted(bridged.address()));
            lan.run(onlyIpv6, "ip -4 addr flush dev e0; ip addr add fd77::3/64 dev e0 nodad");
            String names = first.address() + " seed\nfd77::1 seed\n";

            try (NodeProcess seed = start(first, "seed", "127.0.1.1 seed\n")) {
                String named = "seed" + seed.control().substring(seed.control().lastIndexOf(':'));
                try (NodeProcess two = start(bridged, named, names);
                        NodeProcess three = start(onlyIpv6, named, names)) {
                    passes(seed, two);
                    passes(seed, three);
                    passes(two, three);
                    passes(three, two);
                    for (NodeProcess node : List.of(seed, two, three)) {
                        try (ControlClient client = ControlClient.open(node.socket())) {
                            assertThat(client.members().getMembersList())
                                    .hasSize(3)
                                    .allMatch(member -> member.getProblem().isEmpty());
                        }
                    }
                }
            }
        }
    }
}
