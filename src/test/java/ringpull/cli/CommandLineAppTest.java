package ringpull.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine.Command;
import ringpull.cli.service.DaemonStarter;
import ringpull.demo.DemoCommand;

/** What holds for every command, and the ones that ask no daemon. */
@Timeout(60)
class CommandLineAppTest {
    @TempDir
    Path directory;

    /** Entry of a child process. */
    static final class Child {
        private Child() {}

        public static void main(String[] arguments) {
            System.exit(CommandLineApp.run(arguments, Ran.NO_STARTER));
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"--version", "--help"})
    void versionAndHelpLoadNoNetworkCode(String option) throws IOException {
        Process child = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-Xlog:class+load:stdout",
                        "-cp",
                        System.getProperty("java.class.path"),
                        Child.class.getName(),
                        option)
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        List<String> lines;
        try (var reader = child.inputReader(StandardCharsets.UTF_8)) {
            lines = reader.lines().toList();
        }

        assertThat(lines).anyMatch(line -> line.contains("ringpull.cli.CommandLineApp "));
        assertThat(lines).anyMatch(line -> line.strip().startsWith("ringpull "));
        assertThat(lines).noneMatch(line -> line.contains(" io.grpc.") || line.contains(" io.netty."));
    }

    @ParameterizedTest
    @ValueSource(strings = {"--version", "-V", "version"})
    void versionIsOneLine(String argument) {
        assertThat(Ran.of(argument))
                .isEqualTo(new Ran(0, "ringpull " + CommandLineApp.version() + System.lineSeparator(), ""));
    }

    @Test
    void listIsAnotherNameForLs() {
        assertThat(Ran.of("list", "--help")).isEqualTo(Ran.of("ls", "--help"));
        assertThat(Ran.against(directory.resolve("none.sock"), "list").exitCode())
                .isEqualTo(4);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "daemon",
                "join",
                "leave",
                "status",
                "members",
                "ring",
                "holders",
                "pull",
                "add",
                "ls",
                "rm",
                "pin",
                "unpin",
                "mount",
                "unmount",
                "tag",
                "drain",
                "pause",
                "resume",
                "reload",
                "trace",
                "verify",
                "doctor",
                "helper",
                "unpacker",
                "csi",
                "untaint",
                "await-daemonset",
                "train",
                "setup",
                "repair",
                "setup containerd",
                "setup docker",
                "setup podman",
                "setup pyxis",
                "setup stargz",
                "setup soci",
                "repair containerd",
                "secret",
                "pki",
                "pki init",
                "pki issue",
                "pki inspect"
            })
    void everyCommandHasAManual(String command) {
        List<String> arguments = new ArrayList<>(command.isEmpty() ? List.of() : List.of(command.split(" ")));
        arguments.add("--help");

        Ran ran = Ran.of(arguments.toArray(String[]::new));

        assertThat(ran.exitCode()).isZero();
        assertThat(ran.err()).isEmpty();
        assertThat(ran.out())
                .contains("Synopsis:", "Description:", "Options:", "Exit codes:", "Examples:")
                .contains("ringpull " + command)
                .contains("action is needed")
                .doesNotContain("%n")
                .doesNotContain("${");
        assertThat(ran.out().lines()).allSatisfy(line -> assertThat(line).hasSizeLessThanOrEqualTo(80));

        arguments.set(arguments.size() - 1, "-h");
        Ran brief = Ran.of(arguments.toArray(String[]::new));

        assertThat(brief.exitCode()).isZero();
        assertThat(brief.out()).endsWith(command + " --help\n").doesNotContain("Description:", "%n", "%%", "${");
        assertThat(brief.out().lines()).hasSizeLessThanOrEqualTo(75);
        assertThat(Pattern.compile("(?m)^ {6}(--[a-z0-9-]+)").matcher(ran.out()).results())
                .allSatisfy(option -> assertThat(brief.out()).contains("\n  " + option.group(1)));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "status",
                "members",
                "ring",
                "holders",
                "pull",
                "add",
                "ls",
                "rm",
                "pin",
                "unpin",
                "mount",
                "unmount",
                "tag",
                "drain",
                "pause",
                "resume",
                "reload",
                "trace",
                "verify",
                "doctor",
                "setup containerd",
                "setup docker",
                "setup podman",
                "setup pyxis",
                "setup stargz",
                "setup soci",
                "repair containerd",
                "pki init",
                "pki issue",
                "pki inspect"
            })
    void everyAnswerHasItsKeysOfJsonInTheManual(String command) {
        List<String> arguments = new ArrayList<>(List.of(command.split(" ")));
        arguments.add("--help");

        assertThat(Ran.of(arguments.toArray(String[]::new)).out())
                .contains("--json")
                .contains("Keys of --json");
    }

    @Test
    void theManualOfPullFitsTwoScreensAndNamesTheRest() {
        String manual = Ran.of("pull", "--help").out();

        assertThat(manual).contains("docs/reference/pulls.md");
        assertThat(manual.lines()).hasSizeLessThanOrEqualTo(110);
    }

    @Test
    void wrongUsageSaysWhereToRead() {
        Ran unknownCommand = Ran.of("stauts");
        Ran unknownOption = Ran.of("status", "--jsno");
        Ran lacking = Ran.of("holders");
        Ran nothing = Ran.of();

        assertThat(List.of(unknownCommand, unknownOption, lacking, nothing)).allSatisfy(ran -> {
            assertThat(ran.exitCode()).isEqualTo(2);
            assertThat(ran.out()).isEmpty();
            assertThat(ran.err()).contains("See: ringpull");
        });
        assertThat(unknownCommand.err()).contains("status");
        assertThat(unknownOption.err()).contains("ringpull status --help");
        assertThat(lacking.err()).contains("DIGEST|IMAGE");
        assertThat(nothing.err()).contains("holders");
    }

    @Test
    void noSocketMeansNoDaemon() {
        Path socket = directory.resolve("none.sock");

        Ran ran = Ran.against(socket, "status");

        assertThat(ran.exitCode()).isEqualTo(4);
        assertThat(ran.out()).isEmpty();
        assertThat(ran.err())
                .contains("no daemon")
                .contains(socket.toString())
                .contains("systemctl status ringpull")
                .contains("RINGPULL_SOCKET");
    }

    @Test
    void socketThatNobodyAnswersOnMeansNoDaemon() throws IOException {
        Path socket = directory.resolve("dead.sock");
        try (ServerSocketChannel dead = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
            dead.bind(UnixDomainSocketAddress.of(socket));
        }

        for (String command : List.of("status", "members")) {
            Ran ran = Ran.against(socket, command);

            assertThat(ran.exitCode()).isEqualTo(4);
            assertThat(ran.err()).contains(socket.toString());
        }
        assertThat(Ran.against(socket, "pull", "debian").exitCode()).isEqualTo(4);
    }

    @Test
    void tooLongAPathForASocketIsWrongUsage() {
        Ran ran = Ran.against(directory.resolve("x".repeat(120)), "status");

        assertThat(ran.exitCode()).isEqualTo(2);
        assertThat(ran.err()).contains("107 bytes");
    }

    @Test
    void daemonIsStartedWithItsFileAndItsExitCodePassedOn() {
        List<Optional<Path>> configs = new ArrayList<>();
        DaemonStarter starter = (config, _) -> {
            configs.add(config);
            return 7;
        };

        assertThat(Ran.of(starter, false, "daemon").exitCode()).isEqualTo(7);
        Ran.of(starter, false, "daemon", "--config", "/etc/x.toml");

        assertThat(configs).containsExactly(Optional.empty(), Optional.of(Path.of("/etc/x.toml")));
    }

    @Test
    void daemonThatCannotStartSaysWhyOnStandardError() {
        DaemonStarter starter = (_, _) -> {
            throw new IOException("port 7745 is taken by nginx (pid 12): change [mirror] port");
        };

        Ran ran = Ran.of(starter, false, "daemon");

        assertThat(ran)
                .isEqualTo(new Ran(
                        1,
                        "",
                        "ringpull: port 7745 is taken by nginx (pid 12): change [mirror] port"
                                + System.lineSeparator()));
    }

    @Test
    void setupPrintsWhatNeedsAHand(@TempDir Path directory) throws IOException {
        Path hosts = directory.resolve("certs.d");
        Path config = Files.writeString(directory.resolve("config.toml"), "version = 2\n");

        Ran ran = Ran.of(setup(hosts, config, "registry.example"));
        Ran json = Ran.of(setup(hosts, config, "registry.example", "--json"));

        assertThat(ran.exitCode()).isEqualTo(3);
        assertThat(ran.out())
                .contains("in place: " + hosts.resolve("registry.example/hosts.toml"))
                .contains("action needed: ")
                .contains("config_path = \"" + hosts + "\"");
        assertThat(json.exitCode()).isEqualTo(3);
        assertThat(json.json().at("/findings/0/problem").asText()).contains("config_path");
        assertThat(hosts.resolve("registry.example/hosts.toml")).content().contains("http://127.0.0.1:7745");
    }

    @Test
    void setupThatFindsNothingIsDone(@TempDir Path directory) throws IOException {
        Path hosts = directory.resolve("certs.d");
        Path config = Files.writeString(
                directory.resolve("config.toml"),
                "version = 2\n[grpc]\naddress = \"" + directory.resolve("none.sock")
                        + "\"\n[plugins.\"io.containerd.grpc.v1.cri\".registry]\nconfig_path = \"" + hosts + "\"\n");

        Ran ran = Ran.of(setup(hosts, config));

        assertThat(ran.exitCode()).isZero();
        assertThat(ran.out()).contains("containerd will use this node's mirror");
        assertThat(hosts.resolve("_default/hosts.toml")).exists();
    }

    @Test
    void undoSaysWhatItHasRestored(@TempDir Path directory) throws IOException {
        Path hosts = directory.resolve("certs.d");
        Path config = Files.writeString(directory.resolve("config.toml"), "version = 2\n");
        Path file = Files.createDirectories(hosts.resolve("a.example")).resolve("hosts.toml");
        Files.writeString(file, "server = \"https://a.example\"\n");
        assertThat(Ran.of(setup(hosts, config, "a.example", "--force")).out()).contains("in place: " + file);

        Ran ran = Ran.of(setup(hosts, config, "a.example", "--undo"));

        assertThat(ran.out()).contains("restored: " + file).doesNotContain("in place");
    }

    private static String[] setup(Path hosts, Path config, String... more) {
        List<String> arguments = new ArrayList<>(List.of("setup", "containerd", "--hosts-dir", hosts.toString()));
        arguments.addAll(List.of("--containerd-config", config.toString(), "--mirror=http://127.0.0.1:7745"));
        arguments.addAll(List.of(more));
        return arguments.toArray(String[]::new);
    }

    /** A command of another package. */
    @Command(name = "extra")
    static final class Extra implements Runnable {
        private boolean ran;

        @Override
        public void run() {
            ran = true;
        }
    }

    @Test
    void helpListsEveryCommandInAGroup() {
        assertThat(help(new DemoCommand()))
                .as("add a new command to a group in CommandList")
                .doesNotContain(CommandList.UNGROUPED)
                .containsSubsequence("Try and set up\n    demo ", "Maintain a node\n    reload ", "\n    daemon ");
        assertThat(help(new Extra())).contains(CommandList.UNGROUPED + "\n    extra");
    }

    private static String help(Object command) {
        StringWriter out = new StringWriter();
        Streams streams = new Streams(new PrintWriter(out), new PrintWriter(out), false, false);
        CommandLineApp.run(new String[] {"--help"}, Ran.NO_STARTER, streams, command);
        return out.toString();
    }

    @Test
    void commandsOfOtherPackagesAreTakenIn() {
        Extra extra = new Extra();

        assertThat(CommandLineApp.run(new String[] {"extra"}, Ran.NO_STARTER, extra))
                .isZero();
        assertThat(extra.ran).isTrue();
    }
}
