package ringpull.host.setup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.demo.Programs;
import ringpull.e2e.NeedsPrograms;

class ContainerdConfigTest {
    private static final Path HOSTS = Path.of("/etc/containerd/certs.d");

    @TempDir
    private Path directory;

    @ParameterizedTest
    @ValueSource(
            strings = {
                "version = 2~[plugins.\"io.containerd.grpc.v1.cri\".registry]~config_path ="
                        + " \"/etc/containerd/certs.d\"",
                "version = 3~[plugins.\"io.containerd.cri.v1.images\".registry]~config_path ="
                        + " '/etc/containerd/certs.d/'",
                "[plugins.cri.registry]~config_path = \"/etc/containerd/certs.d\"",
                "version = 2~[plugins]~[plugins.\"io.containerd.grpc.v1.cri\"]~registry = {config_path ="
                        + " \"/etc/containerd/certs.d\"}",
                "version = 2~imports = [\"conf.d/*.toml\"]"
            })
    void isContentWhereTheDirectoryIsNamed(String text) throws IOException {
        Files.createDirectories(directory.resolve("conf.d"));
        Files.writeString(
                directory.resolve("conf.d/10-mirror.toml"),
                "version = 2\n[plugins.\"io.containerd.grpc.v1.cri\".registry]\nconfig_path = \"" + HOSTS + "\"\n");
        assertThat(findings(text)).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        version = 2                                    | sets no config_path | [plugins."io.containerd.grpc.v1.cri".registry]
        version = 3                                    | sets no config_path | [plugins."io.containerd.cri.v1.images".registry]
        root = "/x"                                    | sets no config_path | [plugins.cri.registry]
        version = 2~[plugins."io.containerd.grpc.v1.cri".registry]~config_path = "" | sets no config_path | already exists, at line 2
        version = 3~[plugins."io.containerd.grpc.v1.cri".registry]~config_path = "/etc/containerd/certs.d" | in [plugins."io.containerd.grpc.v1.cri".registry], which version 3 of the file does not read | [plugins."io.containerd.cri.v1.images".registry]
        version = 2~[plugins."io.containerd.grpc.v1.cri".registry]~config_path = "/other" | sets config_path = "/other", and hosts.toml is in /etc/containerd/certs.d | config_path = "/etc/containerd/certs.d"
        version = 3~[plugins."io.containerd.cri.v1.images".registry]~config_path = "/etc/containerd/certs.d:/etc/docker/certs.d" | treats such a list as one directory | config_path = "/etc/containerd/certs.d"
        """)
    void row27SaysWhatToWriteWhere(String text, String problem, String remedy) throws IOException {
        assertThat(findings(text)).singleElement().satisfies(finding -> {
            assertThat(finding.problem()).contains(problem);
            assertThat(finding.remedy())
                    .contains(
                            remedy, "\n  config_path = \"/etc/containerd/certs.d\"\n", "systemctl restart containerd");
        });
    }

    @Test
    void writesAWholeFileWhereThereIsNone() throws IOException {
        assertThat(findings(directory.resolve("none"))).singleElement().satisfies(finding -> {
            assertThat(finding.problem()).contains("does not exist");
            assertThat(finding.remedy()).contains("version = 2\n\n[plugins.\"io.containerd.grpc.v1.cri\"");
        });
    }

    @Test
    void row27FindsWhatExcludesConfigPath() throws IOException {
        String table = "version = 2~[plugins.'io.containerd.grpc.v1.cri'.registry]~config_path = '" + HOSTS + "'~";
        assertThat(findings(table
                        + "[plugins.'io.containerd.grpc.v1.cri'.registry.mirrors.'docker.io']~endpoint"
                        + " = ['https://m']"))
                .singleElement()
                .satisfies(finding ->
                        assertThat(finding.problem()).contains("old", "mirrors", "does not start with both"));
        assertThat(findings(table
                        + "[plugins.'io.containerd.grpc.v1.cri'.registry.configs.'r.example'.tls]~ca_file = '/ca'"))
                .singleElement()
                .satisfies(finding -> assertThat(finding.problem()).contains("configs.*.tls"));
        assertThat(findings(table + "[plugins.'io.containerd.grpc.v1.cri'.registry.mirrors]~"
                        + "[plugins.'io.containerd.grpc.v1.cri'.registry.configs.'r.example'.auth]~username = 'u'"))
                .isEmpty();
    }

    @Test
    void findsCriDisabledAndBrokenFiles() throws IOException {
        assertThat(findings("disabled_plugins = [\"cri\"]"))
                .singleElement()
                .satisfies(finding -> assertThat(finding.problem()).contains("disables CRI"));
        assertThat(findings("version = "))
                .singleElement()
                .satisfies(finding -> assertThat(finding.problem()).contains("is not valid TOML"));
    }

    /** The installed containerd itself reads what we tell people to write. */
    @ParameterizedTest
    @ValueSource(strings = {"", "version = 2~", "root = '/var/lib/containerd'~"})
    @NeedsPrograms("containerd")
    void containerdUnderstandsTheStanza(String before) throws IOException, InterruptedException {
        Path containerd = Programs.find("containerd").orElseThrow();
        String remedy = findings(before).getFirst().remedy();
        String stanza = remedy.substring(remedy.indexOf("\n\n") + 2, remedy.indexOf("\n\nthen"));
        Path file = Files.writeString(directory.resolve("after.toml"), before.replace('~', '\n') + stanza);

        Process dump = new ProcessBuilder(containerd.toString(), "--config", file.toString(), "config", "dump")
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        String text = new String(dump.getInputStream().readAllBytes(), StandardCharsets.UTF_8);

        assertThat(dump.waitFor()).isZero();
        // containerd 2 prints strings in single quotes.
        assertThat(text.replace('\'', '"')).contains("config_path = \"" + HOSTS + "\"");
        assertThat(EffectiveConfig.of(file, Optional.of(containerd)).findings(HOSTS))
                .isEmpty();
    }

    private List<SetupFinding> findings(String text) throws IOException {
        Path file = Files.writeString(directory.resolve("config.toml"), text.replace('~', '\n'));
        return findings(file);
    }

    /** As the files are read where no containerd is installed. */
    private static List<SetupFinding> findings(Path file) throws IOException {
        return EffectiveConfig.of(file, Optional.empty()).findings(HOSTS);
    }

    /** As NVIDIA's toolkit writes it: containerd 1.x then forgets the whole table of the main file. */
    @Test
    void findsAnImportThatSwitchesTheMirrorOff() throws IOException {
        Path dropIn = Files.createDirectories(directory.resolve("conf.d")).resolve("99-nvidia.toml");
        Files.writeString(
                dropIn,
                "version = 2\n[plugins.\"io.containerd.grpc.v1.cri\".containerd]\ndefault_runtime_name = \"nvidia\"\n");
        Path file = Files.writeString(directory.resolve("config.toml"), """
            version = 2
            imports = ["%s/*.toml"]
            [plugins."io.containerd.grpc.v1.cri".registry]
            config_path = "%s"
            """.formatted(dropIn.getParent(), HOSTS));

        List<Optional<Path>> programs = new ArrayList<>(List.of(Optional.empty()));
        Optional<Path> installed = ContainerdProgram.find();
        if (installed.isPresent() && !ContainerdProgram.at(installed.get()).isFrom(2, 0)) {
            programs.add(installed);
        }
        for (Optional<Path> program : programs) {
            assertThat(EffectiveConfig.of(file, program).findings(HOSTS))
                    .as(program.toString())
                    .singleElement()
                    .satisfies(finding -> {
                        assertThat(finding.problem()).contains(dropIn + " overrides the config_path", file.toString());
                        assertThat(finding.remedy()).startsWith("in " + dropIn + " write:");
                    });
        }
    }

    /** A containerd of 2.x that says what a script tells it to. */
    @Test
    void believesTheProgramMoreThanTheFiles() throws IOException {
        Path containerd = directory.resolve("containerd");
        Files.writeString(containerd, """
            #!/bin/sh
            if [ "$1" = --version ]; then echo "containerd github.com/containerd/containerd/v2 v2.3.7 abc"; exit; fi
            echo "version = 3
            [grpc]
            address = '/run/x.sock'
            [plugins.'io.containerd.cri.v1.images']
            use_local_image_pull = $(grep -c local "$2" | sed s/0/false/\\;s/1/true/)
            [plugins.'io.containerd.cri.v1.images'.registry]
            config_path = '/etc/containerd/certs.d:/etc/docker/certs.d'
            [plugins.'io.containerd.transfer.v1.local']
            max_concurrent_unpacks = 1"
            """);
        Files.setPosixFilePermissions(containerd, PosixFilePermissions.fromString("rwxr-xr-x"));
        Path file = Files.writeString(directory.resolve("config.toml"), "version = 3\n");

        EffectiveConfig config = EffectiveConfig.of(file, Optional.of(containerd));

        assertThat(config.findings(HOSTS))
                .singleElement()
                .satisfies(finding -> assertThat(finding.problem()).contains("treats such a list as one directory"));
        assertThat(config.directoriesBeside(HOSTS)).containsExactly(Path.of("/etc/docker/certs.d"));
        assertThat(config.socket()).isEqualTo(Path.of("/run/x.sock"));
        assertThat(config.advice()).noneMatch(advice -> advice.remedy().contains("max_concurrent_unpacks"));
        assertThat(config.advice().stream().anyMatch(advice -> advice.problem().contains("igzip")))
                .isEqualTo(!Files.exists(Path.of("/usr/bin/igzip")) && !Files.exists(Path.of("/usr/local/bin/igzip")));

        Files.writeString(file, "version = 3 # local\n");
        assertThat(EffectiveConfig.of(file, Optional.of(containerd)).findings(HOSTS))
                .as("the older way to pull takes lists")
                .isEmpty();
    }
}
