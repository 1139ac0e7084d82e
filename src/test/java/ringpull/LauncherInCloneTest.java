package ringpull;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.e2e.NeedsRoot;

/** The launcher in a clone of the sources, on a machine that has neither Maven nor a C compiler. Its apt-get is the test's. */
class LauncherInCloneTest {
    private static final Path ROOT = Path.of(System.getProperty("ringpull.root", "."));

    @TempDir
    private Path directory;

    private Path clone;
    private Path programs;

    @BeforeEach
    void copyTheClone() throws IOException {
        clone = directory.resolve("clone");
        programs = Files.createDirectories(directory.resolve("programs"));
        for (String file : List.of("ringpull", "packaging/clone.sh", "daemon/pom.xml")) {
            Files.createDirectories(clone.resolve(file).getParent());
            Files.copy(ROOT.resolve(file), clone.resolve(file), StandardCopyOption.COPY_ATTRIBUTES);
        }
        for (String name : List.of("bash", "cat", "chmod", "dirname", "find", "mkdir", "readlink")) {
            program(name, "exec /usr/bin/" + name + " \"$@\"");
        }
        // Installs programs that say how they are called.
        program("apt-get", """
            echo "apt-get $*" >&2
            [[ $1 == install ]] || exit 0
            cd "${BASH_SOURCE%/*}"
            for name in mvn cc; do
              printf '#!/bin/bash\\necho "$JAVA_HOME, $PWD: %s $*"\\n' $name >$name
              chmod +x $name
            done
            """);
    }

    @Test
    void namesAllThatIsMissingAndHowToGetIt() throws IOException, InterruptedException {
        Launched ran = run("test");

        assertThat(ran.exit()).isEqualTo(1);
        assertThat(ran.errors())
                .contains("Maven 3.8.7 or newer", "a C compiler")
                .contains("apt-get update && apt-get install -y --no-install-recommends maven gcc libc6-dev\n")
                .doesNotContain("JDK");
    }

    @Test
    @NeedsRoot
    void installsItOnRequestAndContinues() throws IOException, InterruptedException {

        Launched ran = run("test", "--yes", "-Dtest=A b");

        assertThat(ran.errors())
                .endsWith("apt-get update\napt-get install -y --no-install-recommends maven gcc libc6-dev\n");
        String home = System.getProperty("java.home");
        assertThat(ran.output()).isEqualTo(home + ", " + clone.toRealPath() + ": mvn -B verify -Dtest=A b\n");
        assertThat(ran.exit()).isZero();
    }

    @ParameterizedTest
    @ValueSource(strings = {"slow", "simulations", "e2e", "guest", "long", "lint"})
    void passesTheTierToMaven(String tier) throws IOException, InterruptedException {
        program("cc", "");
        program("mvn", "echo \"$*\"");

        assertThat(run("test", "--" + tier, "-ntp").output()).isEqualTo("-B verify -Dtier=" + tier + " -ntp\n");
    }

    @Test
    void formatRunsTheFormatterWithFurtherArguments() throws IOException, InterruptedException {
        program("cc", "");
        program("mvn", "echo \"$*\"");

        assertThat(run("format", "--yes", "-Dlint.since=main").output())
                .endsWith(" -Dtest=FormatTest -Dformat=apply -Dlint.since=main\n");
    }

    @Test
    void runningNeedsNoCompilerForC() throws IOException, InterruptedException {
        assertThat(run("demo").errors()).contains("Maven").doesNotContain("a C compiler", "gcc");
    }

    @ParameterizedTest
    @CsvSource({"3.6.3, false", "3.8.6, false", "3.8.7, true", "3.10.0, true", "4.0.0-rc-4, true"})
    void buildsOnlyWithAMavenThatThePomAccepts(String version, boolean accepted)
            throws IOException, InterruptedException {
        assertThat(ROOT.resolve("pom.xml")).content().contains("<version>[3.8.7,)</version>");
        program("cc", "");
        program("mvn", "echo Apache Maven " + version);

        Launched ran = run("test");

        assertThat(ran.exit()).isEqualTo(accepted ? 0 : 1);
        if (!accepted) {
            assertThat(ran.errors())
                    .contains("found only " + version, "Unpack Maven")
                    .doesNotContain("apt-get");
        }
    }

    @Test
    void advisesTheModuleWithANewerMavenOnEnterpriseLinux9() throws IOException, InterruptedException {
        Files.move(programs.resolve("apt-get"), programs.resolve("dnf"));
        program("rpm", "echo 10");
        assertThat(run("demo").errors()).endsWith("  dnf install -y maven\n");

        program("rpm", "echo 9");
        assertThat(run("demo").errors()).contains("dnf module enable -y maven:3.9");
        program("mvn", "echo Apache Maven 3.6.3");
        assertThat(run("demo").errors()).contains("dnf module enable -y maven:3.9");
    }

    @Test
    void packagingAsksForRdmaAndOnlyAReleaseRequiresIt() throws IOException, InterruptedException {
        programsForPackaging();
        program("cc", "exit 1");

        Launched ran = run("package");
        assertThat(ran.errors()).contains("libibverbs-dev librdmacm-dev");
        assertThat(ran.output()).isEqualTo("packaged\n");

        Launched release = run("package", "--release");
        assertThat(release.exit()).isEqualTo(1);
        assertThat(release.output()).isEmpty();
        assertThat(run("test").errors()).isEmpty();

        program("cc", "");
        assertThat(run("package").errors()).doesNotContain("libibverbs-dev");
    }

    private void programsForPackaging() throws IOException {
        for (String name : List.of("mvn", "ip", "flock", "touch", "mv")) {
            program(name, "");
        }
        program("sleep", "exec /bin/sleep 0.05");
        program("../clone/packaging/build", "echo packaged");
    }

    @Test
    void onlyPushingNeedsSkopeo() throws IOException, InterruptedException {
        assertThat(run("package", "image").errors()).doesNotContain("skopeo");
        assertThat(run("package", "--push", "localhost/ringpull").errors()).contains("skopeo");
    }

    @ParameterizedTest
    @CsvSource({"1.19.8, 1", "1.22.2, 0"})
    void refusesAGoThatCannotUpdateItself(String version, int exit) throws IOException, InterruptedException {
        program("go", "echo go version go" + version);

        Launched ran =
                Launched.run(directory, Map.of("PATH", programs.toString()), ROOT.resolve("packaging/go"), "version");

        assertThat(ran.exit()).isEqualTo(exit);
        assertThat(ran.errors().contains("bookworm-backports")).isEqualTo(exit == 1);
    }

    private Launched run(String... arguments) throws IOException, InterruptedException {
        return Launched.run(directory, Map.of("PATH", programs.toString()), clone.resolve("ringpull"), arguments);
    }

    private void program(String name, String script) throws IOException {
        Path file = Files.writeString(programs.resolve(name), "#!/bin/bash\n" + script);
        assertThat(file.toFile().setExecutable(true)).isTrue();
    }
}
