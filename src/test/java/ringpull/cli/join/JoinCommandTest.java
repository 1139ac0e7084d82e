package ringpull.cli.join;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.EndToEnd;
import ringpull.cli.Ran;
import ringpull.cli.ScriptedControl;
import ringpull.cli.join.LocalContainerd.Installation;
import ringpull.core.pki.RingSecret;
import ringpull.host.setup.DockerPaths;
import ringpull.transport.ReservedPort;
import ringpull.v1.MembersReply;
import ringpull.v1.StatusReply;

/** The errors and exit codes of {@code ringpull join} and {@code ringpull leave}. */
class JoinCommandTest {
    @AutoClose
    private final ReservedPort closed = new ReservedPort("127.0.0.1");

    @TempDir
    Path directory;

    @Test
    void explainsHowToCreateMissingSecret() {
        Ran ran = join("127.0.0.1");

        assertThat(ran.exitCode()).isEqualTo(2);
        assertThat(ran.err()).contains("this node has no secret", "--secret-file", "ringpull secret --file");
    }

    @Test
    void aSecretOnTheCommandLineIsRefusedAndNotRepeated() {
        String secret = RingSecret.create().text();

        Ran ran = join("127.0.0.1", "--secret", secret);

        assertThat(ran.exitCode()).isEqualTo(2);
        assertThat(ran.err()).contains("takes a file").doesNotContain(secret);
    }

    @Test
    void invalidSecretErrorNamesFileAndRemedy() throws IOException {
        Path bad = Files.writeString(directory.resolve("bad"), "hunter2\n");

        Ran ran = join("127.0.0.1", "--secret-file", bad.toString());

        assertThat(ran.exitCode()).isEqualTo(1);
        assertThat(ran.err()).contains(bad + ":1").doesNotContain("hunter2");
    }

    @Test
    void nothingIsChangedIfNoSeedWillDo() throws IOException {
        int port = closed.number();
        Path secret = Files.writeString(
                directory.resolve("ring.secret"), RingSecret.create().text());

        Ran ran = join("127.0.0.1:" + port, "--secret-file", secret.toString(), "--no-containerd", "--no-docker");

        assertThat(ran.exitCode()).isEqualTo(1);
        assertThat(ran.out())
                .contains(
                        "seed 127.0.0.1:" + port + " does not answer",
                        "run \"ringpull join\" there first",
                        "to begin a ring, run this command first on");
        assertThat(ran.err()).contains("nothing was changed");
        assertThat(directory.resolve("ringpull.toml")).doesNotExist();
        assertThat(directory.resolve("secret")).doesNotExist();
    }

    @Test
    void theDefaultPortIsRefusedBeforeAnythingChanges() throws IOException {
        Path secret = Files.writeString(
                directory.resolve("ring.secret"), RingSecret.create().text());

        Ran ran = join("127.0.0.1", "--secret-file", secret.toString());

        assertThat(ran.exitCode()).isEqualTo(2);
        assertThat(ran.err()).contains("[mirror] port");
        assertThat(directory.resolve("ringpull.toml")).doesNotExist();
    }

    @Test
    void aFileThatOnlyAPersonShouldChangeNeedsAction() throws IOException {
        Files.writeString(directory.resolve("ringpull.toml"), "ring = {weight = 2}\n");
        Path secret = Files.writeString(
                directory.resolve("ring.secret"), RingSecret.create().text());

        Ran ran = join("127.0.0.1", "--secret-file", secret.toString());

        assertThat(ran.exitCode()).isEqualTo(3);
        assertThat(ran.out())
                .contains("action needed: ", "run this command again", "    [ring]", "    seeds = [\"127.0.0.1\"]");
    }

    @Test
    void theFirstNodesOfAHostListBecomeSeeds() throws IOException {
        Files.writeString(directory.resolve("ringpull.toml"), "ring = {weight = 2}\n");
        Path secret = Files.writeString(
                directory.resolve("ring.secret"), RingSecret.create().text());

        Ran ran = join("127.0.0.[1-128]:7000", "[::1]:7000", "--secret-file", secret.toString());

        assertThat(ran.out())
                .contains("seeds = [\"127.0.0.1:7000\", \"127.0.0.2:7000\", \"127.0.0.3:7000\", \"[::1]:7000\"]");
    }

    @Test
    void joiningAgainNeedsActionIfNoSeedAnswersAndTheNodeIsAlone() throws IOException {
        String seed = "127.0.0.1:" + closed.number();
        String config = "--config=" + joinedNode(seed);

        try (var _ = loneDaemon()) {
            Ran alone = Ran.command(
                    new JoinCommand(containerd(), Duration.ZERO), seed, config, "--no-containerd", "--no-docker");

            assertThat(alone.exitCode()).as("%s", alone).isEqualTo(3);
            assertThat(alone.out()).contains("nothing to change", "action needed: the daemon sees no other member");
        }
    }

    @Test
    void leavingNeedsActionWhileAHostsTomlNamesTheMirror() throws IOException {
        String config = "--config=" + joinedNode("127.0.0.1");
        Installation containerd = containerd();
        Path hosts = Files.createDirectories(directory.resolve("certs.d/registry.example"))
                .resolve("hosts.toml");
        Files.writeString(hosts, "[host.\"http://127.0.0.1:7745\"]\n  capabilities = [\"pull\", \"resolve\"]\n");

        try (var _ = loneDaemon()) {
            Ran blocked = Ran.command(new LeaveCommand(containerd), config);
            Files.delete(hosts);
            Ran done = Ran.command(new LeaveCommand(containerd), config);

            assertThat(blocked.exitCode()).as("%s", blocked).isEqualTo(3);
            assertThat(blocked.out()).contains("action needed: ", hosts.toString());
            assertThat(done.exitCode()).as("%s", done).isZero();
        }
    }

    @Test
    void aNodeWithoutContainerdJoinsAndUnpacksNothing() throws IOException {
        Path socket = directory.resolve("containerd.sock");
        Files.writeString(containerd().config(), "version = 2\n[grpc]\naddress = \"" + socket + "\"\n");

        assertThat(joinToUnpack("--no-containerd"))
                .singleElement()
                .asString()
                .contains("containerd does not run at " + socket, "run this command again");
    }

    @Test
    @EndToEnd
    void aNodeWithOnlyDockerJoinsAndUnpacksNothing() throws IOException {
        Path socket = Files.createFile(directory.resolve("containerd.sock"));
        Files.writeString(
                containerd().config(), "disabled_plugins = [\"cri\"]\n[grpc]\naddress = \"" + socket + "\"\n");
        Path program = Files.createSymbolicLink(directory.resolve("dockerd"), Path.of("/bin/sh"));
        Process dockerd = new ProcessBuilder(program.toString()).start();
        try {
            Files.writeString(directory.resolve("docker.pid"), Long.toString(dockerd.pid()));

            assertThat(joinToUnpack()).singleElement().asString().contains("Docker unpacks its images itself");
        } finally {
            dockerd.destroy();
        }
    }

    /** Repeats the join of a first seed, which must succeed and change no file. Returns the lines about the root services. */
    private List<String> joinToUnpack(String... options) throws IOException {
        String seed = "127.0.0.1:" + closed.number();
        Path config = joinedNode(seed);
        String toml = Files.readString(config).replace("[peer]", "[peer]\ncontrol_port = " + closed.number())
                + "[unpack]\nsocket = \"" + directory.resolve("unpacker.sock") + "\"\n";
        Files.writeString(config, toml);
        List<String> arguments = new ArrayList<>(List.of(seed, "--config=" + config, "--unpack", "--no-docker"));
        arguments.addAll(List.of(options));

        try (var _ = loneDaemon()) {
            Ran ran = Ran.command(new JoinCommand(containerd(), Duration.ZERO), arguments.toArray(String[]::new));

            assertThat(ran.exitCode()).as("%s", ran).isZero();
            assertThat(config).hasContent(toml);
            assertThat(directory).isDirectoryNotContaining("glob:**.joined");
            return ran.out()
                    .lines()
                    .filter(line -> line.matches(".*(?:unpack|helper).*"))
                    .toList();
        }
    }

    private Installation containerd() {
        return new Installation(
                directory.resolve("certs.d"),
                directory.resolve("containerd.toml"),
                Optional.empty(),
                new DockerPaths(directory, directory));
    }

    /** Writes the files of a node that has already joined, and returns its configuration file. */
    private Path joinedNode(String seed) throws IOException {
        Path secret = Files.writeString(
                directory.resolve("secret"), RingSecret.create().text());
        Files.setPosixFilePermissions(secret, PosixFilePermissions.fromString("rw-------"));
        return Files.writeString(
                directory.resolve("ringpull.toml"), """
                    [node]
                    control_socket = "%s"
                    [mirror]
                    port = 7745
                    [peer]
                    secret_file = "%s"
                    [ring]
                    seeds = ["%s"]
                    """.formatted(directory.resolve("control.sock"), secret, seed));
    }

    /** A daemon that started after every change to its configuration, so the commands do not restart it. */
    private ScriptedControl loneDaemon() throws IOException {
        StatusReply status = StatusReply.newBuilder()
                .setReadySinceMs(Long.MAX_VALUE)
                .setMembersAlive(1)
                .build();
        return new ScriptedControl(
                directory.resolve("control.sock"), List.of(status, MembersReply.getDefaultInstance()));
    }

    private Ran join(String... arguments) {
        List<String> all = new ArrayList<>(List.of("join", "--config", directory + "/ringpull.toml"));
        all.addAll(List.of(arguments));
        return Ran.of(all.toArray(String[]::new));
    }
}
