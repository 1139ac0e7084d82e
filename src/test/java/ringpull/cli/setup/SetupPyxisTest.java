package ringpull.cli.setup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.cli.Ran;

/** The files that {@code setup pyxis} writes. {@code ImporterTest} runs the script. */
class SetupPyxisTest {
    @TempDir
    private Path root;

    private Path script;
    private Path conf;
    private String original;

    @BeforeEach
    void installPyxis() throws IOException {
        Files.setAttribute(root, "unix:mode", 0755);
        script = root.resolve("usr/local/libexec/ringpull-importer");
        write("ringpull.toml", "[users]\ngroups = ['*']\n");
        write("etc/slurm/plugstack.conf", "# required spank_pyxis.so\ninclude plugstack.conf.d/*\n");
        write("etc/slurm/slurm.conf", "PluginDir=/nowhere:" + root + "/lib\n");
        write("lib/spank_pyxis.so", "\0importer=\0");
        for (String file : List.of("usr/bin/enroot", "usr/bin/squashfuse", "dev/fuse")) {
            Files.setAttribute(write(file, ""), "unix:mode", 0777);
        }
        original = "optional other.so\nrequired spank_pyxis.so use_squashfuse=1 # containers\n";
        conf = write("share/pyxis.conf", original);
        Files.createSymbolicLink(
                Files.createDirectory(root.resolve("etc/slurm/plugstack.conf.d"))
                        .resolve("pyxis.conf"),
                conf);
    }

    private Path write(String path, String text) throws IOException {
        Files.createDirectories(root.resolve(path).resolveSibling(""));
        return Files.writeString(root.resolve(path), text);
    }

    private String setup(int exitCode, String... options) {
        Ran ran = Ran.of(Stream.concat(
                        Stream.of(
                                "setup",
                                "pyxis",
                                "--root=" + root,
                                "--program=/bin/true",
                                "--config=" + root.resolve("ringpull.toml")),
                        Stream.of(options))
                .toArray(String[]::new));
        assertThat(ran.exitCode()).as(ran.toString()).isEqualTo(exitCode);
        return ran.out() + ran.err();
    }

    @Test
    void addsTheOptionOnceAndUndoKeepsOnlyTheScript() throws IOException {
        assertThat(setup(0, "--undo")).isEmpty();
        assertThat(setup(0, "--dry-run")).contains("would be in place: " + conf + " (changed)");
        assertThat(root.resolve("usr/local")).doesNotExist();
        assertThat(root.resolve("var")).doesNotExist();

        assertThat(setup(0, "--limit=2 TB", "--when-down=refuse")).doesNotContain("(unchanged)");
        assertThat(setup(0, "--user-limit=5%")).contains(conf + " (unchanged)", script + " (changed)");
        assertThat(setup(0)).doesNotContain("(changed)");

        assertThat(conf).hasContent(original.replace("=1", "=1 importer=" + script));
        assertThat(script).isExecutable().content().contains("\nlimit='2TB'", "user_limit='5%'", "when_down='refuse'");

        Path cached = write("var/cache/ringpull/pyxis-shared/a.sqsh", "");
        setup(0, "--undo", "--dry-run");
        assertThat(cached).exists();
        setup(0, "--undo");

        assertThat(conf).hasContent(original);
        assertThat(script).isExecutable().content().contains("\nprogram=''");
        assertThat(cached.getParent()).doesNotExist();
        assertThat(root.resolve("etc/tmpfiles.d")).isEmptyDirectory();
    }

    @ParameterizedTest
    @CsvSource(textBlock = """
        lib/spank_pyxis.so,       an old version,                       does not support importers
        etc/slurm/slurm.conf,     PluginDir=/nowhere,                   was not found
        etc/slurm/plugstack.conf, required spank_pyxis.so importer=/x,  names another importer
        etc/slurm/plugstack.conf, '',                                   does not load pyxis
        """)
    void leavesALineThatItCannotChangeSafely(String file, String text, String problem) throws IOException {
        write(file, text);

        assertThat(setup(3)).contains(problem);

        assertThat(conf).hasContent(original);
        assertThat(root.resolve(file)).hasContent(text);
        assertThat(script).isExecutable();
    }

    @Test
    void neverChangesAFileThatOtherNodesUse() throws IOException {
        write("etc/slurm/slurm.conf", "PluginDir=" + root + "/lib\nSlurmctldParameters=enable_configless\n");
        assertThat(setup(3)).contains("other nodes", "importer=" + script);
        assertThat(conf).hasContent(original);

        String edited = original.replace("=1", "=1 importer=" + script);
        Files.writeString(conf, edited);
        setup(0);

        assertThat(setup(3, "--undo")).contains("still names the importer");
        assertThat(conf).hasContent(edited);
        assertThat(script).isExecutable();
    }

    @Test
    void rejectsACacheThatUsersCouldReplaceOrCannotReach() throws IOException {
        Path scratch = Files.createDirectory(root.resolve("scratch"));
        Files.setAttribute(scratch, "unix:mode", 0775);
        assertThat(setup(1, "--cache=" + scratch + "/cache")).contains("users other than root can change " + scratch);
        Files.setAttribute(scratch, "unix:mode", 0750);
        assertThat(setup(1, "--cache=" + scratch)).contains("chmod o+x " + scratch);
        Files.setAttribute(scratch, "unix:mode", 01777);
        Files.createSymbolicLink(scratch.resolve("pyxis-shared"), root.resolve("lib"));
        assertThat(setup(1, "--cache=" + scratch)).contains("is not a directory of root");
        assertThat(setup(1, "--cache=" + root + "/it's")).contains("special character");
        assertThat(setup(2, "--limit=much")).contains("a limit must be");
        assertThat(setup(2, "--when-down=maybe")).contains("allow or refuse");

        assertThat(script).doesNotExist();
        assertThat(conf).hasContent(original);
    }

    @Test
    void reportsWhatJobsWillMiss() throws IOException {
        assertThat(setup(0)).contains("cannot remove a folder", "ENROOT_NATIVE_OVERLAYFS no");

        write("etc/enroot/enroot.conf.d/site.conf", "ENROOT_NATIVE_OVERLAYFS no\n");
        Files.delete(root.resolve("usr/bin/squashfuse"));
        Files.setAttribute(root.resolve("dev/fuse"), "unix:mode", 0600);
        assertThat(setup(3))
                .contains("need squashfuse", "need fuse-overlayfs", "dev/fuse")
                .doesNotContain("cannot remove");

        Files.writeString(conf, "required spank_pyxis.so\n");
        assertThat(setup(3)).contains("squashfs-tools").doesNotContain("fuse");
    }

    @Test
    void reportsADaemonThatAdmitsNoUsers() throws IOException {
        write("ringpull.toml", "");

        assertThat(setup(3)).contains("admits no ordinary users", "[users]");
    }
}
