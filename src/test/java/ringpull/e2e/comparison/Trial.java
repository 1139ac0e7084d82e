package ringpull.e2e.comparison;

import com.google.common.io.Closer;
import java.io.Closeable;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.core.tls.TestCertificates;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.e2e.Cluster;
import ringpull.inprocess.BlobRegistry;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.ReservedPort;

/** An origin, a ring of two daemons with the timeouts of production, and the loads of one row. */
final class Trial implements Closeable {
    final Path folder;
    final ModelHub hub;
    final List<Load> loads = new ArrayList<>();
    private final Path ca;
    private final Closer closer = Closer.create();
    private final List<NodeProcess> nodes = new ArrayList<>();

    Trial(Path folder) throws IOException {
        this.folder = folder;
        TestCertificates certificates = new TestCertificates(folder, "ca");
        ca = certificates.ca();
        hub = new ModelHub("127.0.0.1", Optional.of(BlobRegistry.context(certificates.issue("hub", "IP:127.0.0.1"))));
        atEnd(hub::close);
    }

    void atEnd(Closeable end) {
        closer.register(end);
    }

    void add(List<Client> clients, boolean isDirect) throws IOException {
        for (Client client : clients) {
            loads.add(closer.register(new Load(client, isDirect, hub, folder)));
        }
    }

    void startRing() throws IOException, InterruptedException {
        startRing("", "1 GiB", List.of());
    }

    /** The tables are for the other node. The quota and the JVM flags are for the clients' node. */
    void startRing(String tables, String quota, List<String> flags) throws IOException, InterruptedException {
        ReservedPort port = new ReservedPort("127.0.0.1");
        atEnd(port::close);
        launch(config("other", tables).quota("1 GiB"), List.of());
        launch(config("own", "").quota(quota).mirrorPort(port.number()).joining(other().control()), flags);
        Cluster.awaitAllEligible(nodes);
    }

    private NodeConfig config(String name, String tables) {
        return NodeConfig.first(
                        folder.resolve(name), name, List.of(NodeConfig.Registry.open(Model.REGISTRY, hub.url())))
                .more(tables + "\n[hub]\nendpoints = ['" + hub.tlsUrl() + "']");
    }

    void launch(NodeConfig config, List<String> flags) throws IOException, InterruptedException {
        NodeProcess node = NodeProcess.start(config, List.of("env", "SSL_CERT_FILE=" + ca), flags);
        nodes.add(node);
        Optional<ProcessHandle> process = ProcessHandle.of(node.pid());
        atEnd(() -> {
            process.ifPresent(ProcessHandle::destroyForcibly);
            node.close();
        });
    }

    /** The clients' node. */
    NodeProcess own() {
        return nodes.getLast();
    }

    Path ownState() {
        return folder.resolve("own/state");
    }

    NodeProcess other() {
        return nodes.getFirst();
    }

    void start(Load load) {
        load.start(load.isDirect ? Optional.empty() : Optional.of(own()));
    }

    void startLoads() {
        loads.forEach(this::start);
    }

    /** Returns when the origin has sent a part of each large file. It sends the rest slowly until {@link #finishLoads}. */
    void loadToMidFile() throws IOException, InterruptedException {
        loads.forEach(load -> load.origin.slowAfter(load.client.sizeBytes / 3));
        startLoads();
        for (Load load : loads) {
            load.await("the middle of its file", () -> load.origin.effects().contains(OriginFaults.Effect.SLOWED));
        }
    }

    void fullSpeed() {
        loads.forEach(load -> load.origin.fullSpeed());
    }

    void finishLoads() throws IOException, InterruptedException {
        fullSpeed();
        for (Load load : loads) {
            var _ = load.outcome();
        }
    }

    /** Makes a node download the large files in the background, for another client. */
    void requestFiles(NodeProcess node) {
        HttpClient http =
                HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
        atEnd(http::shutdownNow);
        for (Load load : loads) {
            var _ = http.sendAsync(
                    HttpRequest.newBuilder(node.mirror().resolve(load.model.mirrorPath))
                            .build(),
                    HttpResponse.BodyHandlers.discarding());
        }
    }

    @Override
    public void close() throws IOException {
        closer.close();
    }
}
