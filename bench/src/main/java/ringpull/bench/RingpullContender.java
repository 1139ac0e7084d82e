package ringpull.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import ringpull.core.pki.RingSecret;
import ringpull.demo.NodeConfig;
import ringpull.demo.SampleImage;

/** A daemon on each node. Its store has space for two images, which limits a run's use of the disk. */
class RingpullContender extends Contender {
    static final String NAME = "ringpull";

    final List<BenchNode> daemons = new ArrayList<>();

    private final String security;
    private final long imageBytes;

    /** Starts no daemon yet. */
    RingpullContender(String name, Testbed testbed, long imageBytes, boolean tls)
            throws IOException, InterruptedException {
        super(name, testbed);
        Path secret = testbed.run.file(name + ".secret");
        RingSecret.create().write(secret);
        this.security = tls ? "secret_file = '" + secret + "'" : "insecure = true";
        this.imageBytes = imageBytes;
    }

    /** Starts the mirror alone on all nodes. */
    static RingpullContender start(Testbed testbed, long imageBytes, boolean tls)
            throws IOException, InterruptedException {
        RingpullContender contender = new RingpullContender(NAME, testbed, imageBytes, tls);
        while (contender.daemons.size() < testbed.nodes.size()) {
            contender.startDaemon("", List.of());
        }
        return contender;
    }

    /** Starts the next node's daemon, with further tables in its configuration. */
    final void startDaemon(String tables, List<String> jvmFlags) throws IOException, InterruptedException {
        int node = daemons.size();
        Lab.Host host = testbed.nodes.get(node);
        NodeConfig.Registry registry = NodeConfig.Registry.open(testbed.registry, testbed.registryUrl);
        NodeConfig config = NodeConfig.first(testbed.run.file(name + "-" + host.name()), host.name(), List.of(registry))
                .peer("address = '" + host.address() + "'", security)
                .quota(((2 * imageBytes) >> 20) + " MiB")
                .more(tables);
        if (node > 0) {
            config = config.joining(daemons.getFirst().control());
        }
        BenchNode daemon = testbed.started.add(BenchNode.start(testbed.run, config, testbed.enter(host), jvmFlags));
        containerds.get(node).mirror(testbed.registry, daemon.mirror(), testbed.registryUrl);
        daemons.add(daemon);
        mirrorPids.add(daemon.pid());
    }

    @Override
    void awaitReady() throws IOException, InterruptedException {
        for (BenchNode daemon : daemons) {
            daemon.awaitMembers(daemons.size());
        }
    }

    /** The daemon serves from its store, so the first node's containerd need not unpack real layers, which takes long. */
    @Override
    void preload(ServedImage image) throws IOException, InterruptedException {
        if (testbed.hasKubelet) {
            daemons.getFirst().command("pull", image.name().toString());
        } else {
            super.preload(image);
        }
        for (BenchNode daemon : daemons.subList(1, daemons.size())) {
            for (SampleImage.Blob layer : image.layers()) {
                daemon.awaitHolders(layer.digest().hex(), 1);
            }
        }
    }

    @Override
    void empty(ServedImage image) throws IOException, InterruptedException {
        super.empty(image);
        for (BenchNode daemon : daemons) {
            daemon.empty(image.name().reference());
        }
    }
}
