package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.BesideOthers;
import ringpull.core.blob.Digest;
import ringpull.core.pki.RingSecret;
import ringpull.demo.Containerd;
import ringpull.demo.NodeProcess;
import ringpull.demo.Programs;

/** {@code ringpull join} and {@code ringpull leave} on hosts with real daemons, which a small supervisor runs. */
@NeedsRoot
@NeedsPrograms({"ip", "unshare", "nsenter", "containerd", "ctr", "iptables"})
@BesideOthers
class JoinTest {
    private static final Duration CEILING = Duration.ofMinutes(4);

    /** What the commands need of systemctl. A service is the command in the file {@code UNIT.start} beside it. */
    private static final String SYSTEMCTL = """
        #!/bin/sh
        cd "$(dirname "$0")" || exit
        [ "$1" != --quiet ] || shift
        [ "$1" != daemon-reload ] || exec touch units-reloaded
        for unit; do :; done
        [ -e "$unit.start" ] || exit 4
        wants=etc-systemd/system/multi-user.target.wants
        case $1 in
          show) echo loaded; exit ;;
          enable) mkdir -p $wants; ln -sf "$PWD/$unit.start" "$wants/$unit.service"; [ ! -e "$unit.pid" ] || exit 0 ;;
          disable) rm -f "$wants/$unit.service" ;;
        esac
        if [ -e "$unit.pid" ]; then
          kill "$(cat "$unit.pid")"
          while kill -0 "$(cat "$unit.pid")"; do sleep 0.1; done 2> /dev/null
          rm "$unit.pid"
        fi
        [ "$1" != disable ] || exit 0
        : > "$unit.log" # before the fork, or grep may find the previous process's line
        sh "./$unit.start" > "$unit.log" 2>&1 < /dev/null &
        echo $! > "$unit.pid"
        until grep -q ^ready: "$unit.log"; do
          kill -0 $! 2> /dev/null || { tail -n 1 "$unit.log"; exit 1; }
          sleep 0.1
        done
        """;

    private static final String UNPACKER = "ringpull-unpacker";
    private static final String HELPER = "ringpull-helper";

    private static final String CONTAINERD = """
        version = 2
        [grpc]
          address = "/run/nobody.sock"
        [plugins."io.containerd.grpc.v1.cri".registry]
          config_path = "/etc/containerd/certs.d"
        """;

    private static final String HOSTS = "etc-containerd/certs.d/_default/hosts.toml";

    @TempDir
    Path directory;

    private Lan lan;

    @BeforeEach
    void open() throws IOException, InterruptedException {
        lan = Lan.open(directory);
    }

    @AfterEach
    void close() {
        lan.close();
    }

    @Test
    void nodesJoinAndLeave() throws IOException, InterruptedException {
        Node first = new Node(lan.host());
        Node second = new Node(lan.host());
        Path secret = Files.writeString(
                directory.resolve("ring.secret"), RingSecret.create().text());
        Path other = Files.writeString(
                directory.resolve("other.secret"), RingSecret.create().text());
        String seed = first.host.address();
        List<String> join = List.of("join", seed, "--secret-file", secret.toString());

        Programs.Outcome early = second.ringpull(join);
        assertThat(early.exit())
                .as("before the seed has joined: " + early.output())
                .isEqualTo(1);
        assertThat(early.output()).contains(seed);
        Programs.Outcome misspelt =
                first.ringpull(List.of("join", "file:/no/seeds", seed, "--secret-file", secret.toString()));
        assertThat(misspelt.exit())
                .as("a seed without an address: " + misspelt.output())
                .isEqualTo(1);

        Programs.Outcome ownAddress =
                first.ringpull(List.of("join", seed, "--secret-file", secret.toString(), "--address", "127.0.0.1"));
        assertThat(ownAddress.exit()).as(ownAddress.output()).isEqualTo(1);
        assertThat(ownAddress.output())
                .contains("would listen only at 127.0.0.1")
                .doesNotContain("its other hosts");

        for (var node : List.of(first, second)) {
            Files.writeString(
                    node.directory.resolve("etc-hosts"),
                    seed + " both.test\n" + second.host.address() + " both.test\n",
                    StandardOpenOption.APPEND);
        }
        Programs.Outcome otherNetwork = first.ringpull(
                List.of("join", "both.test", "--secret-file", secret.toString(), "--address", "127.0.0.1"));
        assertThat(otherNetwork.exit()).as(otherNetwork.output()).isEqualTo(1);
        assertThat(otherNetwork.output())
                .contains("would listen only at 127.0.0.1", "seed both.test, on its other hosts, ");

        assertThat(first.ringpull(join))
                .satisfies(ran -> assertThat(ran.exit()).as(ran.output()).isZero())
                .satisfies(ran -> assertThat(ran.output())
                        .contains("seed " + seed + " is this node", "restarted: ringpull", first.host.name() + "*"));

        for (String name : List.of(seed, "both.test")) {
            assertThat(second.ringpull(List.of("join", name, "--secret-file", other.toString())))
                    .satisfies(ran -> assertThat(ran.exit()).as(ran.output()).isEqualTo(1));
        }
        assertThat(second.directory.resolve("ringpull.toml")).content().isEqualTo(second.toml);
        assertThat(second.directory.resolve("secret")).doesNotExist();

        joinsInTwoSteps(
                second,
                Stream.concat(join.stream(), Stream.of("--address", "e0")).toList());
        assertThat(second.directory.resolve("ringpull.toml")).content().contains("address = \"e0\"");
        restartsOnlyForKeysThatNeedIt(second, join);
        namesAClosedPort(second, join);
        enablesRdmaAndSaysThatItLacksAnAdapter(second, join);
        leaves(second);
    }

    @Test
    void unpackEnablesTheRootServicesUntilTheNodeLeaves() throws IOException, InterruptedException {
        Node node = new Node(lan.host());
        Path secret = Files.writeString(
                directory.resolve("ring.secret"), RingSecret.create().text());
        List<String> join = List.of("join", node.host.address(), "--secret-file", secret.toString());
        List<String> unpack =
                Stream.concat(join.stream(), Stream.of("--unpack")).toList();
        Path toml = node.directory.resolve("ringpull.toml");
        Files.writeString(toml, node.toml + "[containerd]\nshare = \"all\"\n");
        Path home = directory.resolve("c");
        node.addRootServices(home);

        assertThat(node.succeed(unpack)).containsOnlyOnce("nothing is unpacked on this node");
        assertThat(node.enabled()).isEmpty();

        try (var _ = Containerd.start(home, true, node.host.enter())) {
            Files.writeString(
                    node.directory.resolve("etc-containerd/config.toml"),
                    Files.readString(home.resolve("config.toml")));
            Path blob = Files.writeString(directory.resolve("blob"), "a blob that only containerd has");
            Digest digest = Digest.of(Files.readAllBytes(blob));
            // A new containerd collects garbage, and may delete the blob before it has its label.
            lan.run(node.host, """
                for attempt in 1 2 3 4 5; do
                  ctr -a %1$s/c.sock -n k8s.io content ingest blob < %2$s
                  ctr -a %1$s/c.sock -n k8s.io content label %3$s containerd.io/gc.root=kept && exit
                done
                exit 1
                """.formatted(home, blob, digest));

            assertThat(node.succeed(unpack))
                    .contains("containerd used this node's mirror", "--containerd-root " + home.resolve("root"))
                    .doesNotContain("restarted: ", "already enabled");
            assertThat(node.enabled()).containsExactly(UNPACKER, HELPER);
            assertThat(node.ask("status")).containsPattern("unpacker +on");
            Cluster.await(
                    "containerd's blob is shared",
                    () -> node.ask("trace", digest.toString()).contains("linked"));

            assertThat(node.succeed(unpack)).contains("already enabled: " + UNPACKER, "already enabled: " + HELPER);
            assertThat(node.succeed(join)).doesNotContain(HELPER);
            assertThat(node.enabled()).containsExactly(UNPACKER, HELPER);

            assertThat(node.succeed(List.of("leave"))).contains("disabled: " + UNPACKER, "disabled: " + HELPER);
            assertThat(node.enabled()).isEmpty();
            assertThat(toml).content().contains("share = \"all\"");

            keepsTheOperatorsChoices(node, unpack);
        }
    }

    private void keepsTheOperatorsChoices(Node node, List<String> unpack) throws IOException, InterruptedException {
        Files.writeString(node.directory.resolve("ringpull.toml"), node.toml + "[containerd]\nshare = \"off\"\n");
        lan.run(node.host, node.directory + "/systemctl enable " + UNPACKER);

        assertThat(node.succeed(unpack)).contains("share is \"off\"");
        assertThat(node.enabled()).containsExactly(UNPACKER);

        assertThat(node.succeed(List.of("leave"))).doesNotContain("disabled: ");
        assertThat(node.enabled()).containsExactly(UNPACKER);
    }

    private static void enablesRdmaAndSaysThatItLacksAnAdapter(Node node, List<String> join)
            throws IOException, InterruptedException {
        Path dropIn = node.directory.resolve("etc-systemd/system/ringpull.service.d/rdma.conf");
        assertThat(dropIn).doesNotExist();

        Programs.Outcome joined = node.ringpull(
                Stream.concat(join.stream(), Stream.of("--rdma", "e0")).toList());

        assertThat(joined.exit()).as(joined.output()).isEqualTo(3);
        assertThat(joined.output())
                .contains("not encrypted", "RDMA is not used")
                .containsOnlyOnce("restarted: ringpull");
        assertThat(dropIn).exists();
        assertThat(node.directory.resolve("units-reloaded")).exists();
        assertThat(node.ask("status")).contains("  - RDMA ");
    }

    private static void restartsOnlyForKeysThatNeedIt(Node node, List<String> join)
            throws IOException, InterruptedException {
        Path file = node.directory.resolve("ringpull.toml");
        String joined = Files.readString(file);

        Files.writeString(file, joined + "[limits]\nupload = \"500 MiB\"\n");
        Programs.Outcome edited = node.ringpull(join);
        assertThat(edited.exit()).as(edited.output()).isZero();
        assertThat(edited.output()).contains("reloaded: [limits] upload").doesNotContain("restarted: ");
        assertThat(node.ringpull(join).output())
                .contains("nothing to change")
                .doesNotContain("reloaded: ", "restarted: ");

        Files.writeString(file, joined.replace("seeds = [", "seeds = [\"" + node.host.address() + "\", "));
        assertThat(node.ask("reload")).contains("[ring] seeds");
        List<String> twoSeeds = new ArrayList<>(join);
        twoSeeds.add(1, node.host.address());
        assertThat(node.ringpull(twoSeeds).output()).contains("nothing to change", "restarted: ringpull");

        Files.writeString(file, joined + "[handoff]\nmode = \"verified\"\n");
        assertThat(node.ringpull(join).output()).contains("restarted: ringpull");
        Files.writeString(file, joined);
    }

    private void namesAClosedPort(Node node, List<String> join) throws IOException, InterruptedException {
        lan.run(node.host, "iptables -A INPUT -p tcp --dport 7747 -j DROP");
        Programs.Outcome closed = node.ringpull(join);
        assertThat(closed.exit()).as(closed.output()).isEqualTo(3);
        assertThat(closed.output()).contains(node.host.address() + ":7747");

        lan.heal();
        Programs.Outcome open = node.ringpull(join);
        assertThat(open.exit()).as(open.output()).isZero();
    }

    /** Without systemd a person restarts the daemon; what was interrupted so is then finished. */
    private static void joinsInTwoSteps(Node node, List<String> join) throws IOException, InterruptedException {
        Programs.Outcome halfway = node.run("/usr/bin:/bin", join);
        assertThat(halfway.exit()).as(halfway.output()).isEqualTo(3);
        assertThat(halfway.output()).contains("written: ", "the daemon must be restarted");

        Programs.Outcome rest = node.ringpull(join);
        assertThat(rest.exit()).as(rest.output()).isZero();
        assertThat(rest.output()).contains("restarted: ringpull", "h0 ", "h1*").doesNotContain("written: ");
        assertThat(node.directory.resolve(HOSTS)).content().contains("http://127.0.0.1:330");

        Programs.Outcome again = node.ringpull(join);
        assertThat(again.exit()).as(again.output()).isZero();
        assertThat(again.output()).doesNotContain("written: ", "restarted: ");
    }

    private static void leaves(Node node) throws IOException, InterruptedException {
        Programs.Outcome left = node.ringpull(List.of("leave"));
        assertThat(left.exit()).as(left.output()).isZero();
        assertThat(left.output()).contains("restarted: ringpull", "this node is alone");
        assertThat(node.directory.resolve("ringpull.toml")).content().isEqualTo(node.toml);
        assertThat(node.directory.resolve("secret")).doesNotExist();
        assertThat(node.directory.resolve(HOSTS)).doesNotExist();

        Programs.Outcome again = node.ringpull(List.of("leave"));
        assertThat(again.exit()).as(again.output()).isZero();
        assertThat(again.output()).doesNotContain("written: ", "restarted: ");
    }

    /** A host on which the package was just installed: its daemon runs alone. */
    private final class Node {
        private final Lan.Host host;
        private final Path directory;
        private final String toml;

        Node(Lan.Host host) throws IOException, InterruptedException {
            this.host = host;
            this.directory = Files.createDirectories(JoinTest.this.directory.resolve(host.name()));
            this.toml = """
                [node]
                name = "%s"
                state = "%s/state"
                control_socket = "%2$s/r.sock"

                [peer]
                # The ring's.
                #secret_file = ""

                [ring]
                #seeds = []

                [mirror]
                port = 330

                [helper]
                socket = "%2$s/h.sock"

                [unpack]
                socket = "%2$s/u.sock"
                """.formatted(host.name(), directory);
            Files.writeString(directory.resolve("ringpull.toml"), toml);
            Files.createDirectories(directory.resolve("etc-containerd"));
            Files.createDirectories(directory.resolve("etc-systemd"));
            Files.writeString(directory.resolve("etc-hosts"), "127.0.0.1 localhost\n");
            Files.writeString(directory.resolve("etc-containerd/config.toml"), CONTAINERD);
            addService("ringpull", "daemon --config " + directory + "/ringpull.toml");
            Path systemctl = Files.writeString(directory.resolve("systemctl"), SYSTEMCTL);
            Files.setPosixFilePermissions(systemctl, PosixFilePermissions.fromString("rwxr-xr-x"));
            Programs.Outcome started = enter(List.of(systemctl.toString(), "restart", "ringpull"));
            assertThat(started.exit()).as(started.output()).isZero();
        }

        /** Adds the services for a containerd in this directory, without enabling them. */
        void addRootServices(Path containerd) throws IOException {
            String options = " --user root --containerd " + containerd + "/c.sock --socket " + directory;
            addService(UNPACKER, "unpacker" + options + "/u.sock --containerd-config " + containerd + "/config.toml");
            addService(HELPER, "helper" + options + "/h.sock --containerd-root " + containerd + "/root");
        }

        private void addService(String unit, String arguments) throws IOException {
            Files.writeString(
                    directory.resolve(unit + ".start"),
                    "exec " + String.join(" ", NodeProcess.command(List.of(arguments.split(" ", -1)))));
        }

        /** Returns the root services that are enabled. */
        List<String> enabled() {
            Path wants = directory.resolve("etc-systemd/system/multi-user.target.wants");
            return Stream.of(UNPACKER, HELPER)
                    .filter(unit -> Files.exists(wants.resolve(unit + ".service")))
                    .toList();
        }

        /** Returns the output of a command that talks to the daemon. */
        String ask(String... arguments) throws IOException, InterruptedException {
            List<String> all = new ArrayList<>(List.of(arguments));
            all.addAll(List.of("--socket", directory + "/r.sock"));
            return enter(NodeProcess.command(all)).output();
        }

        String succeed(List<String> arguments) throws IOException, InterruptedException {
            Programs.Outcome ran = ringpull(arguments);
            assertThat(ran.exit()).as(ran.output()).isZero();
            return ran.output();
        }

        Programs.Outcome ringpull(List<String> arguments) throws IOException, InterruptedException {
            return run(directory + ":/usr/bin:/bin", arguments);
        }

        Programs.Outcome run(String path, List<String> arguments) throws IOException, InterruptedException {
            List<String> all = new ArrayList<>(arguments);
            all.addAll(List.of("--config", directory + "/ringpull.toml"));
            List<String> command = new ArrayList<>(List.of(
                    "sh",
                    "-c",
                    "mount --bind \"$0-containerd\" /etc/containerd && mount --bind \"$0-systemd\" /etc/systemd &&"
                            + " mount --bind \"$0-hosts\" /etc/hosts && exec \"$@\"",
                    directory + "/etc",
                    "env",
                    "PATH=" + path));
            command.addAll(NodeProcess.command(all));
            return enter(command);
        }

        private Programs.Outcome enter(List<String> command) throws IOException, InterruptedException {
            List<String> whole = new ArrayList<>(host.enter());
            whole.addAll(command);
            return Programs.run(directory.resolve("output"), CEILING, whole);
        }
    }
}
