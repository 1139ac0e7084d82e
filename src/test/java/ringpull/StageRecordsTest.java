package ringpull;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.demo.Programs;
import ringpull.e2e.NeedsPrograms;

/** The records of {@code .ci/runner.sh}, with a script of two stages. The second fails while a file outside the clone exists. */
@NeedsPrograms("git")
class StageRecordsTest {
    private static final Path ROOT = Path.of(System.getProperty("ringpull.root", "."));

    @TempDir
    private Path directory;

    @BeforeEach
    void commitTheScript() throws IOException, InterruptedException {
        Path clone = Files.createDirectory(directory.resolve("clone"));
        Files.copy(ROOT.resolve(".ci/runner.sh"), clone.resolve("runner.sh"));
        Files.writeString(clone.resolve("check"), """
            set -uo pipefail
            . ./runner.sh
            stages() {
              stage first true
              stage second test ! -e ../broken
            }
            main "$@"
            """);
        assertThat(shell("git init -q && git add . && git commit -qm old").exit())
                .isZero();
    }

    @Test
    void aResumedRunRepeatsOnlyWhatHasNotPassed() throws IOException, InterruptedException {
        assertThat(shell("touch ../broken && bash check").exit()).isEqualTo(1);

        Programs.Outcome resumed = shell("rm ../broken && bash check --resume");

        assertThat(resumed.exit()).as(resumed.output()).isZero();
        assertThat(resumed.output()).contains("=== second").doesNotContain("=== first");
        assertThat(shell("bash check --resume").output()).startsWith("every stage has passed");
        assertThat(shell("bash check").output()).contains("=== first", "=== second");
    }

    @Test
    void aLaterFailureWithdrawsTheRecord() throws IOException, InterruptedException {
        shell("bash check; touch ../broken; bash check");

        assertThat(shell("bash check --resume").exit()).isEqualTo(1);
    }

    @Test
    void aRecordCountsOnlyForItsOwnCommit() throws IOException, InterruptedException {
        shell("bash check; git commit -qm new --allow-empty; bash check second");

        assertThat(shell("bash check --passed").output()).matches("first +\\w+ old\nsecond +\\w+ new\n?");
        assertThat(shell("bash check --resume").output()).contains("=== first").doesNotContain("=== second");
    }

    @Test
    void aRunWithUncommittedChangesIsNotRecorded() throws IOException, InterruptedException {
        assertThat(shell("touch edit && bash check").exit()).isZero();

        assertThat(shell("bash check --resume").exit()).isEqualTo(2);
        assertThat(shell("rm edit && bash check --passed").output()).matches("first +never\nsecond +never\n?");
    }

    private Programs.Outcome shell(String commands) throws IOException, InterruptedException {
        String script = """
            export HOME=$1 RINGPULL_TEST_CACHE=$1/cache RINGPULL_TEST_SCALE=1
            export GIT_{AUTHOR,COMMITTER}_NAME=test GIT_{AUTHOR,COMMITTER}_EMAIL=test@example.com
            cd "$1/clone" || exit
            """ + commands;
        return Programs.run(
                directory.resolve("output"),
                Duration.ofMinutes(2),
                List.of("bash", "-c", script, "-", directory.toString()));
    }
}
