package ringpull.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import ringpull.core.pki.RingSecret;
import ringpull.demo.Containerd;
import ringpull.demo.NodeConfig;
import ringpull.demo.SampleImage;

/** A daemon on each node. Its store has space for two images, which limits a run's use of the disk. */
final class RingpullContender extends Contender {
    static final String NAME = "ringpull";

    private final List<BenchNode> daemons = new ArrayList<>();

    RingpullContender(Testbed testbed, long imageBytes, boolean tls) throws IOException, InterruptedException {
        super(NAME, testbed);
        Path secret = testbed.run.file("secret");
        RingSecret.create().write(secret);
        String security = tls ? "secret_file = '" + secret + "'" : "insecure = true";
        NodeConfig.Registry registry = NodeConfig.Registry.open(testbed.registry, testbed.registryUrl);
        for (Containerd containerd : containerds) {
            Lab.Host host = testbed.nodes.get(daemons.size());
            NodeConfig config = NodeConfig.first(testbed.run.file(host.name()), host.name(), List.of(registry))
                    .peer("address = '" + host.address() + "'", security)
                    .quota(((2 * imageBytes) >> 20) + " MiB");
            if (!daemons.isEmpty()) {
                config = config.joining(daemons.getFirst().control());
            }
            BenchNode daemon = testbed.started.add(BenchNode.start(testbed.run, config, testbed.enter(host)));
            containerd.mirror(testbed.registry, daemon.mirror(), testbed.registryUrl);
            daemons.add(daemon);
            mirrorPids.add(daemon.pid());
        }
    }

    @Override
    void awaitReady() throws IOException, InterruptedException {
        for (BenchNode daemon : daemons) {
            daemon.awaitMembers(daemons.size());
        }
    }

    @Override
    void preload(ServedImage image) throws IOException, InterruptedException {
        super.preload(image);
        for (BenchNode daemon : daemons.subList(1, daemons.size())) {
            for (SampleImage.Blob layer : image.layers()) {
                daemon.awaitHolders(layer.digest().hex(), 1);
            }
        }
    }
}
