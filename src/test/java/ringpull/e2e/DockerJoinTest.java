package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.LongRun;
import ringpull.core.blob.Digest;
import ringpull.core.pki.RingSecret;
import ringpull.demo.NodeProcess;
import ringpull.demo.Programs;
import ringpull.demo.SampleImage.Compression;
import ringpull.demo.SampleImage.Layer;

/** A host with only Docker, whose images need a login. */
@NeedsRoot
@NeedsPrograms({"dockerd", "docker", "containerd", "docker-registry", "ip"})
@LongRun
class DockerJoinTest extends ClusterFixture {
    @Override
    Cluster make(Path directory) {
        return new Cluster(directory, RealRegistry.plainWithPassword(directory.resolve("registry")));
    }

    private static Programs.Outcome ringpull(DockerHost host, String... arguments)
            throws IOException, InterruptedException {
        return host.run(NodeProcess.command(List.of(arguments)));
    }

    @Test
    void joinSetsDockerUpAndItsPrivatePullsStillWork() throws IOException, InterruptedException {
        Digest layer = cluster.push(List.of(new Layer(Cluster.MIB, Compression.GZIP)))
                .platforms()
                .getFirst()
                .layers()
                .getFirst()
                .digest();
        DockerHost host = new DockerHost(
                cluster,
                temp.resolve("host"),
                "auth: {htpasswd: {realm: test, path: '" + temp.resolve("registry/htpasswd") + "'}}\n");
        host.startDocker();
        host.run(List.of(
                "sh",
                "-c",
                "mkdir /etc/containerd /run/ringpull; echo 'disabled_plugins = [\"cri\"]' >"
                        + " /etc/containerd/config.toml"));
        Path secret =
                Files.writeString(temp.resolve("secret"), RingSecret.create().text());
        Files.setPosixFilePermissions(secret, PosixFilePermissions.fromString("rw-------"));
        String config = Files.writeString(
                        temp.resolve("ringpull.toml"), """
                            [node]
                            state = "%s"
                            [mirror]
                            port = 7745
                            [peer]
                            secret_file = "%s"
                            [ring]
                            seeds = ["%s"]
                            [[registry]]
                            name = "docker.io"
                            access = "basic"
                            """.formatted(temp.resolve("state"), secret, DockerHost.ADDRESS))
                .toString();
        host.spawn(
                "ringpull",
                host.inside(NodeProcess.command(List.of("daemon", "--config", config))
                        .toArray(String[]::new)));
        Cluster.await("the daemon", () -> host.log("ringpull").contains("ready: "));

        Programs.Outcome join = ringpull(host, "join", DockerHost.ADDRESS, "--config", config);

        assertThat(join.exit()).as(join.output()).isZero();
        assertThat(host.docker("info")).contains("http://127.0.0.1:7745");
        host.docker("login", "-u", RealRegistry.USER, "-p", RealRegistry.PASSWORD);
        host.docker("pull", Cluster.IMAGE.repository().path() + ":" + Cluster.IMAGE.reference());
        Cluster.await("Docker's own download", () -> host.downloads("docker/", layer) == 1);

        assertThat(ringpull(host, "setup", "docker", "--skip").exit()).isZero();
        assertThat(host.etc().resolve("daemon.json")).doesNotExist();
        assertThat(ringpull(host, "join", DockerHost.ADDRESS, "--config", config)
                        .output())
                .doesNotContain("Docker");
        assertThat(ringpull(host, "status").output()).doesNotContain("Docker is running");
    }
}
