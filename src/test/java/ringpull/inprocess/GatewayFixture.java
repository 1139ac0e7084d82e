package ringpull.inprocess;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import ringpull.demo.NodeConfig;
import ringpull.transport.ReservedPort;

/** A ring in which some members have no route out: their endpoints lead to a port that refuses connections. */
abstract class GatewayFixture extends LocalRingFixture {
    private ReservedPort closed;
    URI nowhere;

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.secure(directory);
    }

    @BeforeEach
    void reservePort() throws IOException {
        closed = new ReservedPort("127.0.0.1");
        nowhere = URI.create("https://127.0.0.1:" + closed.number());
    }

    @AfterEach
    void releasePort() {
        closed.close();
    }

    /** Starts all members at once, and waits until they know each other. */
    List<LocalNode> start(NodeConfig... configs) throws IOException, InterruptedException {
        List<LocalNode> nodes = new ArrayList<>();
        for (NodeConfig config : configs) {
            nodes.add(ring.start(config.joining(
                    nodes.stream().limit(1).map(LocalNode::control).toArray(String[]::new))));
        }
        ring.awaitSettled();
        return nodes;
    }

    NodeConfig inner(String name) {
        return ring.config(name, nowhere);
    }

    static String table(String name, URI endpoint, String... lines) {
        return "[[registry]]\nname = '" + name + "'\nendpoints = ['" + endpoint + "']\n" + String.join("\n", lines)
                + "\n";
    }

    static HttpResponse<byte[]> get(LocalNode node, String registry, KnownBlob blob, String... headers)
            throws IOException, InterruptedException {
        return node.send("GET", blob.path(LocalRing.REPOSITORY) + "?ns=" + registry, headers);
    }

    static long relayed(LocalNode gateway) throws IOException, InterruptedException {
        return (long) gateway.metric("ringpull_transport_served_bytes_total", Map.of("transport", "gateway"));
    }
}
