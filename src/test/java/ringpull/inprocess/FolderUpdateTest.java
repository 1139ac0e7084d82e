package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.transport.Await;

/** {@code pull --to} into a folder that has another version, files of the user, or other writers. */
class FolderUpdateTest extends FolderFixture {
    private static long written(List<Ran> ranks) {
        return ranks.stream()
                .flatMap(ran -> ran.json().at("/to/files").valueStream())
                .filter(file -> !file.path("state").asText().equals("same"))
                .count();
    }

    @Test
    void allRanksSucceedAndEachFileIsWrittenOnce() throws Exception {
        for (Map<String, String> files : List.of(Map.of("a", "1", "old/b", "1"), Map.of("a", "2", "new/b", "2"))) {
            publish(files);
            assertThat(written(pullAsRanks(POLICY, "--json"))).isEqualTo(2);
            assertThat(content(to)).isEqualTo(files);
        }

        to = temp.resolve("model");
        assertThat(written(pullAsRanks(NAME, "--json"))).isEqualTo(2);
        assertThat(to.toFile().list((_, name) -> !name.endsWith(".state")))
                .containsExactlyInAnyOrder("weights", "config.json");
    }

    @Test
    void aRankThatWaitedDoesNotGoBackToAnOlderVersion() throws Exception {
        publish(Map.of("a", "1"));
        pull(POLICY);
        String state = stateOf(to).getFileName().toString();
        Path lock = Files.createDirectories(to.resolve(state.replace(".state", ".lock/0123456789abcdef-1-1-1")));
        publish(Map.of("a", "2"));
        StringWriter err = new StringWriter();
        Path shared = to;
        Future<Ran> slow = ring.inBackground(() -> Ran.against(node.socket(), err, "pull", POLICY, "--to=" + shared));
        Await.until("the wait", () -> err.toString().contains("waiting for another pull"));

        // The result of the other node's pull is prepared elsewhere, and moved in.
        String third = publish(Map.of("a", "3"));
        to = temp.resolve("elsewhere");
        pull(POLICY);
        Files.move(shared.resolve(state), temp.resolve("replaced"));
        Files.move(to.resolve(state), shared.resolve(state));
        Files.writeString(shared.resolve("a"), "3");
        Files.setAttribute(shared, "user:" + POLICY, third.getBytes(UTF_8));
        Files.delete(lock);

        assertThat(LocalRing.outcomeOf(slow).exitCode()).isZero();
        assertThat(content(shared)).isEqualTo(Map.of("a", "3"));
    }

    private static Path stateOf(Path folder) throws IOException {
        try (Stream<Path> all = Files.list(folder)) {
            return all.filter(path -> path.toString().endsWith(".state"))
                    .findAny()
                    .orElseThrow();
        }
    }

    @Test
    void filesThatWereWrittenOnlyToAnotherFolderAreTheUsers() throws Exception {
        Map<String, String> first = Map.of("a", "1", "b", "1");
        publish(first);
        pull(POLICY);
        to = write(temp.resolve("copy"), first);
        publish(Map.of("a", "2"));

        assertThat(tryPull(POLICY).exitCode()).isOne();
        assertThat(content(to)).isEqualTo(first);

        Files.delete(to.resolve("a"));
        pull(POLICY);
        assertThat(content(to)).isEqualTo(Map.of("a", "2", "b", "1"));
    }

    @Test
    void aFileThatWasThereBeforeIsNotRemovedWithItsVersion() throws Exception {
        write(to, Map.of("LICENSE", "text"));
        publish(Map.of("LICENSE", "text", "a", "1"));
        pull(POLICY);
        publish(Map.of("b", "2"));

        pull(POLICY);

        assertThat(content(to)).isEqualTo(Map.of("LICENSE", "text", "b", "2"));
    }

    @Test
    void anUpdateNeedsNothingOfTheOldVersionAndGivesTheSameDigest() throws Exception {
        String deep = "long-name/".repeat(40) + "file";
        List<Map<String, String>> versions = List.of(
                Map.of("x", "file", "y/", "", "z/", "", deep, "1", deep + "2", "1"),
                Map.of("x/", "", "y", "file", deep, "2"),
                Map.of("x/a", "file", "y/", ""),
                Map.of("x", ""));
        for (Map<String, String> files : versions) {
            String root = publish(files);
            pull(POLICY);
            node.ringpull("rm", POLICY);
            assertThat(add(to)).isEqualTo(root);
            node.ringpull("rm", to.toString());
        }
    }

    @Test
    void aVersionMakesAnUnchangedFileExecutableAndNoneUndoesThat() throws Exception {
        Path step = write(temp.resolve("step"), Map.of("run", "1"));
        for (int mode : new int[] {0644, 0755}) {
            Files.setAttribute(step.resolve("run"), "unix:mode", mode);
            add(step, "--name", POLICY);
            pull(POLICY);
            assertThat(Files.isExecutable(to.resolve("run"))).isEqualTo(mode == 0755);
        }
        publish(Map.of("run", "1", "other", "2"));
        pull(POLICY);
        assertThat(to.resolve("run")).isExecutable();
    }

    @Test
    void everyUserWhoMayWriteTheFolderMayChangeItsRecord() throws Exception {
        Files.setAttribute(Files.createDirectories(to), "unix:mode", 0777);
        publish(Map.of("a", "1"));

        pull(POLICY);

        assertThat(Files.getAttribute(stateOf(to), "unix:mode")).isEqualTo(Files.getAttribute(to, "unix:mode"));
    }

    @Test
    void anInterruptedUpdateIsCompletedByTheNextVersion() throws Exception {
        publish(Map.of("a", "1", "b", "1"));
        pull(POLICY);
        publish(Map.of("a", "2", "aa", "2", "b", "lost"));
        Files.delete(node.storedFile(Digest.of("lost".getBytes(UTF_8))));
        assertThat(tryPull(POLICY).exitCode()).isOne();
        assertThat(content(to)).isEqualTo(Map.of("a", "2", "aa", "2", "b", "1"));
        publish(Map.of("a", "3"));

        pull(POLICY, "--wait");

        assertThat(content(to)).isEqualTo(Map.of("a", "3"));
    }

    @Test
    void aFolderOfRelease020IsUpdatedAlsoAfterARollback() throws Exception {
        for (String step : List.of("1", "2")) {
            Map<String, String> files = Map.of("a", step, "only" + step, step);
            String root = publish(files);
            // That release writes the files, and marks the folder with an extended attribute.
            Files.setAttribute(write(to, files), "user:" + POLICY, root.getBytes(UTF_8));
            publish(Map.of("a", "after " + step));

            pull(POLICY, "--wait");

            assertThat(content(to)).isEqualTo(Map.of("a", "after " + step));
            assertThat(Files.readAttributes(to, "user:*")).isEmpty();
        }
    }
}
