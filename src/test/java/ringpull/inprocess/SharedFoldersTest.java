package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static ringpull.inprocess.LocalRing.MIB;

import java.io.EOFException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.BesideOthers;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.api.client.PullStream;
import ringpull.cli.Ran;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.core.config.Config;
import ringpull.core.files.PathFilter;
import ringpull.e2e.NeedsRoot;
import ringpull.host.os.FileReads;
import ringpull.host.os.UnixSocket;
import ringpull.origin.share.ShareFolder;
import ringpull.transport.Await;
import ringpull.v1.Contents;
import ringpull.v1.LendReply;
import ringpull.v1.ResolveRequest;
import ringpull.volume.folder.AtomicFolder;
import ringpull.volume.pull.PullTarget;
import ringpull.volume.pull.ShareLister;

/** {@code ringpull pull file:///PATH}. */
@BesideOthers
class SharedFoldersTest {
    private static final KnownBlob WEIGHTS = KnownBlob.random(1, 10 * MIB + 3);

    @TempDir
    private Path temp;

    @TempDir(factory = ShareFolder.class)
    private Path share;

    private LocalRing ring;
    private Path weights;

    @BeforeEach
    void writeModel() throws IOException {
        ring = LocalRing.withSecret(temp);
        weights = Files.write(share.resolve("weights.safetensors"), WEIGHTS.bytes());
    }

    @AfterEach
    void close() {
        ring.close();
    }

    private List<LocalNode> grow(int count, String users) throws IOException, InterruptedException {
        return ring.grow(
                count,
                config -> config.more("[users]\ngroups = ['*']\n" + users + "\n[[share]]\npath = '" + share + "'\n"));
    }

    private static Ran asUser(LocalNode node, String... arguments) {
        return Ran.against(Config.Users.socket(node.socket()), arguments);
    }

    private static Ran succeeded(Ran ran) {
        assertThat(ran.exitCode()).as(ran.toString()).isZero();
        return ran;
    }

    private long readFromShare() throws IOException, InterruptedException {
        ring.awaitIdle();
        long bytes = 0;
        for (LocalNode node : ring.nodes()) {
            bytes += node.fromOrigin();
        }
        return bytes;
    }

    private String to(String folder) {
        return temp.resolve(folder).toString();
    }

    @Test
    void anEmptyFileWaitsForNoOtherNode() throws IOException, InterruptedException {
        Files.delete(weights);
        for (int i = 0; i < 12; i++) { // so that the remaining node is the home of some
            Files.createFile(share.resolve("empty" + i));
        }
        List<LocalNode> nodes = grow(2, "");
        nodes.getFirst().ringpull("pull", "file://" + share);
        nodes.getFirst().stop();

        assertThat(nodes.getLast().ringpull("pull", "file://" + share).err()).doesNotContain("waits until");
    }

    @Test
    void nodesReadAFolderOnceAndItsFilesStayPrivate() throws IOException, InterruptedException {
        Files.createDirectory(share.resolve("sub"));
        Files.writeString(share.resolve("sub/run 100%.sh"), "true").toFile().setExecutable(true);
        Files.createSymbolicLink(share.resolve("sub/link"), Path.of("run 100%.sh"));
        Files.createFile(share.resolve("empty"));
        Files.createSymbolicLink(share.resolve("broken.bin"), Path.of("missing"));
        List<LocalNode> nodes = grow(3, "");
        String name = "file://" + share;

        ring.atOnce(
                nodes, node -> succeeded(asUser(node, "pull", "--to", to("a-" + node), "--exclude", "*.bin", name)));

        long readBytes = readFromShare();
        assertThat(readBytes).isBetween((long) WEIGHTS.sizeBytes(), 2L * WEIGHTS.sizeBytes() - 1);
        for (LocalNode node : nodes) {
            Path copy = Path.of(to("a-" + node));
            assertThat(copy.resolve("weights.safetensors")).hasBinaryContent(WEIGHTS.bytes());
            assertThat(copy.resolve("sub/link")).hasContent("true").isExecutable();
            assertThat(copy.resolve("empty")).isEmptyFile();
            assertThat(PosixFilePermissions.toString(
                            Files.getPosixFilePermissions(copy.resolve("weights.safetensors"))))
                    .isEqualTo("rw-------");
            assertThat(node.get(WEIGHTS).statusCode()).isEqualTo(404);
            assertThat(asUser(node, "pull", WEIGHTS.digest().toString()).exitCode())
                    .isNotZero();
        }

        LocalNode late = grow(1, "").getFirst();
        ring.atOnce(nodes, node -> node.ringpull("pull", "--to", to("b-" + node), "--include", "*.safetensors", name));
        succeeded(asUser(late, "pull", "--to", to("late"), "file://" + weights));

        assertThat(readFromShare()).isEqualTo(readBytes);
        assertThat(temp.resolve("late/weights.safetensors")).hasBinaryContent(WEIGHTS.bytes());
        assertThat(temp.resolve("b-n1/empty")).doesNotExist();
        assertThat(late.ringpull("pull", name).err()).contains("broken.bin stays a link to missing");
    }

    @Test
    void aCheckpointWithTheSameSizeAndTimeIsANewVersion() throws IOException, InterruptedException {
        Files.writeString(share.resolve("config.json"), "{}");
        LocalNode node = grow(1, "").getFirst();
        node.ringpull("pull", "--atomic", "--to", to("model"), "file://" + share);
        byte[] next = KnownBlob.random(2, WEIGHTS.sizeBytes()).bytes();
        FileTime modified = Files.getLastModifiedTime(weights);
        Files.setLastModifiedTime(Files.write(weights, next), modified);

        node.ringpull("pull", "--atomic", "--to", to("model"), "file://" + share);

        assertThat(temp.resolve("model/weights.safetensors")).hasBinaryContent(next);
        assertThat(temp.resolve("model/config.json")).hasContent("{}");
    }

    @Test
    void aFileThatChangesDuringThePullFailsByName() throws IOException, InterruptedException {
        LocalNode node = grow(1, "").getFirst();
        PullTarget listed = new ShareLister(node.socket(), Optional.empty(), _ -> {})
                .list(Reference.Shared.of(share), PathFilter.ALL)
                .targets()
                .getFirst();
        ResolveRequest options = ResolveRequest.getDefaultInstance();
        try (ControlClient daemon = ControlClient.open(node.socket())) {
            Contents contents = listed.resolve(daemon, options, _ -> {});
            Files.write(weights, new byte[MIB]);

            try (PullStream call = listed.fetch(daemon, contents, true, _ -> {})) {
                assertThatThrownBy(call::checkArrived).hasMessageContaining(weights + " changed");
            }
            assertThatThrownBy(() -> listed.resolve(daemon, options, _ -> {}))
                    .hasMessageContaining(weights + " changed");
        }
    }

    @Test
    void aFolderThatGainsAFileDuringThePullIsNotCommitted() throws IOException, InterruptedException {
        LocalNode node = grow(1, "").getFirst();
        Path to = Path.of(to("atomic"));
        Files.writeString(share.resolve("config"), "first");
        Future<Ran> pull;
        try (AtomicFolder other = new AtomicFolder(to)) {
            other.lock(() -> {});
            pull = ring.inBackground(() -> node.run("pull", "--atomic", "--to", to.toString(), "file://" + share));
            Await.until("the folder is listed", () -> timesOpen(temp.resolve(".atomic.versions")) > 1);
            Files.writeString(share.resolve("late"), "late");
        }

        assertThat(LocalRing.outcomeOf(pull).err()).contains(share + " changed during the pull");
        assertThat(to).doesNotExist();
    }

    private static long timesOpen(Path folder) throws IOException {
        try (Stream<Path> open = Files.list(Path.of("/proc/self/fd"))) {
            return open.filter(link -> {
                        try {
                            return Files.readSymbolicLink(link).equals(folder.toRealPath());
                        } catch (IOException e) {
                            return false; // it has been closed
                        }
                    })
                    .count();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"--atomic", "--json"})
    void ranksAndLaterJobsShareOneReadAboveTheUsersShare(String option) throws IOException, InterruptedException {
        Files.createSymbolicLink(share.resolve("soft"), weights);
        Files.createLink(share.resolve("hard"), weights);
        Files.writeString(share.resolve("config.json"), "{}");
        Path outside = Files.writeString(temp.resolve("python"), "outside");
        Files.createSymbolicLink(share.resolve("python"), outside);
        LocalNode node = grow(1, "share = '100 KiB'").getFirst();
        Callable<Ran> pull = () -> succeeded(asUser(node, "pull", option, "--to", to("model"), "file://" + share));

        LocalRing.outcomesOf(List.of(ring.inBackground(pull), ring.inBackground(pull), ring.inBackground(pull)));

        Path copy = temp.resolve("model/weights.safetensors").toRealPath();
        assertThat(copy).hasBinaryContent(WEIGHTS.bytes());
        assertThat(Files.getAttribute(copy, "unix:nlink")).isEqualTo(3);
        assertThat(Files.readSymbolicLink(temp.resolve("model/python"))).isEqualTo(outside);
        assertThat(readFromShare()).isBetween((long) WEIGHTS.sizeBytes(), 2L * WEIGHTS.sizeBytes() - 1);
        try (FileReads reads = new FileReads(List.of(weights, copy))) {
            LocalRing.outcomeOf(ring.inBackground(pull));
            assertThat(reads.files()).isEmpty();
        }
        assertThat(temp.resolve("model/weights.safetensors").toRealPath()).isEqualTo(copy);
    }

    @Test
    void aDamagedFileOfTheStoreIsNamedAndReadAgainByTheNextPull() throws IOException, InterruptedException {
        LocalNode node = grow(1, "").getFirst();
        node.ringpull("pull", "file://" + weights);
        try (Stream<Path> blobs = Files.list(MountFixture.state(node).resolve("private/blobs"))) {
            Files.writeString(blobs.findAny().orElseThrow(), "damage", StandardOpenOption.WRITE);
        }

        assertThat(node.run("pull", "--to", to("model"), "file://" + weights).err())
                .contains("in the store was damaged");
        assertThat(temp.resolve("model")).isEmptyDirectory();
        node.awaitIdle();
        node.ringpull("pull", "--to", to("model"), "file://" + weights);
        assertThat(temp.resolve("model/weights.safetensors")).hasBinaryContent(WEIGHTS.bytes());
    }

    @Test
    void oldWeightsThatWouldHideTheShardsStopThePull() throws IOException, InterruptedException {
        Files.writeString(share.resolve("model.safetensors.index.json"), "{}");
        Path model = Files.createDirectory(temp.resolve("model"));
        Files.writeString(model.resolve("model.safetensors"), "old");

        Ran ran = grow(1, "").getFirst().run("pull", "--to", to("model"), "file://" + share);

        assertThat(ran.exitCode()).isEqualTo(ExitCode.FAILED);
        assertThat(ran.err()).contains("model.safetensors instead of the shards");
        assertThat(model.toFile().list()).containsExactly("model.safetensors");
    }

    @Test
    void aLinkOfAnotherVersionStopsThePullBeforeItAddsFiles() throws IOException, InterruptedException {
        Files.createSymbolicLink(share.resolve("python"), Files.createFile(temp.resolve("python3.13")));
        Path to = Files.createDirectory(temp.resolve("venv"));
        Files.createSymbolicLink(to.resolve("python"), temp.resolve("python3.12"));

        Ran ran = grow(1, "").getFirst().run("pull", "--to", to.toString(), "file://" + share);

        assertThat(ran.exitCode()).isEqualTo(ExitCode.FAILED);
        assertThat(ran.err()).contains("python exists with different content");
        assertThat(to.toFile().list()).containsExactly("python");
    }

    @Test
    @NeedsRoot
    void aTeammateLearnsWhoseCopyIsPrivate() throws IOException, InterruptedException {
        Path team = Files.setAttribute(Files.createDirectory(temp.resolve("team")), "unix:mode", 0777);
        Files.setAttribute(Files.copy(weights, team.resolve("weights.safetensors")), "unix:mode", 0600);
        Files.setAttribute(temp, "unix:mode", 0755);

        // access(2) ignores the capability, which lets the child read its class path and the share.
        Process child = new ProcessBuilder(
                        "setpriv",
                        "--reuid=60002",
                        "--inh-caps=+dac_read_search",
                        "--ambient-caps=+dac_read_search",
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-XX:TieredStopAtLevel=1",
                        "-cp",
                        System.getProperty("java.class.path"),
                        "ringpull.cli.CommandLineAppTest$Child",
                        "pull",
                        "--socket=" + to("no.sock"),
                        "--to=" + team,
                        "file://" + share)
                .redirectErrorStream(true)
                .start();

        assertThat(child.getInputStream())
                .asString(StandardCharsets.UTF_8)
                .contains("you may not read it: ask its owner, root");
        assertThat(child.waitFor()).isEqualTo(ExitCode.FAILED);
    }

    @Test
    void theDaemonLendsOnlyIntactFilesThatTheCallerMayRead() throws IOException, InterruptedException {
        LocalNode node = grow(1, "").getFirst();
        PullTarget listed = new ShareLister(node.socket(), Optional.empty(), _ -> {})
                .list(Reference.Shared.of(share), PathFilter.ALL)
                .targets()
                .getFirst();
        try (ControlClient daemon = ControlClient.open(Config.Users.socket(node.socket()));
                ControlClient other = ControlClient.open(Config.Users.socket(node.socket()));
                PullStream call = listed.fetch(
                        daemon, listed.resolve(daemon, ResolveRequest.getDefaultInstance(), _ -> {}), false, _ -> {})) {
            call.checkArrived();
            LendReply loan = daemon.lend(WEIGHTS.digest(), false).orElseThrow();
            assertThat(other.lend(WEIGHTS.digest(), false)).isEmpty();
            try (PullStream read = daemon.read(WEIGHTS.digest())) {
                assertThat(read.data().read(new byte[MIB]))
                        .as("one reply without a loan, of which a command has eight unread")
                        .isBetween(1, MIB / 8);
            }
            for (String ticket :
                    List.of("unknown", loan.getTicket())) { // this process owns the file, so it could write to it
                try (UnixSocket socket = UnixSocket.connect(Config.Users.filesSocket(node.socket()), Duration.ZERO)) {
                    socket.send(ticket, Optional.empty());
                    assertThatThrownBy(socket::receive).isInstanceOf(EOFException.class);
                }
            }

            Files.writeString(Path.of(loan.getFile()), "damage", StandardOpenOption.WRITE);

            assertThat(daemon.lend(WEIGHTS.digest(), false)).isEmpty();
        }
    }

    /** The command copies more than 1,000 small files itself, and the conflict may be on either side. */
    @ParameterizedTest
    @CsvSource({"2, weights.safetensors", "1001, weights.safetensors", "1001, sample-999"})
    void nothingIsAddedToAFileOfAnotherVersion(int samples, String old) throws IOException, InterruptedException {
        for (int i = 0; i < samples; i++) {
            Files.writeString(share.resolve("sample-" + i), "new");
        }
        Path model = Files.createDirectory(temp.resolve("model"));
        Files.writeString(model.resolve(old), "old");
        LocalNode node = grow(1, "").getFirst();

        Ran withDaemon = node.run("pull", "--to", to("model"), "file://" + share);
        node.kill();
        Ran without = node.run("pull", "--to", to("model"), "file://" + share);

        for (Ran ran : List.of(withDaemon, without)) {
            assertThat(ran.exitCode()).isEqualTo(ExitCode.FAILED);
            assertThat(ran.err()).contains(old + " exists");
        }
        assertThat(model.toFile().list()).containsExactly(old);
    }

    @Test
    void aFileLargerThanTheUsersShareIsSharedInParts() throws IOException, InterruptedException {
        List<LocalNode> nodes = grow(2, "share = '10 MiB'");

        ring.atOnce(
                nodes,
                node -> succeeded(asUser(node, "pull", "--atomic", "--to", to("to-" + node), "file://" + share)));

        for (LocalNode node : nodes) {
            assertThat(Path.of(to("to-" + node), "weights.safetensors")).hasBinaryContent(WEIGHTS.bytes());
        }
        assertThat(readFromShare()).isLessThan(2L * WEIGHTS.sizeBytes());
    }

    @Test
    void aUserWithoutSpaceForOnePartStillGetsTheFile() throws IOException, InterruptedException {
        LocalNode node = grow(1, "share = '100 KiB'").getFirst();

        succeeded(asUser(node, "pull", "--to", to("model"), "file://" + share));

        assertThat(temp.resolve("model/weights.safetensors")).hasBinaryContent(WEIGHTS.bytes());
    }

    @Test
    void theCommandCopiesTheSmallFilesOfADataSetItself() throws IOException, InterruptedException {
        for (int i = 0; i <= 1000; i++) {
            Files.writeString(share.resolve("sample-" + i), "sample " + i);
        }
        LocalNode node = grow(1, "").getFirst();

        Ran ran = succeeded(asUser(node, "pull", "--atomic", "--to", to("data"), "file://" + share));

        assertThat(ran.err()).contains("copies 1001 small files itself");
        assertThat(ran.out()).contains("has 1002 of 1002 files").doesNotContain("sample-", "has 1001 of");
        assertThat(readFromShare()).isEqualTo(WEIGHTS.sizeBytes());
        assertThat(temp.resolve("data/weights.safetensors")).hasBinaryContent(WEIGHTS.bytes());
        for (int i = 0; i <= 1000; i++) {
            assertThat(temp.resolve("data/sample-" + i)).hasContent("sample " + i);
        }
    }

    @Test
    void aDataSetIsRefusedIfOneOfItsFoldersIsInNoShare() throws IOException, InterruptedException {
        Path top = Files.createDirectory(temp.resolve("top"));
        share = Files.createDirectory(top.resolve("inside"));
        for (int i = 0; i <= 1000; i++) {
            Files.writeString(share.resolve("sample-" + i), "sample " + i);
        }
        Files.writeString(Files.createDirectory(top.resolve("outside")).resolve("sample"), "local");

        Ran ran = grow(1, "").getFirst().run("pull", "--to", to("data"), "file://" + top);

        assertThat(ran.exitCode()).isEqualTo(ExitCode.FAILED);
        assertThat(ran.err()).contains("outside/sample is in no shared folder");
        assertThat(temp.resolve("data")).doesNotExist();
    }

    @Test
    void amongSeveralNamesOnlyTheDataSetOutsideTheShareIsSkipped() throws IOException, InterruptedException {
        Path outside = Files.createDirectory(temp.resolve("outside"));
        for (int i = 0; i <= 1000; i++) {
            Files.writeString(share.resolve("sample-" + i), "sample " + i);
            Files.writeString(outside.resolve("local-" + i), "local " + i);
        }

        Ran ran = grow(1, "").getFirst().run("pull", "--to", to("data"), "file://" + outside, "file://" + share);

        assertThat(ran.exitCode()).isEqualTo(ExitCode.FAILED);
        assertThat(ran.err()).contains("is in no shared folder", "copies 1001 small files itself");
        assertThat(temp.resolve("data").toFile().list())
                .contains("sample-0", "sample-1000", "weights.safetensors")
                .noneMatch(name -> name.startsWith("local-"));
    }

    @Test
    void onlyAnOpenFileOfAShareIsPulled() throws IOException, InterruptedException {
        LocalNode node = grow(1, "").getFirst();
        LocalNode without = ring.grow(1).getFirst();
        Files.createSymbolicLink(share.resolve("z-outside"), Files.writeString(temp.resolve("outside"), "local"));

        for (Ran ran : List.of(
                node.run("pull", "--to", to("model"), "file://" + share.resolve("z-outside")),
                node.run("pull", "--to", to("model"), "file://" + temp.resolve("outside")),
                without.run("pull", "--to", to("model"), "file://" + weights))) {
            assertThat(ran.exitCode()).isEqualTo(ExitCode.FAILED);
            assertThat(ran.err()).contains("[[share]]");
        }
        assertThat(temp.resolve("model")).doesNotExist();
        assertThat(node.run("pull", "file://relative").exitCode()).isEqualTo(ExitCode.WRONG_USAGE);
        assertThat(node.run("pull", "file://" + share + "/missing").exitCode()).isEqualTo(ExitCode.NOT_FOUND);
        assertThat(node.run("pull", "--everywhere", "file://" + weights).exitCode())
                .isNotZero();
        ResolveRequest stated = ResolveRequest.newBuilder()
                .setName("file://" + weights)
                .setUrl("file://" + weights)
                .build();
        try (ControlClient daemon = ControlClient.open(Config.Users.socket(node.socket()))) {
            assertThatThrownBy(() -> daemon.resolve(stated, _ -> {}))
                    .isInstanceOfSatisfying(
                            CommandFailed.class,
                            e -> assertThat(e.is(Reason.FORBIDDEN)).isTrue());
        }
    }

    @Test
    void withoutTheDaemonTheCommandCopiesTheFilesAndSaysSo() throws IOException, InterruptedException {
        LocalNode node = grow(1, "").getFirst();
        node.kill();

        for (int run = 0; run < 2; run++) {
            assertThat(node.ringpull("pull", "--to", to("plain"), "file://" + share)
                            .err())
                    .contains("copies the files itself");
            node.ringpull("pull", "--atomic", "--to", to("atomic"), "file://" + weights);
        }

        assertThat(temp.resolve("plain/weights.safetensors")).hasBinaryContent(WEIGHTS.bytes());
        assertThat(temp.resolve("atomic/weights.safetensors")).hasBinaryContent(WEIGHTS.bytes());
        assertThat(temp.resolve("atomic")).isSymbolicLink();
        assertThat(node.run("pull", "file://" + share).exitCode()).isEqualTo(ExitCode.NO_DAEMON);
    }
}
