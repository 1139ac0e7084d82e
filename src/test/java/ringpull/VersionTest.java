package ringpull;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.module.ModuleDescriptor;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.e2e.NeedsPrograms;

/** The versions that {@code packaging/version} gives to builds. */
@BesideOthers
class VersionTest {
    private static final Path ROOT =
            Path.of(System.getProperty("ringpull.root", ".")).toAbsolutePath();

    @TempDir
    private Path directory;

    @Test
    void theChartHasTheVersionOfTheRelease() throws IOException, InterruptedException {
        String release = shell("\"$ROOT/packaging/version\" release").strip();

        assertThat(Files.readAllLines(ROOT.resolve("packaging/chart/Chart.yaml")))
                .contains("version: " + release, "appVersion: \"" + release + "\"");
    }

    @Test
    @NeedsPrograms("git")
    void aLaterCommitHasALaterVersionInEveryKindOfTree() throws IOException, InterruptedException {
        String versions = shell("""
            commit() {
              GIT_COMMITTER_DATE="@$1 +0000" git -c user.name=t -c user.email=t@localhost commit -q --allow-empty -m m
              packaging/version
            }
            git init -q full && cd full && mkdir packaging
            cp "$ROOT/packaging/version" packaging/ && cp "$ROOT/.gitattributes" .
            echo '  <version>1.2.3</version>' > pom.xml && git add .
            commit 1800000000; commit 1800000000; commit 1700000000; commit 1800000060
            git clone -q --depth 1 "file://$PWD" ../shallow && ../shallow/packaging/version
            mkdir archive && git archive HEAD | tar -x -C archive && archive/packaging/version
            echo >> pom.xml && packaging/version
            rm -rf .git && SOURCE_DATE_EPOCH=1800000000 packaging/version && packaging/version
            """);

        assertThat(versions.replaceAll("\\.[0-9a-f]{7}", ".COMMIT").lines())
                .containsExactly(
                        "1.2.3+20270115080000.COMMIT",
                        "1.2.3+20270115080001.COMMIT",
                        "1.2.3+20270115080002.COMMIT",
                        "1.2.3+20270115080100.COMMIT",
                        "1.2.3+20270115080100.COMMIT",
                        "1.2.3+20270115080100.COMMIT",
                        "1.2.3+20270115080100.COMMIT.dirty",
                        "1.2.3+20270115080000",
                        "1.2.3");
    }

    /** As text, 0.10.0 comes before 0.9.0. */
    @Test
    void packageManagersTakeThisBuildForAnUpdateOfThePreviousRelease() throws IOException, InterruptedException {
        List<String> versions = shell("""
            previous=$(sed -n 's/^commit=.* # //p' "$ROOT/packaging/previous-release")+29990101000000.fffffff
            current=$("$ROOT/packaging/version")
            ! command -v dpkg > /dev/null || dpkg --compare-versions "$previous-1" lt "$current-1"
            printf '%s\\n' "$previous" "$current"
            """).lines().toList();

        assertThat(versions).isSortedAccordingTo(Comparator.comparing(ModuleDescriptor.Version::parse));
    }

    private String shell(String script) throws IOException, InterruptedException {
        Map<String, String> environment = Map.of(
                "ROOT",
                ROOT.toString(),
                "WORK",
                directory.toString(),
                "SOURCE_DATE_EPOCH",
                "",
                "GIT_CONFIG_GLOBAL",
                "/dev/null");
        Launched ran = Launched.run(directory, environment, Path.of("bash"), "-ec", "cd \"$WORK\"\n" + script);
        assertThat(ran.exit()).as(ran.errors()).isZero();
        return ran.output();
    }
}
