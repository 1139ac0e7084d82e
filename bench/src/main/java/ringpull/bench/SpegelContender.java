package ringpull.bench;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import ringpull.demo.Containerd;
import ringpull.demo.SampleImage;

/** Spegel on each node, where it serves the content store of that node's containerd. */
final class SpegelContender extends Contender {
    static final String NAME = "spegel";

    private static final int MIRROR_PORT = 5010;
    private static final int ROUTER_PORT = 5011;
    private static final int METRICS_PORT = 5013;
    private static final long WAIT_NANOS_MAX = 60_000_000_000L;
    private static final long POLL_MILLIS = 50;

    SpegelContender(Testbed testbed, Path program) throws IOException, InterruptedException {
        super(NAME, testbed);
        for (Containerd containerd : containerds) {
            Lab.Host host = testbed.nodes.get(mirrorPids.size());
            Process process = testbed.run.start(host.command(
                    program.toString(),
                    "registry",
                    "--containerd-sock=" + containerd.socket(),
                    "--containerd-namespace=" + (testbed.hasKubelet ? "k8s.io" : "default"),
                    "--containerd-content-path="
                            + containerd.contentStore().getParent().getParent(),
                    "--registry-addr=" + host.address() + ":" + MIRROR_PORT,
                    "--router-addr=" + host.address() + ":" + ROUTER_PORT,
                    "--metrics-addr=" + host.address() + ":" + METRICS_PORT,
                    "--bootstrap-kind=dns",
                    "--dns-bootstrap-domain=" + testbed.nodes.getFirst().address()));
            testbed.started.add(() -> process.destroyForcibly().waitFor());
            containerd.mirror(testbed.registry, mirror(host), testbed.registryUrl);
            mirrorPids.add(process.pid());
        }
    }

    private static URI mirror(Lab.Host host) {
        return URI.create("http://" + host.address() + ":" + MIRROR_PORT);
    }

    /** Spegel is ready when it has found a peer. */
    @Override
    void awaitReady() throws IOException, InterruptedException {
        for (Lab.Host host : testbed.nodes) {
            awaitOk(mirror(host).resolve("/readyz"), "GET");
        }
    }

    @Override
    void preload(ServedImage image) throws IOException, InterruptedException {
        super.preload(image);
        for (Lab.Host host : testbed.nodes.subList(1, testbed.nodes.size())) {
            for (SampleImage.Blob layer : image.layers()) {
                awaitOk(mirror(host).resolve(ServedImage.path(layer) + "?ns=" + testbed.registry), "HEAD");
            }
        }
    }

    private void awaitOk(URI url, String method) throws IOException, InterruptedException {
        long deadline = System.nanoTime() + WAIT_NANOS_MAX;
        while (!respondsOk(url, method)) {
            if (!isAlive() || System.nanoTime() > deadline) {
                throw new IOException("Spegel does not answer " + url + ": " + Files.readString(testbed.run.log()));
            }
            Thread.sleep(POLL_MILLIS);
        }
    }

    private static boolean respondsOk(URI url, String method) {
        try {
            HttpURLConnection connection = (HttpURLConnection) url.toURL().openConnection();
            connection.setRequestMethod(method);
            try {
                return connection.getResponseCode() == HttpURLConnection.HTTP_OK;
            } finally {
                connection.disconnect();
            }
        } catch (IOException e) {
            return false; // it does not listen yet
        }
    }
}
