package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.e2e.Cluster.IMAGE;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.demo.Programs;
import ringpull.demo.SampleImage.Compression;
import ringpull.demo.SampleImage.Layer;

/**
 * A real dockerd, of whichever version is on the PATH, and a daemon that has no {@code [[registry]]} table. Only version 28 or newer
 * tests the containerd image store.
 */
@NeedsRoot
@NeedsPrograms({"dockerd", "docker", "containerd", "docker-registry", "ip"})
class DockerTest extends ClusterFixture {
    private static final String PATH = IMAGE.repository().path() + ":" + IMAGE.reference();
    private static final String SITE = "{ \"insecure-registries\":[\"" + DockerHost.PLAIN + "\"] }";

    private DockerHost host;
    private NodeProcess node;

    private Programs.Outcome ringpull(String... arguments) throws IOException, InterruptedException {
        return host.run(NodeProcess.command(List.of(arguments)));
    }

    private String setup(String... options) throws IOException, InterruptedException {
        Programs.Outcome outcome = ringpull(Stream.concat(
                        Stream.of("setup", "docker", "--mirror", node.mirror().toString()), Stream.of(options))
                .toArray(String[]::new));
        assertThat(outcome.exit()).as(outcome.output()).isZero();
        return outcome.output();
    }

    /** Pulls a new image, and checks who has read its layer from the registry. */
    private void assertPulls(long number, String registry, boolean mirrored) throws IOException, InterruptedException {
        Digest layer = cluster.pushAnother(number, List.of(new Layer(2 * Cluster.MIB, Compression.GZIP)))
                .platforms()
                .getFirst()
                .layers()
                .getFirst()
                .digest();
        host.docker("pull", registry + PATH);
        Cluster.await("the access log", () -> host.downloads("", layer) > 0);
        assertThat(host.downloads("docker/", layer)).as(registry + PATH).isEqualTo(mirrored ? 0 : 1);
    }

    @BeforeEach
    void start() throws IOException, InterruptedException {
        host = new DockerHost(cluster, temp.resolve("host"), "");
        Files.writeString(host.etc().resolve("daemon.json"), SITE);
        host.startDocker();
        node = NodeProcess.start(
                NodeConfig.first(temp.resolve("n1"), "n1", List.of()).quota("90 %"), host.inside(), Cluster.STRETCHED);
        cluster.atEnd(node::close);
    }

    @Test
    void setupSharesWhatTheVersionAllowsAndUndoRestoresDocker() throws IOException, InterruptedException {
        host.run(List.of("mkdir", "/run/ringpull"));
        host.run(List.of("ln", "-s", node.socket().toString(), "/run/ringpull/control.sock"));
        assertThat(ringpull("status").output()).contains("setup docker");

        boolean all = host.docker("info")
                .matches("(?s).*Server Version: (2[89]|[3-9]\\d)\\..*io\\.containerd\\.snapshotter.*");
        assertThat(setup()).contains(all ? "for all registries" : "for Docker Hub");

        assertPulls(1, "", true);
        assertPulls(2, DockerHost.ADDRESS + "/", all);
        assertPulls(3, DockerHost.PLAIN + "/", all);
        assertPulls(6, node.mirror().getAuthority() + "/" + DockerHost.ADDRESS + "/", true);
        host.docker("tag", PATH, DockerHost.PLAIN + "/team/pushed");
        host.docker("push", DockerHost.PLAIN + "/team/pushed");
        assertThat(ringpull("status").output()).doesNotContain("Docker", "not mirrored", "hosts.toml");

        node.stop();
        assertPulls(4, "", false);
        assertPulls(5, DockerHost.PLAIN + "/", false);

        setup("--undo");
        assertThat(host.etc().resolve("daemon.json")).hasContent(SITE);
        assertThat(host.docker("info")).doesNotContain(node.mirror().toString());
        try (Stream<Path> files = Files.walk(host.etc())) {
            assertThat(files.map(Path::toString))
                    .noneMatch(file -> file.contains("daemon.json.") || file.contains("hosts.toml"));
        }
    }
}
