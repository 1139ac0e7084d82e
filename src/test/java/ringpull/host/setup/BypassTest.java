package ringpull.host.setup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.core.text.Problem;
import ringpull.transport.Await;

class BypassTest {
    private static final URI MIRROR = URI.create("http://127.0.0.1:7745");

    @TempDir
    Path directory;

    private Path containerd;
    private Path hosts;
    private Path config;

    /** A program that takes its file as it is. */
    @BeforeEach
    void containerdThatRuns() throws IOException {
        hosts = directory.resolve("certs.d");
        containerd = Files.writeString(
                directory.resolve("containerd"), "#!/bin/sh\ncat \"$2\" 2>/dev/null || echo 1.7.20\n");
        Files.setPosixFilePermissions(containerd, PosixFilePermissions.fromString("rwxr-xr-x"));
        config = Files.writeString(directory.resolve("config.toml"), """
            version = 2
            [grpc]
            address = "%s/socket"
            [plugins."io.containerd.grpc.v1.cri".registry]
            config_path = "%s"
            """.formatted(directory, hosts));
    }

    private Bypass bypass() {
        return new Bypass(MIRROR, _ -> false, directory, config, hosts, Optional.of(containerd));
    }

    private void setUp(Optional<String> registry, boolean force) throws SetupFailed {
        new Setup(hosts, config, Optional.of(containerd), registry, MIRROR, force, false).apply();
    }

    /** containerd recreates its socket at each start. */
    private void startContainerd() throws IOException {
        Files.deleteIfExists(directory.resolve("socket"));
        Files.setLastModifiedTime(
                Files.createFile(directory.resolve("socket")),
                FileTime.from(Instant.now().plusMillis(1)));
    }

    private void write(String name, String text) throws IOException {
        Files.createDirectories(hosts.resolve(name).resolveSibling(""));
        Files.writeString(hosts.resolve(name), text);
    }

    @Test
    void concurrentUnpacksAreReportedWhereContainerdHasThem() throws Exception {
        String plain = Files.readString(config) + "[plugins.'io.containerd.transfer.v1.local']\n";
        Files.writeString(config, plain + "max_concurrent_unpacks = 4\n");
        setUp(Optional.empty(), false);
        startContainerd();
        assertThat(bypass().all()).as("1.7 ignores the setting").isEmpty();

        Files.writeString(containerd, Files.readString(containerd).replace("1.7.20", "containerd v2.3.7"));
        assertThat(bypass().all()).extracting(Problem::id).containsExactly("concurrent-unpacks");
        assertThat(KeptRegistration.ofConfig(config, hosts, _ -> {}, new DisprovedProblems(Optional::empty, Set.of())))
                .as("in a Pod")
                .isEqualTo(bypass().all());
        assertThat(new Setup(hosts, config, Optional.of(containerd), Optional.empty(), MIRROR, false, true)
                        .apply()
                        .advice())
                .extracting(finding -> finding.asProblem().id())
                .contains("concurrent-unpacks");

        Files.writeString(config, plain + "max_concurrent_unpacks = 1\n");
        assertThat(bypass().all()).isEmpty();
    }

    private void useSnapshotter(String name) throws IOException {
        Files.writeString(config, Files.readString(config) + "[proxy_plugins." + name + "]\naddress = '/run/s.sock'\n");
        assertThat(bypass().all()).as("installed, but not used").isEmpty();
        Files.writeString(
                config,
                Files.readString(config) + "[plugins.'io.containerd.grpc.v1.cri'.containerd]\nsnapshotter = '" + name
                        + "'\n");
    }

    @ParameterizedTest
    @CsvSource({"soci, true", "stargz, true", "gcfs, true", "overlaybd, true", "fuse-overlayfs, false"})
    void aSnapshotterThatDownloadsLayersIsNamed(String name, boolean bypasses) throws Exception {
        useSnapshotter(name);
        List<String> ids = bypasses ? List.of("snapshotter-bypass:" + name) : List.of();

        assertThat(bypass().all()).extracting(Problem::id).isEqualTo(ids);
        assertThat(new Setup(hosts, config, Optional.of(containerd), Optional.empty(), MIRROR, false, true)
                        .apply(directory)
                        .advice())
                .extracting(finding -> finding.asProblem().id())
                .isEqualTo(ids);
    }

    @ParameterizedTest
    @CsvSource({"enable, soci-snapshotter-grpc", "experimental_parallel_pull_as_fallback, soci-snapshotter"})
    void sociUsesItsMirrorExceptInParallelMode(String key, String folder) throws Exception {
        useSnapshotter("soci");
        Path file = Files.createDirectories(directory.resolve("etc/" + folder)).resolve("config.toml");
        Files.writeString(file, "[pull_modes.parallel_pull_unpack]\n" + key + " = false\n");
        assertThat(bypass().all()).singleElement().asString().contains("ringpull setup soci");

        var _ = new SnapshotterSetup(LazySnapshotter.SOCI, file, List.of("docker.io"), MIRROR, false).apply();
        assertThat(bypass().all()).isEmpty();

        Files.writeString(file, Files.readString(file).replace("false", "true"));
        assertThat(bypass().all()).singleElement().asString().contains(key + " = false");
    }

    @ParameterizedTest
    @CsvSource({
        "/, containerd/io.containerd.snapshotter.v1.gcfs/snapshotter, 1",
        "/, containerd/io.containerd.snapshotter.v1.overlaybd, 1",
        "/, soci-snapshotter-grpc/snapshotter, 1",
        "/, containerd/io.containerd.snapshotter.v1.overlayfs, 0",
        "/run/other, soci-snapshotter-grpc/snapshotter, 0"
    })
    void aPodKnowsTheSnapshotterOfItsOwnRoot(String point, String folder, int problems) throws Exception {
        Files.delete(config);
        Files.writeString(
                Files.createDirectories(directory.resolve("proc/self")).resolve("mountinfo"),
                "7 5 0:9 / " + point + " rw - overlay overlay rw,upperdir=/var/lib/" + folder + "/snapshots/2/fs\n");

        assertThat(bypass().all()).hasSize(problems);
    }

    @Test
    void countsOnlyWhereContainerdRuns() throws Exception {
        Bypass bypass = bypass();
        assertThat(bypass.all()).isEmpty();

        startContainerd();
        awaitProblem(bypass, "not configured to use the mirror: run ringpull setup containerd");

        setUp(Optional.empty(), false);
        awaitNone(bypass);
    }

    @Test
    void aMissingPathLastsUntilContainerdHasRestarted() throws Exception {
        String good = Files.readString(config);
        setUp(Optional.empty(), false);
        Files.writeString(config, good.replace("config_path", "other_path"));
        startContainerd();
        Bypass bypass = bypass();
        awaitProblem(bypass, "sets no config_path");

        Files.writeString(config, good);
        awaitProblem(bypass, "systemctl restart containerd");

        startContainerd();
        awaitNone(bypass);
    }

    @Test
    void anEditThatIsUndoneNeedsNoRestart() throws Exception {
        String good = Files.readString(config);
        setUp(Optional.empty(), false);
        Files.setLastModifiedTime(Files.createFile(directory.resolve("socket")), FileTime.fromMillis(1000));
        Bypass bypass = bypass();

        Files.writeString(config, good.replace("config_path", "other_path"));
        awaitProblem(bypass, "sets no config_path");
        Files.writeString(config, good);
        awaitNone(bypass);
    }

    @Test
    void aRegistrysOwnFileIsNamedWithTheCommandThatHelps() throws Exception {
        startContainerd();
        setUp(Optional.empty(), false);
        Bypass bypass = bypass();
        awaitNone(bypass);

        write("harbor.example/hosts.toml", "server = \"https://harbor.example\"\n");
        awaitProblem(bypass, "run ringpull setup containerd --force harbor.example");

        setUp(Optional.of("harbor.example"), true);
        awaitNone(bypass);
    }

    @Test
    void aDeletedDefaultIsNoticedAlthoughARegistryNamesTheMirror() throws Exception {
        startContainerd();
        setUp(Optional.of("docker.io"), false);
        write("harbor.example/ca.crt", "");
        Bypass bypass = bypass();
        assertThat(bypass.all()).as("a setup for one registry").isEmpty();
        setUp(Optional.empty(), false);
        setUp(Optional.of("harbor.example"), false);
        assertThat(bypass.all()).isEmpty();

        Files.delete(hosts.resolve("_default/hosts.toml"));
        assertThat(bypass().all())
                .as("after a restart")
                .singleElement()
                .asString()
                .contains("was deleted");
        Files.delete(hosts.resolve("_default"));
        awaitProblem(bypass, "_default/hosts.toml was deleted");
    }

    @Test
    void aCaThatWasAddedOrRemovedAfterTheSetupIsNoticed() throws Exception {
        startContainerd();
        write("harbor.example/old.crt", "");
        setUp(Optional.empty(), false);
        setUp(Optional.of("harbor.example"), false);

        write("harbor.example/new.crt", "");
        assertThat(bypass().all()).singleElement().asString().contains("*.crt", "setup containerd harbor.example");
        setUp(Optional.of("harbor.example"), false);
        assertThat(bypass().all()).isEmpty();

        Files.delete(hosts.resolve("harbor.example/old.crt"));
        assertThat(bypass().all()).hasSize(1);
    }

    @Test
    void theContainerdOfDockerIsLeftToDocker() throws Exception {
        Files.writeString(config, "disabled_plugins = [\"cri\"]\n" + Files.readString(config));
        startContainerd();
        assertThat(bypass().all()).hasSize(1);
        setUp(Optional.empty(), false);
        assertThat(bypass().all()).as("nerdctl needs no config_path").isEmpty();

        Files.delete(hosts.resolve("_default/hosts.toml"));
        Files.createFile(Files.createDirectory(directory.resolve("run")).resolve("docker.sock"));
        assertThat(bypass().all()).noneMatch(problem -> problem.text().contains("setup containerd"));
    }

    private static void awaitProblem(Bypass bypass, String text) throws InterruptedException {
        Await.until(
                () -> text + " in " + bypass.problems(),
                () -> bypass.problems().size() == 1
                        && bypass.problems().getFirst().text().contains(text));
    }

    private static void awaitNone(Bypass bypass) throws InterruptedException {
        Await.until(
                () -> "the end of " + bypass.problems(), () -> bypass.problems().isEmpty());
    }
}
