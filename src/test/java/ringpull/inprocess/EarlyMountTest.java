package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static ringpull.inprocess.LocalRing.outcomeOf;

import java.io.IOException;
import java.io.StringWriter;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.BesideOthers;
import ringpull.api.client.ControlClient;
import ringpull.api.client.Reconnection;
import ringpull.cli.Ran;
import ringpull.cli.pull.MountCommand;
import ringpull.core.blob.Digest;
import ringpull.core.files.PathFilter;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.tar.TestTar;
import ringpull.e2e.NeedsPrograms;
import ringpull.e2e.NeedsRoot;
import ringpull.e2e.Python;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;
import ringpull.v1.ResolveRequest;
import ringpull.volume.mount.EarlyMount;
import ringpull.volume.mount.MountLayout;
import ringpull.volume.mount.MountProgress;
import ringpull.volume.mount.MountSource;
import ringpull.volume.mount.MountTable;
import ringpull.volume.mount.MountType;
import ringpull.volume.mount.Mounter;
import ringpull.volume.pull.BucketLister;
import ringpull.volume.pull.PullRequests;
import ringpull.volume.pull.ShareLister;

/** {@code ringpull mount --early}, and the endpoint of such a mount. */
@NeedsRoot
@BesideOthers
class EarlyMountTest extends EarlyFixture {
    private static final String HUB_CACHE = "--layout=hub-cache";
    private static final Pattern ENDPOINT = Pattern.compile("HF_ENDPOINT=(\\S+)\n");

    private final StringWriter err = new StringWriter();

    private Path point() {
        return temp.resolve("m");
    }

    /** With --json, the command tells its endpoint on standard error. */
    private Future<Ran> begin(LocalNode node, String source, String... options) throws InterruptedException {
        String[] arguments = Stream.concat(
                        Stream.of("--early", "--json", "--socket=" + node.socket(), source, point().toString()),
                        Stream.of(options))
                .toArray(String[]::new);
        Future<Ran> command = ring.inBackground(() -> ScopedValue.where(Reconnection.TIMEOUTS, Timeouts.STANDARD)
                .call(() -> Ran.command(
                        new MountCommand(false, Map.of("HF_TOKEN", HUB_TOKEN, "SUDO_UID", "1000")), err, arguments)));
        Await.until(
                "the mount",
                () -> command.isDone()
                        || err.toString().contains(point() + (options.length == 0 ? "/.ready" : " HF_")));
        return command;
    }

    private URI endpoint() throws InterruptedException {
        Await.until("the endpoint", () -> ENDPOINT.matcher(err.toString()).find());
        Matcher printed = ENDPOINT.matcher(err.toString());
        assertThat(printed.find()).isTrue();
        return URI.create(printed.group(1));
    }

    private void finish(Future<Ran> command) throws InterruptedException {
        released.countDown();
        Ran ran = outcomeOf(command);
        assertThat(ran.exitCode()).as(ran.toString()).isZero();
    }

    private void assertNothingIsLeft(LocalNode node) throws IOException {
        assertThat(MountTable.has(point())).isFalse();
        assertThat(point()).doesNotExist();
        assertThat(leftOver(node)).isEmpty();
        assertThat(node.run("status").out()).doesNotContain("early mounts");
    }

    @Test
    void noFileCanBeOpenedUntilAllAreVerified() throws Exception {
        LocalNode node = grow(1).getFirst();
        Future<Ran> command = begin(node, NAME);
        awaitFirstShard(node);
        awaitStatus(node, point() + " (" + NAME + "): downloading, 1.0 MiB of 2.0 MiB");

        // A program that lists the shards finds all names, and fails when it opens one.
        assertThat(files(point())).isEmpty();
        for (String name : List.of("config.json", WEIGHTS_FILE, LAST_FILE)) {
            assertThat(Files.exists(point().resolve(name), LinkOption.NOFOLLOW_LINKS))
                    .as(name)
                    .isTrue();
        }
        Path volume = Files.createDirectory(temp.resolve("volume"));
        Process docker = container(
                "private",
                "mount --rbind %s %s; ! mount -o remount,bind,rw %2$s 2> /dev/null".formatted(point(), volume));

        finish(command);

        Path seen = Path.of("/proc/" + docker.pid() + "/root" + volume);
        assertThat(seen.resolve(".ready")).isRegularFile();
        assertComplete(seen);
        assertThat(files(point())).containsExactlyInAnyOrder(".ready", "config.json", "empty", WEIGHTS_FILE, LAST_FILE);
        assertThat(inode(point().resolve(LAST_FILE))).isEqualTo(inode(node.storedFile(Digest.of(LAST))));
        assertThat(canRead(1001, point().resolve(WEIGHTS_FILE))).isTrue();
        assertThat(listing(node)).contains(point().toString());
        docker.getOutputStream().close();
        docker.waitFor();
        node.ringpull("unmount", point().toString());
        assertNothingIsLeft(node);
    }

    @Test
    void theEndpointShowsTheSmallFilesAndHoldsOnlyTheHeadsOfShards() throws Exception {
        LocalNode node = grow(1).getFirst();
        Future<Ran> command = begin(node, NAME, HUB_CACHE);
        String endpoint = endpoint().getPath();
        Path snapshot = point().resolve(SNAPSHOT);
        awaitFirstShard(node);

        assertThat(node.send("HEAD", AT_COMMIT + LAST_FILE).statusCode())
                .as("another client")
                .isEqualTo(200);
        assertThat(files(snapshot)).as("what an offline program finds").isEmpty();
        assertThat(outcomeOf(head(node, endpoint, point(), "config.json"))).isEqualTo("200 true");
        assertThat(files(snapshot)).containsExactlyInAnyOrder("config.json", "empty");

        Future<String> stored = head(node, endpoint, point(), WEIGHTS_FILE);
        assertThat(node.send("GET", file(endpoint, "main", WEIGHTS_FILE), "Range", "bytes=0-7")
                        .body())
                .isEqualTo(Arrays.copyOf(WEIGHTS, 8));
        assertThat(outcomeOf(head(node, endpoint, point(), "missing.json"))).isEqualTo("404 false");
        assertThat(stored).isNotDone();

        finish(command);
        assertThat(outcomeOf(stored)).isEqualTo("200 true");
        node.stop();
        assertComplete(snapshot);
    }

    @Test
    void aFileThatIsNotMountedIsNotWaitedFor() throws Exception {
        hub.with("README.md", CONFIG);
        LocalNode node = grow(1).getFirst();
        Future<Ran> command = begin(node, NAME, HUB_CACHE, "--exclude=*.md");

        assertThat(outcomeOf(head(node, endpoint().getPath(), point(), "README.md")))
                .isEqualTo("200 false");

        finish(command);
    }

    /** The daemon cannot store the last report, which fails the attempt after the files have appeared. */
    @Test
    void anAttemptAfterTheFilesHaveAppearedOnlyTellsTheDaemon() throws Exception {
        LocalNode node = grow(1).getFirst();
        Mounter.Readers readers = new Mounter.Readers(Optional.empty(), false, MountType.BIND);
        MountProgress progress = new MountProgress(Timeouts.STANDARD);
        PullRequests requests = new PullRequests(ResolveRequest.getDefaultInstance(), PathFilter.ALL, () -> "");
        Path obstacle = state(node).resolve("early-mounts/next/file");
        EarlyMount.Steps steps = new EarlyMount.Steps() {
            @Override
            public void downloaded(String version, String contentVersion) throws IOException {
                Files.createDirectories(obstacle);
            }
        };
        released.countDown();
        try (ControlClient daemon = ControlClient.open(node.socket());
                Mounter mounter = Mounter.ofCommand(daemon, node.socket());
                BucketLister buckets = new BucketLister(Map.of(), _ -> {
                    throw new AssertionError();
                });
                EarlyMount mount =
                        new EarlyMount(node.socket(), point(), MountLayout.AT_TOP, readers, () -> progress)) {
            MountSource source = MountSource.of(
                    NAME, "", requests, buckets, new ShareLister(node.socket(), Optional.empty(), _ -> {}));
            assertThatIOException().isThrownBy(() -> mount.fill(mounter, source, progress, steps));
            assertThat(point().resolve(".ready")).exists();
            Files.delete(obstacle);
            Files.delete(obstacle.resolveSibling(""));
            hub.stop();

            assertThat(mount.fill(mounter, source, progress, steps).files()).isEqualTo(4);
        }
        assertComplete(point());
    }

    @Test
    void anOfflineProgramGetsTheSmallFilesWithTheWeights() throws Exception {
        finish(begin(grow(1).getFirst(), NAME, HUB_CACHE));

        assertComplete(point().resolve(SNAPSHOT));
    }

    /** The shards arrive between the configuration and the load, and the branch has moved by then. */
    @ParameterizedTest
    @ValueSource(strings = {Python.PROGRAM, "huggingface-cli-0.36", "huggingface-cli-1.10"})
    @NeedsPrograms({Python.PROGRAM, "huggingface-cli-0.36", "huggingface-cli-1.10"})
    void aLoaderWaitsLongerThanItsTimeoutAndMakesNoCopy(String installation) throws Exception {
        ring.useTimeouts(Timeouts.STRETCHED.with(Wait.LAZY_CLIENT, Duration.ofMillis(100)));
        LocalNode node = grow(1).getFirst();
        Future<Ran> command = begin(node, NAME, HUB_CACHE);
        URI endpoint = endpoint();
        hub.push(NEWER, LAST_FILE, CONFIG);
        Path home = Files.createDirectory(temp.resolve("home"));
        String load = """
            import hashlib, os, pathlib, threading
            name, last = '%s', '%s'
            config = pathlib.Path(hf_hub_download(name, 'config.json'))
            assert config.read_bytes() and not (config.parent / last).exists()
            threading.Timer(4, pathlib.Path.home().joinpath('waited').touch).start()
            print(hashlib.sha256(pathlib.Path(snapshot_download(name), last).read_bytes()).hexdigest())
            """.formatted(ModelHub.MODEL, LAST_FILE);
        var loader = ring.inBackground(() ->
                Python.run(installation, home, endpoint, load, "HF_HUB_CACHE=" + point(), "HF_HUB_ETAG_TIMEOUT=3"));
        Await.until("the loader's wait", () -> loader.isDone() || Files.exists(home.resolve("waited")));

        finish(command);

        assertThat(outcomeOf(loader).output()).doesNotContainIgnoringCase("retrying");
        assertThat(Python.result(outcomeOf(loader))).isEqualTo(Digest.of(LAST).hex());
    }

    @Test
    void theMountKeepsItsCommitAcrossPushesAndRestarts() throws Exception {
        LocalNode node = grow(1).getFirst();
        Future<Ran> command = begin(node, NAME, HUB_CACHE);
        String endpoint = endpoint().getPath();
        awaitFirstShard(node);
        hub.push(NEWER, "config.json", LAST);

        node.kill();
        node = ring.join(node.config());
        Future<String> shard = head(node, endpoint, point(), LAST_FILE);
        assertThat(outcomeOf(head(node, endpoint, point(), "config.json"))).isEqualTo("200 true");
        finish(command);
        assertThat(outcomeOf(shard)).isEqualTo("200 true");
        assertComplete(point().resolve(SNAPSHOT));

        node.stop();
        node = ring.join(node.config());
        assertThat(header(node.send("HEAD", FILES + "main/config.json"), "X-Repo-Commit"))
                .isEqualTo(NEWER);
        assertThat(node.send("GET", file(endpoint, "main", "config.json")).body())
                .isEqualTo(CONFIG);
        node.ringpull("unmount", point().toString());
        assertThat(node.send("GET", file(endpoint, "main", "config.json")).statusCode())
                .isEqualTo(403);
    }

    @Test
    void theEndpointOfAGatedModelGrantsAndShowsNothingWithoutTheToken() throws Exception {
        hub.gateFiles();
        LocalNode node = grow(1).getFirst();
        Future<Ran> command = begin(node, NAME, HUB_CACHE);
        String endpoint = endpoint().getPath();

        assertThat(node.send("GET", endpoint + "/api/models/" + ModelHub.MODEL).statusCode())
                .isEqualTo(200);
        assertThat(node.send("GET", file(endpoint, "main", "config.json")).statusCode())
                .isEqualTo(401);
        assertThat(outcomeOf(head(node, endpoint, point(), LAST_FILE))).isEqualTo("401 false");
        assertThat(outcomeOf(head(node, endpoint, point(), "config.json"))).isEqualTo("401 false");

        Future<String> shard = head(node, endpoint, point(), LAST_FILE, TOKEN);
        assertThat(outcomeOf(head(node, endpoint, point(), "config.json", TOKEN)))
                .isEqualTo("200 true");
        Path config = point().resolve(SNAPSHOT).resolve("config.json");
        assertThat(canRead(1000, config)).isTrue();
        assertThat(canRead(1001, config)).isFalse();
        finish(command);
        assertThat(outcomeOf(shard)).isEqualTo("200 true");
    }

    @Test
    void aPublishedNameKeepsItsVersion() throws Exception {
        LocalNode node = ring.join(withHub(ring.config("n1"), "published = ['acme/*']"));
        Path step = Files.createDirectory(temp.resolve("step"));
        Files.write(step.resolve("config.json"), CONFIG);
        Files.write(step.resolve("model.gguf"), WEIGHTS);
        node.ringpull("add", step.toString(), "--name=acme/m");
        finish(begin(node, "hf://acme/m", HUB_CACHE));
        Files.write(step.resolve("model.gguf"), LAST);
        node.ringpull("add", step.toString(), "--name=acme/m");
        Path home = point().resolve("models--acme--m");
        String commit = Files.readString(home.resolve("refs/main"));

        for (String question : List.of("", "/revision/main", "?blobs=true")) {
            assertThat(text(node.send("GET", endpoint().getPath() + "/api/models/acme/m" + question)))
                    .contains(commit);
        }
        assertThat(node.send("GET", endpoint().getPath() + "/acme/m/resolve/main/model.gguf")
                        .body())
                .isEqualTo(WEIGHTS);
        assertThat(home.resolve("snapshots/" + commit + "/model.gguf")).hasBinaryContent(WEIGHTS);
        assertThat(hub.requests()).isEmpty();
    }

    @Test
    void theFilesOfAnArchiveAppearAtTheEnd() throws Exception {
        LocalNode node = grow(1).getFirst();
        TestImage.push(
                ring.registry(),
                "v1",
                List.of(new TestTar()
                        .file("models/a/w", "weights")
                        .file(".ready", "own")
                        .bytes()),
                config -> config,
                List.of(""));

        finish(begin(node, TestImage.REPOSITORY + "v1"));

        assertThat(point().resolve("models/a/w")).hasContent("weights");
        assertThat(point().resolve(".ready")).hasContent("own");
    }

    @Test
    void aFailedDownloadLeavesNothingMountedAndEndsTheWait() throws Exception {
        LocalNode node = grow(1).getFirst();
        Future<Ran> command = begin(node, NAME, HUB_CACHE);
        Future<String> shard = head(node, endpoint().getPath(), point(), LAST_FILE);
        Await.until("the request", () -> Files.exists(point().resolve(SNAPSHOT).resolve("config.json")));
        awaitFirstShard(node);

        hub.corrupt(7, Integer.MAX_VALUE);
        released.countDown();

        assertThat(outcomeOf(command).exitCode()).isEqualTo(1);
        assertThat(outcomeOf(shard)).isEqualTo("503 false");
        assertNothingIsLeft(node);
    }

    @Test
    void unmountEndsTheCommand() throws Exception {
        LocalNode node = grow(1).getFirst();
        Future<Ran> command = begin(node, NAME);

        node.ringpull("unmount", point().toString());

        assertThat(outcomeOf(command).err()).contains("was unmounted during its download");
        assertNothingIsLeft(node);
    }

    @Test
    void whatCannotBeMountedIsRefusedFirst() throws Exception {
        LocalNode node = ring.join(withHub(ring.config("n1").quota("1 MiB"), ""));

        assertThat(outcomeOf(begin(node, NAME)).err())
                .contains("not enough space")
                .doesNotContain("is mounted");
        assertThat(outcomeOf(begin(node, "hf://team/other")).exitCode()).isNotZero();
        hub.with(".ringpull-files/a", CONFIG);
        assertThat(outcomeOf(begin(node, NAME + "/.ringpull-files")).err())
                .contains("needs for itself")
                .doesNotContain("is mounted");

        assertThat(hub.storageBytes()).isZero();
        assertNothingIsLeft(node);
    }
}
