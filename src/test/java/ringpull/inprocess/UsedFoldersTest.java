package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.volume.folder.AtomicFolder;
import ringpull.volume.list.Bookkeeping;

/** {@code pull --to} into folders from which programs run, and that other users can see. */
class UsedFoldersTest extends FolderFixture {
    private static final String COMPILED = "pkg/__pycache__/mod.cpython-312.pyc";

    private static List<String> entries(Path folder) throws IOException {
        try (Stream<Path> all = Files.walk(folder)) {
            return all.map(path -> folder.relativize(path).toString())
                    .filter(name -> !name.isEmpty() && !name.startsWith(".ringpull-"))
                    .toList();
        }
    }

    @Test
    void compiledFilesGoWithTheirSourcesAndBlockNoUpdate() throws Exception {
        publish(Map.of(
                "pkg/mod.py", "1", "pkg/same.py", "1", "pkg/old.py", "1", "gone/sub/a.py", "1", "type/a.py", "1"));
        pull(POLICY);
        Map<String, String> kept = Map.of("pkg/__pycache__/same.cpython-312.pyc", "c", "pkg/__pycache__/notes", "mine");
        write(to, kept);
        write(
                to,
                Map.of(
                        COMPILED,
                        "c",
                        "pkg/__pycache__/mod.cpython-313.opt-1.pyc",
                        "c",
                        "pkg/__pycache__/old.cpython-312.pyc",
                        "c",
                        "gone/__pycache__/x.cpython-312.pyc",
                        "c",
                        "gone/sub/__pycache__/a.cpython-312.pyc",
                        "c",
                        "type/__pycache__/a.cpython-312.pyc",
                        "c"));
        Map<String, String> next = Map.of("pkg/mod.py", "2", "pkg/same.py", "1", "type", "file");
        publish(next);

        pull(POLICY);

        assertThat(content(to))
                .containsAllEntriesOf(next)
                .containsAllEntriesOf(kept)
                .hasSize(5);
        assertThat(to.resolve("gone")).doesNotExist();
    }

    @Test
    void aShippedCompiledFileReplacesPythonsOwnUnderAnyName() throws Exception {
        Map<String, String> files = Map.of("pkg/mod.py", "1", COMPILED, "shipped");
        String root = publish(files);
        for (String name : List.of(POLICY, root)) {
            write(to, Map.of(COMPILED, "compiled here"));

            pull(name);

            assertThat(content(to)).isEqualTo(files);
        }
    }

    @Test
    void oldVersionsAreRemovedWithTheirCompiledFiles() throws Exception {
        Path remainder =
                write(to.resolveSibling(".policy.versions/000000001-" + "a".repeat(64)), Map.of(COMPILED, "c"));
        List<Path> versions = new ArrayList<>(List.of(remainder));
        for (int number = 0; number < 3; number++) {
            publish(Map.of("pkg/mod.py", "step " + number));
            pull(POLICY, "--atomic");
            versions.add(write(to, Map.of(COMPILED, "c")).toRealPath());
        }

        assertThat(versions).map(Files::exists).containsExactly(false, false, true, true);
    }

    @Test
    void theRecordOfPrivateFilesIsClosed() throws Exception {
        publish(Map.of("config", "1", "weights", "1"));
        pull(POLICY);
        Files.setAttribute(to.resolve("weights"), "unix:mode", 0600);

        pull(POLICY);

        assertThat((int) Files.getAttribute(to.resolve(Bookkeeping.state(POLICY)), "unix:mode") & 077)
                .isZero();
    }

    @Test
    void theListOfAPrivateVersionIsClosed() throws Exception {
        publish(Map.of("config", "1", "weights", "1"));
        pull(POLICY, "--atomic");
        Files.setAttribute(to.resolve("weights"), "unix:mode", 0600);

        pull(POLICY, "--atomic");

        assertThat((int) Files.getAttribute(Path.of(to.toRealPath() + ".files"), "unix:mode") & 077)
                .isZero();
    }

    @Test
    void aLinkInPlaceOfAVersionIsNotFollowed() throws Exception {
        String digits = publish(Map.of("a", "1")).substring("sha256:".length());
        Path outside = Files.createDirectory(temp.resolve("outside"));
        Path version =
                Files.createDirectories(to.resolveSibling(".policy.versions")).resolve("000000001-" + digits);
        Files.createSymbolicLink(version, outside);
        Files.createFile(Path.of(version + ".files"));
        Files.createSymbolicLink(to, to.resolveSibling("").relativize(version));

        pull(POLICY, "--atomic");

        assertThat(content(to)).containsOnlyKeys("a");
        assertThat(outside).isEmptyDirectory();
    }

    @Test
    void theCompiledFileOfALinkGoesWhenItsTargetChanges() throws Exception {
        Path tree = write(temp.resolve("tree"), Map.of("pkg/impl.py", "1"));
        Files.createSymbolicLink(tree.resolve("pkg/mod.py"), Path.of("impl.py"));
        add(tree, "--name", POLICY);
        pull(POLICY);
        write(to, Map.of(COMPILED, "c"));
        add(write(tree, Map.of("pkg/impl.py", "2")), "--name", POLICY);

        pull(POLICY);

        assertThat(to.resolve(COMPILED)).doesNotExist();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aFileWithAnotherNameGetsItsNewTimeAndThatNameKeepsTheOldOne(boolean isLarge) throws Exception {
        Path tree = write(temp.resolve("tree"), Map.of("a.py", "x".repeat(isLarge ? 300_000 : 1)));
        Path backup = temp.resolve("backup");
        for (int seconds : List.of(1_000, 2_000)) {
            Files.setLastModifiedTime(tree.resolve("a.py"), FileTime.fromMillis(seconds * 1_000L));
            add(tree, "--name", POLICY);
            pull(POLICY);
            if (!Files.exists(backup)) {
                Files.setAttribute(Files.createLink(backup, to.resolve("a.py")), "unix:mode", 0660);
            }
        }

        assertThat(Files.getLastModifiedTime(to.resolve("a.py")).toMillis()).isEqualTo(2_000_000);
        assertThat(Files.getLastModifiedTime(backup).toMillis()).isEqualTo(1_000_000);
        assertThat(to.resolve("a.py")).hasSameBinaryContentAs(backup);
        assertThat(Files.getPosixFilePermissions(to.resolve("a.py"))).isEqualTo(Files.getPosixFilePermissions(backup));
    }

    @ParameterizedTest
    @ValueSource(strings = {"--atomic", "--json"})
    void noVersionWritesOrRemovesThroughALinkOfAnEarlierOne(String option) throws Exception {
        Map<String, String> theirs = Map.of(
                "mod.py", "theirs", "mod.cpython-312.pyc", "theirs", "__pycache__/mod.cpython-312.pyc", "theirs");
        Path outside = write(temp.resolve("outside"), theirs);
        Path linked = write(temp.resolve("linked"), Map.of("mod.py", "1"));
        for (String name : List.of("pkg", "__pycache__")) {
            Files.createSymbolicLink(linked.resolve(name), outside);
        }
        Files.createSymbolicLink(linked.resolve("file"), outside.resolve("mod.py"));
        Files.createSymbolicLink(linked.resolve("dangling"), outside.resolve("new"));
        Map<String, String> plain =
                Map.of("mod.py", "2", "pkg/mod.py", "theirs", COMPILED, "2", "file", "2", "dangling", "2");

        for (int round = 0; round < 2; round++) {
            add(linked, "--name", POLICY, "--links=keep");
            pull(POLICY, option);
            assertThat(Files.readSymbolicLink(to.resolve("pkg"))).isEqualTo(outside);
            publish(plain);
            pull(POLICY, option);
            assertThat(content(to)).isEqualTo(plain);
            assertThat(Files.isSameFile(to.resolve("pkg/mod.py"), outside.resolve("mod.py")))
                    .isFalse();
        }

        assertThat(content(outside)).isEqualTo(theirs);
        assertThat(entries(outside)).hasSize(4);
    }

    @Test
    void aNewLinkShowsNoWholeDigestAndOneOfRelease090StillWorks() throws Exception {
        String first = publish(Map.of("a", "1")).substring("sha256:".length());
        Path old = write(to.resolveSibling(".policy.versions/000000001-" + first), Map.of("a", "1"));
        Files.writeString(Path.of(old + ".files"), "- \n1 a\n");
        Files.createSymbolicLink(to, to.resolveSibling("").relativize(old));
        pull(POLICY, "--atomic");
        assertThat(to.toRealPath()).isEqualTo(old.toRealPath());

        for (String step : List.of("2", "3")) {
            String root = publish(Map.of("a", step));
            pull(POLICY, "--atomic", "--wait");
            assertThat(Files.readSymbolicLink(to).toString()).endsWith(step + "-" + root.substring(7, 19));
            assertThat(AtomicFolder.version(to)).contains(root);
        }

        assertThat(entries(to.resolveSibling("")))
                .noneMatch(Pattern.compile("[0-9a-f]{64}").asPredicate());
    }
}
