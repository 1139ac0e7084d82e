package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.BesideOthers;
import ringpull.api.client.ControlClient;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;

/** A node whose address changes while its daemon runs, as DHCP and people do it. */
@NeedsRoot
@NeedsPrograms({"ip", "nsenter", "unshare"})
@BesideOthers
class MovedAddressTest {
    @TempDir
    Path directory;

    private NodeConfig node(String name, String address) {
        return NodeConfig.first(directory.resolve(name), name, List.of())
                .peer("address = \"" + address + "\"", "insecure = true");
    }

    private static Map<String, String> addresses(NodeProcess seenBy) throws IOException {
        try (ControlClient client = ControlClient.open(seenBy.socket())) {
            return client.members().getMembersList().stream()
                    .filter(entry -> entry.getState().equals("alive"))
                    .collect(Collectors.toMap(
                            entry -> entry.getName(), entry -> String.join(" ", entry.getAddressesList())));
        }
    }

    private static List<String> problems(NodeProcess node) throws IOException {
        try (ControlClient client = ControlClient.open(node.socket())) {
            return client.status().getProblemsList();
        }
    }

    /** Not while its daemon starts again inside its process. */
    private static boolean isWell(NodeProcess node) throws IOException {
        return Files.exists(node.socket()) && problems(node).isEmpty();
    }

    @Test
    void othersReachItAtTheNewAddress() throws IOException, InterruptedException {
        try (Lan lan = Lan.open(directory)) {
            Lan.Host stays = lan.host();
            Lan.Host moves = lan.host();
            try (NodeProcess one = NodeProcess.start(node("one", stays.address()), stays.enter(), Cluster.QUICK_RING);
                    NodeProcess two = NodeProcess.start(
                            node("two", "e0").joining(one.control()), moves.enter(), Cluster.QUICK_RING)) {
                Cluster.await("both to meet", () -> addresses(one).size() == 2);

                lan.run(moves, "ip addr del " + moves.address() + "/24 dev e0");
                // The other node's failed connection may be reported first.
                Cluster.await(
                        "it to say so", () -> problems(two).stream().anyMatch(problem -> problem.contains("is gone")));
                assertThat(problems(two))
                        .filteredOn(problem -> problem.contains("is gone"))
                        .singleElement()
                        .asString()
                        .contains(moves.address(), "e0");
                lan.run(moves, "ip addr add 10.77.0.99/24 dev e0");

                Cluster.await(
                        "the other to know",
                        () -> "10.77.0.99".equals(addresses(one).get("two")));
                Cluster.await("it to be well", () -> isWell(two));
                assertThat(two.isAlive()).isTrue();
            }
        }
    }
}
