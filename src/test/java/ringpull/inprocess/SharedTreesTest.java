package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.NamesTest.assertEnds;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.BesideOthers;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.e2e.NeedsPrograms;
import ringpull.origin.share.ShareFolder;

/** A tree from a share equals the copy of {@code cp -a}, with and without the daemon. */
@NeedsPrograms("realpath")
@BesideOthers
class SharedTreesTest extends LocalRingFixture {
    @TempDir(factory = ShareFolder.class)
    private Path share;

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    private LocalNode start() throws IOException, InterruptedException {
        return ring.grow(1, config -> config.more("[[share]]\npath = '" + share + "'\n"))
                .getFirst();
    }

    private void shell(String script) throws IOException, InterruptedException {
        assertThat(new ProcessBuilder("sh", "-ec", script, "sh", temp.toString())
                        .directory(share.toFile())
                        .start()
                        .waitFor())
                .isZero();
    }

    /** Everything that a copy keeps. */
    private static List<String> describe(Path folder) throws IOException {
        Path top = folder.toRealPath();
        List<String> lines = new ArrayList<>();
        Map<Object, Path> firstNames = new HashMap<>();
        try (Stream<Path> all = Files.walk(top)) {
            for (Path path : all.sorted().toList()) {
                Path name = top.relativize(path);
                if (Files.isSymbolicLink(path)) {
                    lines.add(name + " -> " + Files.readSymbolicLink(path));
                } else if (Files.isDirectory(path)) {
                    lines.add(name + "/");
                } else {
                    lines.add(name + " "
                            + List.of(
                                    Digest.of(Files.readAllBytes(path)),
                                    Files.getLastModifiedTime(path),
                                    Files.isExecutable(path),
                                    firstNames.computeIfAbsent(Files.getAttribute(path, "unix:ino"), _ -> name)));
                }
            }
        }
        return lines;
    }

    private static void fill(Path top, Random random) throws IOException {
        List<Path> folders = new ArrayList<>(List.of(Files.createDirectory(top)));
        List<Path> files = new ArrayList<>(List.of(Files.createFile(top.resolve("empty"))));
        List<Path> all = new ArrayList<>(folders);
        for (int i = 0; i < 40; i++) {
            Path folder = pick(folders, random);
            Path path = folder.resolve(pick(List.of("a", ".hidden", "with space", "100%", "-x"), random) + i);
            Path target = Path.of(".").resolve(folder.relativize(pick(all, random)));
            switch (random.nextInt(10)) {
                case 0, 1, 2 -> folders.add(Files.createDirectory(path));
                case 3, 4 -> Files.createSymbolicLink(path, target);
                case 5 ->
                    Files.createSymbolicLink(
                            path,
                            pick(
                                    List.of(
                                            target.resolve("missing"),
                                            Path.of("/missing"),
                                            Path.of("../".repeat(9) + "missing"),
                                            path.getFileName()),
                                    random));
                case 6 -> Files.createLink(path, pick(files, random));
                default -> {
                    files.add(Files.write(
                            path,
                            KnownBlob.random(random.nextInt(), 1 << random.nextInt(22))
                                    .bytes()));
                    Files.setAttribute(path, "unix:mode", random.nextBoolean() ? 0644 : 0755);
                    Files.setLastModifiedTime(
                            path,
                            FileTime.from(Instant.ofEpochSecond(
                                    random.nextInt(Integer.MAX_VALUE), random.nextInt(1_000_000_000))));
                }
            }
            all.add(path);
        }
    }

    private static <T> T pick(List<T> items, Random random) {
        return items.get(random.nextInt(items.size()));
    }

    private List<String> pull(Path socket, String option, String tree, String copy) throws IOException {
        Ran ran = Ran.against(socket, "pull", option, "--to=" + temp.resolve(copy), "file://" + share.resolve(tree));
        assertThat(ran.exitCode()).as(ran.err()).isZero();
        return describe(temp.resolve(copy));
    }

    @Test
    void randomTreesEqualTheCopiesOfCp() throws Exception {
        int seeds = 8;
        for (int seed = 0; seed < seeds; seed++) {
            fill(share.resolve("tree" + seed), new Random(seed));
        }
        shell("cp -a . $1/cp");
        LocalNode node = start();
        for (int seed = 0; seed < seeds; seed++) {
            String tree = "tree" + seed;
            String option = seed % 2 == 0 ? "--atomic" : "--json";
            List<String> expected = describe(temp.resolve("cp").resolve(tree));

            assertThat(pull(node.socket(), option, tree, tree)).as(tree).isEqualTo(expected);
            assertThat(pull(temp.resolve("no.sock"), option, tree, tree + "-direct"))
                    .as(tree)
                    .isEqualTo(expected);
            assertThat(pull(node.socket(), option, tree, tree + "-direct"))
                    .as(tree)
                    .isEqualTo(expected);
        }
    }

    @Test
    void linksOutOfTheTreeDoNotDependOnTheDaemon(@TempDir(factory = ShareFolder.class) Path beside) throws Exception {
        shell("mkdir tree; echo w > blob; cd tree; ln -s ../blob weights; ln -s /bin/sh python; ln -s python python3");
        LocalNode node = start();
        assertThat(pull(node.socket(), "--json", "tree", "with"))
                .contains("python -> /bin/sh", "python3 -> python")
                .anyMatch(line -> line.startsWith("weights ["))
                .isEqualTo(pull(temp.resolve("no.sock"), "--json", "tree", "never"));

        Path outside = Files.createFile(beside.resolve("file"));
        Files.createSymbolicLink(share.resolve("tree/near"), outside);
        List<String> with = pull(node.socket(), "--json", "tree", "with");
        node.stop();
        assertThat(pull(node.socket(), "--json", "tree", "stopped"))
                .contains("near -> " + outside)
                .isEqualTo(with);

        shell("cd " + beside + "; mkdir snapshot; ln -s ../file snapshot");
        assertThat(pull(node.socket(), "--json", beside + "/snapshot", "unshared"))
                .anyMatch(line -> line.startsWith("file ["));
    }

    @Test
    void theFollowedLinksOfRelease050AreAcceptedAndCompared() throws Exception {
        shell("""
            mkdir -p tree/lib $1/old; cd tree; echo a > lib/a; touch -d @1000 lib/a; ln -s lib lib64; ln -s lib/a a; cp -rL . $1/old
            mkdir out; ln -s /bin/sh python; ln -s python python3; cp python $1/old; ln -s $(realpath python) $1/old/python3
            """);
        LocalNode node = start();

        assertThat(pull(node.socket(), "--json", "tree", "old")).contains("lib64/", "out/");
        assertThat(Files.getLastModifiedTime(temp.resolve("old/lib64/a")).toMillis())
                .isEqualTo(1_000_000);
        shell("echo b > $1/old/lib64/a");
        assertEnds(
                node.run("pull", "--to=" + temp.resolve("old"), "file://" + share.resolve("tree")),
                1,
                "lib64/a exists with different");
    }

    @Test
    void nothingIsWrittenThroughALink() throws Exception {
        shell("mkdir -p tree/sub/empty $1/to $1/victim; touch tree/a tree/sub/b; ln -s b tree/sub/link; ln -s"
                + " ../victim $1/to/sub");

        assertEnds(
                start().run("pull", "--to=" + temp.resolve("to"), "file://" + share.resolve("tree")),
                1,
                "is a file or a link");
        assertThat(temp.resolve("victim")).isEmptyDirectory();
    }

    @Test
    void aPartOfACopyIsComparedThroughItsLink() throws Exception {
        shell("mkdir -p tree/step; echo w > tree/step/w; ln -s step tree/latest");
        Path socket = start().socket();
        List<String> whole = pull(socket, "--json", "tree", "to");

        assertThat(pull(socket, "--include=latest/*", "tree", "to")).isEqualTo(whole);
    }

    @Test
    void aNewTimeMakesANewVersionThatSharesTheOtherFiles() throws Exception {
        shell("mkdir tree; echo a > tree/a.py; echo b > tree/b.py");
        Path socket = temp.resolve("no.sock");
        List<String> before = pull(socket, "--atomic", "tree", "to");
        Path first = temp.resolve("to").toRealPath();
        shell("touch -d @1000 tree/a.py");

        assertThat(pull(socket, "--atomic", "tree", "to")).isEqualTo(describe(share.resolve("tree")));
        assertThat(describe(first)).isEqualTo(before);
        assertThat(Files.isSameFile(first.resolve("b.py"), temp.resolve("to/b.py")))
                .isTrue();
    }
}
