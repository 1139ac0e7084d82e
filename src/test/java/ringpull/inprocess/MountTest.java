package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.BesideOthers;
import ringpull.catalog.hub.WholeModels;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.config.TestConfig;
import ringpull.e2e.NeedsRoot;
import ringpull.origin.OriginContract;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.rocksdb.RocksBlobStore;

/** {@code ringpull mount} and {@code unmount}, with real mounts. */
@NeedsRoot
@BesideOthers
class MountTest extends MountFixture {
    private static final int ALICE = 60_001;
    private static final int BOB = 60_002;

    private Ran mount(LocalNode node, int exit, String source, String folder, String... more) {
        Map<String, String> environment =
                Map.of("HOME", temp.toString(), "HF_TOKEN", HUB_TOKEN, "SUDO_UID", "" + ALICE);
        String[] arguments = Stream.concat(
                        Stream.of(source, temp.resolve(folder).toString()), Stream.of(more))
                .toArray(String[]::new);
        Ran ran = Ran.mount(node.socket(), environment, arguments);
        assertThat(ran.exitCode()).as(ran.toString()).isEqualTo(exit);
        return ran;
    }

    private Ran unmount(LocalNode node, int exit, String folder) {
        Ran ran = node.run("unmount", temp.resolve(folder).toString());
        assertThat(ran.exitCode()).as(ran.toString()).isEqualTo(exit);
        return ran;
    }

    @Test
    void theFilesAreTheStoresOwnAndStayPinnedUntilUnmount() throws Exception {
        hub.with("empty", new byte[0])
                .with("copy/config.json", CONFIG)
                .with("original/model.pth", OriginContract.random(99));
        LocalNode node = ring.join(withHub(ring.config("n1").quota("3 MiB"), ""));
        Path file = temp.resolve("a b/" + WEIGHTS_FILE);
        Path stored = node.storedFile(Digest.of(WEIGHTS));

        Ran ran = mount(node, 0, NAME, "a b", "--exclude=original/", "--json", "--warm");

        assertThat(ran.json().path("files").asInt()).isEqualTo(4);
        assertThat(files(temp.resolve("a b")))
                .containsExactlyInAnyOrder(WEIGHTS_FILE, "config.json", "copy/config.json", "empty");
        assertThat(inode(file)).isEqualTo(inode(stored));
        assertThat(options("self", temp.resolve("a b")))
                .startsWith("ro,nosuid,nodev")
                .doesNotContain(" and ");
        assertThatThrownBy(() -> Files.write(file, new byte[1])).hasMessageContaining("Read-only");
        try (FileChannel channel = FileChannel.open(file);
                Arena arena = Arena.ofConfined()) {
            assertThat(channel.map(FileChannel.MapMode.READ_ONLY, 0, WEIGHTS.length, arena)
                            .asByteBuffer())
                    .isEqualTo(ByteBuffer.wrap(WEIGHTS));
            assertThat(unmount(node, 1, "a b").err()).contains("busy");
        }
        assertThat(canRead(BOB, file)).isTrue();
        assertThat(canRead(BOB, stored)).isFalse();
        assertThat(mount(node, 1, NAME, "a b").err()).contains("mounted already");

        node.stop();
        assertThat(file).hasBinaryContent(WEIGHTS);
        node = ring.join(node.config());
        for (int i = 0; i < 4; i++) {
            node.pull(ring.blob(LocalRing.MIB));
        }
        assertThat(inode(stored)).isEqualTo(inode(file));
        assertThat(node.run("rm", NAME).toString()).contains("is mounted at " + temp.resolve("a b"));
        assertThat(listing(node))
                .contains(NAME, "\"mount_points", temp.resolve("a b").toString())
                .doesNotContain("blob_set");
        assertThat(node.ringpull("ls").out()).contains("mounted at " + temp.resolve("a b"));

        unmount(node, 0, "a b");
        assertThat(temp.resolve("a b")).doesNotExist();
        assertThat(leftOver(node)).isEmpty();
        node.ringpull("rm", NAME);
        unmount(node, 5, "a b");
    }

    /** The pull with a pattern records a file list that the mount does not use. */
    @Test
    void thePinOfAWholeModelSaysSoDespiteAnEarlierFileList() throws Exception {
        LocalNode node = grow(1).getFirst();
        node.ringpull("pull", NAME, "--exclude=*.json");

        mount(node, 0, NAME, "whole");

        node.stop();
        try (var store = RocksBlobStore.open(state(node), TestConfig.quota(1 << 30), InstantSource.system())) {
            NamedContent pinned =
                    store.pins().of(PinOwner.Kind.MOUNT).getFirst().content();
            assertThat(pinned.parts()).contains(WholeModels.MARK);
        }
    }

    @Test
    void privateContentIsForItsUserAlone() throws Exception {
        hub.gate();
        LocalNode node = grow(1).getFirst();

        assertThat(mount(node, 0, NAME, "own").out()).contains("readable only by " + ALICE);
        mount(node, 0, NAME, "given", "--user=" + BOB);

        assertThat(canRead(ALICE, temp.resolve("own/config.json"))).isTrue();
        assertThat(canRead(BOB, temp.resolve("own/config.json"))).isFalse();
        assertThat(canRead(BOB, temp.resolve("given/config.json"))).isTrue();
        for (Path folder : List.of(state(node).resolve("private"), state(node).resolve("mounts"))) {
            assertThat(files(folder)).isNotEmpty();
            for (String file : files(folder)) {
                assertThat(canRead(BOB, folder.resolve(file))).as(file).isFalse();
            }
        }
        Ran anonymous = Ran.mount(node.socket(), Map.of("HOME", temp.toString()), NAME, temp + "/other");
        assertThat(anonymous.err()).contains("Set HF_TOKEN");
        assertThat(temp.resolve("other")).doesNotExist();
        mount(node, 2, NAME, "other", "--user=no such user");
        mount(node, 2, NAME, "other", "--user=4294967295");
        assertThat(mount(node, 0, NAME, "large", "--user=3000000001").out()).contains("readable only by 3000000001");
    }

    @Test
    void aPackedTreeHasItsTimesAndLinksAndItsVersionsShareTheirFiles() throws Exception {
        LocalNode node = grow(1).getFirst();
        Path tree = SmallFileTree.packed(temp.resolve("tree"));
        node.ringpull("add", tree.toString(), "--name", "env");
        mount(node, 0, "ring://env", "one");
        assertThat(SmallFileTree.describe(temp.resolve("one"))).isEqualTo(SmallFileTree.describe(tree));

        Files.setLastModifiedTime(tree.resolve("lib/p3/m3.py"), FileTime.fromMillis(5_000));
        node.ringpull("add", tree.toString(), "--name", "env");
        mount(node, 0, "ring://env", "two");

        assertThat(SmallFileTree.describe(temp.resolve("two"))).isEqualTo(SmallFileTree.describe(tree));
        assertThat(Files.getLastModifiedTime(temp.resolve("one/lib/p3/m3.py"))).isEqualTo(SmallFileTree.TIME);
        assertThat(inode(temp.resolve("two/lib/p20/m0.py"))).isEqualTo(inode(temp.resolve("one/lib/p20/m0.py")));
        assertThat(canRead(BOB, temp.resolve("two/lib64/p20/m0.py"))).isTrue();
        unmount(node, 0, "one");
        unmount(node, 0, "two");
        assertThat(leftOver(node)).isEmpty();
    }

    @Test
    void aSmallTreeHasItsLinksAndTheTimesOfItsSmallFiles() throws Exception {
        LocalNode node = grow(1).getFirst();
        Path tree = temp.resolve("tree");
        SmallFileTree.write(tree, "lib/module.py", "source");
        SmallFileTree.write(tree, "lib/same.py", "source");
        SmallFileTree.write(tree, "lib/empty.py", "");
        SmallFileTree.writePackage(tree, 0, "first", 70);
        Files.setLastModifiedTime(tree.resolve("lib/same.py"), FileTime.fromMillis(5_000));
        Files.createSymbolicLink(tree.resolve("lib64"), Path.of("lib"));
        Files.createSymbolicLink(tree.resolve("driver"), Path.of("/nowhere/libcuda.so"));
        Map<String, String> small = SmallFileTree.describe(tree);
        byte[] data = OriginContract.random((1 << 20) + 1);
        Files.write(tree.resolve("data"), data);
        node.ringpull("add", tree.toString(), "--name", "env");

        mount(node, 0, "ring://env", "one");

        assertThat(SmallFileTree.describe(temp.resolve("one"))).containsAllEntriesOf(small);
        assertThat(canRead(BOB, temp.resolve("one/lib64/p0/m0.py"))).isTrue();
        assertThat(inode(temp.resolve("one/data"))).isEqualTo(inode(node.storedFile(Digest.of(data))));
        unmount(node, 0, "one");
        assertThat(leftOver(node)).isEmpty();
    }

    @Test
    void aPackedLayerIsUnpackedOnceForAllMounts() throws Exception {
        Path folder = Files.createDirectories(temp.resolve("source/docs/deep"));
        Files.setAttribute(Files.writeString(folder.resolve("card.md"), "card"), "unix:mode", 0600);
        Files.createSymbolicLink(folder.resolveSibling("latest"), Path.of("deep/card.md"));
        assertThat(succeeds("tar", "-czf", temp + "/docs.tgz", "-C", temp + "/source", "docs"))
                .isTrue();
        byte[] packed = Files.readAllBytes(temp.resolve("docs.tgz"));
        Stream.of(packed, WEIGHTS, CONFIG, "{}".getBytes(UTF_8)).forEach(ring.registry()::add);
        ring.registry().tag("v1", manifest(layer(packed, "docs", true), layer(WEIGHTS, "w", false)));
        ring.registry().tag("v2", manifest(layer(packed, "docs", true)));
        ring.registry().tag("escapes", manifest(layer(CONFIG, "ok", false), layer(WEIGHTS, "../record", false)));
        ring.registry().tag("twice", manifest(layer(CONFIG, "w", false), layer(WEIGHTS, "w", false)));
        ring.registry().tag("lacks", manifest(layer(CONFIG, "ok", false), layer(new byte[7], "lost", false)));
        LocalNode node = grow(1).getFirst();
        String repository = LocalRing.REGISTRY + "/models/small:";

        mount(node, 0, repository + "v1", "one");
        mount(node, 0, repository + "v2", "two");

        assertThat(inode(temp.resolve("one/w"))).isEqualTo(inode(node.storedFile(Digest.of(WEIGHTS))));
        assertThat(inode(temp.resolve("one/docs/deep/card.md")))
                .isEqualTo(inode(temp.resolve("two/docs/deep/card.md")));
        unmount(node, 0, "one");
        assertThat(temp.resolve("two/docs/latest")).hasContent("card");
        assertThat(canRead(BOB, temp.resolve("two/docs/latest"))).isTrue();
        unmount(node, 0, "two");
        for (String tag : List.of("escapes", "twice", "lacks")) {
            mount(node, 1, repository + tag, tag);
            assertThat(temp.resolve(tag)).doesNotExist();
        }
        assertThat(leftOver(node)).isEmpty();
        assertThat(listing(node)).doesNotContain("\"mount\"");
    }

    @Test
    void aUrlAndAnAddedFolderAreSourcesToo() throws Exception {
        try (WebServer web = new WebServer()) {
            web.file = CONFIG;
            LocalNode node =
                    ring.join(withHub(ring.config("n1").quota("8 MiB"), "[[registry]]\nname = '" + web.host() + "'"));
            Files.write(Files.createDirectories(temp.resolve("source/x")).resolve("w"), WEIGHTS);
            String root = node.ringpull("add", temp + "/source", "--name=ckpt", "--json")
                    .json()
                    .path("root")
                    .asText();
            String url = "http://" + web.host() + "/data.bin";

            mount(node, 0, root, "added");
            mount(node, 0, "ring://ckpt", "named");
            mount(node, 0, url, "url", "--sha256=" + Digest.of(CONFIG).hex());
            mount(node, 0, Digest.of(WEIGHTS).toString(), "blob");

            assertThat(temp.resolve("added/x/w")).hasBinaryContent(WEIGHTS);
            assertThat(inode(temp.resolve("named/x/w"))).isEqualTo(inode(temp.resolve("added/x/w")));
            assertThat(temp.resolve("url/data.bin")).hasBinaryContent(CONFIG);
            assertThat(temp.resolve("blob/" + Digest.of(WEIGHTS).hex())).hasBinaryContent(WEIGHTS);
            assertThat(node.run("rm", url).toString()).contains("is mounted at");
            assertThat(mount(node, 1, url, "source").err()).contains("not empty");
            Files.createSymbolicLink(temp.resolve("link"), Files.createDirectory(temp.resolve("empty")));
            assertThat(mount(node, 1, url, "link").err()).contains("symbolic link");
            mount(node, 2, url, "other", "--include=*.bin");
            hub.with("large", OriginContract.random(9 * LocalRing.MIB));
            assertThat(mount(node, 1, NAME, "other").err()).contains("not enough space");
        }
    }

    @Test
    void aContainerGetsReadOnlyFilesAndKeepsThemAfterUnmount() throws Exception {
        LocalNode node = grow(1).getFirst();
        Path shared = Files.createDirectory(temp.resolve("shared"));
        Path volume = Files.createDirectory(temp.resolve("volume"));
        assertThat(succeeds("sh", "-ec", "mount --bind " + shared + " " + shared + "; mount --make-shared " + shared))
                .isTrue();
        Process peer = container("unchanged", "true");
        mount(node, 0, NAME, "shared/m");
        assertThat(options(peer.pid(), shared.resolve("m")))
                .as("the propagated copy")
                .startsWith("ro,nosuid,nodev");
        peer.getOutputStream().close();
        peer.waitFor();
        Process docker = container("private", "mount --rbind " + shared + "/m " + volume);

        assertThat(unmount(node, 3, "shared/m").err()).contains("still has the files mounted");

        assertThat(Path.of("/proc/" + docker.pid() + "/root" + volume + "/config.json"))
                .hasBinaryContent(CONFIG);
        assertThat(listing(node)).contains("\"mount\"");
        docker.getOutputStream().close();
        docker.waitFor();
        unmount(node, 0, "shared/m");
        assertThat(leftOver(node)).isEmpty();
    }

    @Test
    void aBindMountShowsTheStoresFileSystem() throws Exception {
        LocalNode node = grow(1).getFirst();

        mount(node, 0, NAME, "m", "--bind");

        assertThat(Files.getAttribute(temp.resolve("m/" + WEIGHTS_FILE), "unix:dev"))
                .isEqualTo(Files.getAttribute(node.storedFile(Digest.of(WEIGHTS)), "unix:dev"));
        assertThat(options("self", temp.resolve("m"))).startsWith("ro,nosuid,nodev");
        // runc makes its copy read-only like this, which clears the other flags.
        Process docker = container(
                "private",
                "mount --rbind %s %1$s; mount -o remount,bind,ro,suid,dev %1$s".formatted(temp.resolve("m")));
        docker.getOutputStream().close();
        docker.waitFor();
        unmount(node, 0, "m");
        assertThat(leftOver(node)).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"--bind=false", "--bind"})
    void aContainerCannotMakeItsCopyWritable(String type) throws Exception {
        LocalNode node = grow(1).getFirst();
        Path volume = Files.createDirectory(temp.resolve("volume"));
        assertThat(mount(node, 0, NAME, "m", type).err()).doesNotContain("warning");

        // runc clears the flag like this if the container has no :ro.
        Process docker = container(
                "private",
                "mount --rbind %s %s; { mount -o remount,bind,rw %2$s; echo mine > %2$s/config.json; } 2> /dev/null || true"
                        .formatted(temp.resolve("m"), volume));
        docker.getOutputStream().close();
        docker.waitFor();

        assertThat(temp.resolve("m/config.json")).hasBinaryContent(CONFIG);
    }

    /** The kernel stacks at most two overlays. */
    @Test
    void aStoreThatCannotBeBelowAnOverlayIsMountedWithAWarning() throws Exception {
        Path home = Files.createDirectories(ring.config("n1").directory());
        String script = """
            mkdir "$0" && mount -t tmpfs none "$0" && cd "$0" && mkdir a b first upper work
            mount -t overlay -o lowerdir=a:b none first
            mount -t overlay -o lowerdir=first,upperdir=upper,workdir=work none "$1"
            """;
        assertThat(succeeds("sh", "-ec", script, temp.resolve("layers").toString(), home.toString()))
                .isTrue();
        LocalNode node = grow(1).getFirst();

        assertThat(mount(node, 0, NAME, "m").err()).contains("only with :ro");

        assertThat(temp.resolve("m/config.json")).hasBinaryContent(CONFIG);
        assertThat(options("self", temp.resolve("m"))).startsWith("ro,nosuid,nodev");
        unmount(node, 0, "m");
        node.stop();
    }

    @Test
    void rootLinksOnlyWhatBelongsToTheDaemon() throws Exception {
        LocalNode node = grow(1).getFirst();
        node.ringpull("pull", NAME);
        Path stored = node.storedFile(Digest.of(CONFIG));
        Path foreign = Files.writeString(temp.resolve("foreign"), new String(CONFIG, UTF_8));
        Files.setAttribute(foreign, "unix:mode", 0600);

        Files.setAttribute(stored, "unix:uid", BOB);
        assertThat(mount(node, 1, NAME, "m").err()).contains("does not belong to");
        Files.move(
                Files.createSymbolicLink(temp.resolve("link"), foreign), stored, StandardCopyOption.REPLACE_EXISTING);
        mount(node, 0, NAME, "copied");
        assertThat(temp.resolve("copied/config.json")).hasBinaryContent(CONFIG);
        assertThat(inode(temp.resolve("copied/config.json"))).isNotEqualTo(inode(foreign));
        assertThat(Files.getAttribute(foreign, "unix:mode")).isEqualTo(0100600);
        assertThat(Files.getAttribute(foreign, "unix:nlink")).isEqualTo(1);
        unmount(node, 0, "copied");

        Files.setAttribute(stored.resolveSibling(""), "unix:mode", 0755);
        assertThat(mount(node, 1, NAME, "m").err()).contains("chmod 700");
        Files.setAttribute(stored.resolveSibling(""), "unix:mode", 0700);
        Path mounts = state(node).resolve("mounts");
        Files.move(mounts, temp.resolve("elsewhere"));
        Files.createSymbolicLink(mounts, temp.resolve("elsewhere"));
        assertThat(mount(node, 1, NAME, "m").err()).contains("mounts");
        assertThat(temp.resolve("m")).doesNotExist();
    }
}
