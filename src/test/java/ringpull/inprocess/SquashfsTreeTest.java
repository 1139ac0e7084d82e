package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.layer.TestLayers;
import ringpull.core.tar.TestTar;
import ringpull.demo.Containerd;
import ringpull.demo.Programs;
import ringpull.e2e.NeedsPrograms;
import ringpull.e2e.NeedsRoot;
import ringpull.host.extract.RandomLayers;
import ringpull.host.extract.RandomLayers.Style;

/**
 * The tree in a squashfs file, as the kernel, unsquashfs and squashfuse show it. If {@code RINGPULL_TEST_ENROOT} names the prefix of an
 * installed enroot, every tree is also compared with that of {@code enroot import}. {@code RINGPULL_TEST_SCALE} multiplies the number of
 * generated images, and {@code -Dringpull.seed} changes them.
 */
@NeedsRoot
@NeedsPrograms({"unsquashfs", "squashfuse", "unshare", "containerd", "ctr"})
class SquashfsTreeTest extends SquashfsFixture {
    private static final Optional<String> ENROOT = Optional.ofNullable(System.getenv("RINGPULL_TEST_ENROOT"));
    private static final int IMAGES = 10;

    /** enroot reads all layers as the first one's type says, and can silently lose a zstd layer after a gzip layer. */
    private static final List<String> COMPRESSIONS = ENROOT.isPresent() ? List.of("+gzip", "") : TestImage.COMPRESSIONS;

    /** A folder's time is omitted, because enroot sets many to the time of the import. */
    private static final String LIST = """
        list() (
            cd "$1" || exit
            find . -type d -printf '%p|%y|%m|%U:%G\\n' -o -printf '%p|%y|%m|%U:%G|%n|%Ts|%l\\n' 2> /dev/null
            find . -type f -exec sha256sum {} + 2> /dev/null | sed -E 's/^(.{12}).{52}  (.*)/\\2|=|\\1/'
        )
        """;

    /** Mounts in a namespace of its own, and returns sorted lines: path, type, mode, owner, links, time and target, or path and hash. */
    private List<String> list(String mount, Object source) throws IOException, InterruptedException {
        Path point = Files.createTempDirectory(temp, "mnt"); // ctr names its snapshot after it
        String script = LIST + mount + " \"$1\" \"$2\" > /dev/null && list \"$2\" | cat -v && umount \"$2\"";
        return output("unshare", "-m", "env", "LC_ALL=C", "sh", "-c", script, "sh", source, point)
                .lines()
                .sorted()
                .toList();
    }

    /** Returns the tree on which all three readers agree. */
    private List<String> tree() throws IOException, InterruptedException {
        List<String> kernel = list("mount -t squashfs -o loop,ro", file());
        assertThat(list("squashfuse", file())).as("squashfuse").isEqualTo(kernel);
        assertThat(list("mount --bind", extract(file()))).as("unsquashfs").isEqualTo(kernel);
        return kernel.stream()
                .filter(line -> !line.startsWith("./.singularity.d"))
                .toList();
    }

    private static List<String> withoutEtc(List<String> tree) {
        return tree.stream().filter(line -> !line.startsWith("./etc")).toList();
    }

    /** Empty if enroot fails. */
    private Optional<Path> importWithEnroot(String tag) throws IOException, InterruptedException {
        Path home = Files.createTempDirectory(temp, "enroot");
        Path image = home.resolve("image.sqsh");
        Programs.Outcome outcome = run(
                "env",
                "-i",
                "PATH=" + ENROOT.orElseThrow() + "/bin:" + System.getenv("PATH"),
                "HOME=" + home,
                "XDG_RUNTIME_DIR=" + home,
                "ENROOT_ALLOW_HTTP=y",
                "enroot",
                "import",
                "-o",
                image,
                "docker://" + ring.registry().url().getAuthority() + "#" + LocalRing.REPOSITORY + ":" + tag);
        return outcome.exit() == 0 ? Optional.of(image) : Optional.empty();
    }

    /** The scripts have another text, and enroot gives its four files the time of the import. */
    private void assertEqualsEnroots(List<String> tree, Path image, String what)
            throws IOException, InterruptedException {
        UnaryOperator<List<String>> comparable = lines -> lines.stream()
                .filter(line -> !line.matches("\\./etc/rc(\\.local)?\\|=.*"))
                .map(line -> line.replaceFirst("^(\\./etc/(rc|rc.local|fstab|environment)\\|f.*\\|)\\d+\\|$", "$1"))
                .toList();
        assertThat(comparable.apply(tree))
                .as(what)
                .containsExactlyElementsOf(comparable.apply(list("mount -t squashfs -o loop,ro", image)));
    }

    private LocalNode node() throws IOException, InterruptedException {
        return ring.join(ring.config("n1").more(USERS));
    }

    private List<String> treeOf(TestTar... layers) throws IOException, InterruptedException {
        TestImage.push(
                ring.registry(),
                "v1",
                Stream.of(layers).map(TestTar::bytes).toList(),
                UnaryOperator.identity(),
                COMPRESSIONS);
        build(node(), TestImage.REPOSITORY + "v1");
        List<String> tree = tree();
        if (ENROOT.isPresent()) {
            assertEqualsEnroots(tree, importWithEnroot("v1").orElseThrow(), "enroot");
        }
        return withoutEtc(tree);
    }

    private static String hash(String content) {
        return "|=|" + Digest.of(content.getBytes(ISO_8859_1)).hex().substring(0, 12);
    }

    @Test
    void layersMergeAsWithEnroot() throws Exception {
        TestTar repeated = new TestTar().file("again", "a");
        TestTar lower = new TestTar()
                .folder("dev")
                .device("dev/null")
                .file("./dev/file", "omitted")
                .folder("tmp")
                .mode(01777)
                .folder("closed")
                .mode(0)
                .folder("usr")
                .link("lib", "usr")
                .file("opaque/old", "old")
                .file("gone/old", "old")
                .file("stays", "s")
                .mode(0)
                .pax(Map.of("SCHILY.xattr.user.a", "dropped", "uid", "1000", "mtime", "1500000000.9"))
                .file("first", "linked")
                .mode(04011)
                .hardLink("second", "first")
                .hardLink("third", "./first")
                .file("own", "old")
                .hardLink("own-link", "own")
                .file("own", "new")
                .entry('6', "pipe", "", "");
        TestTar upper = new TestTar()
                .file("opaque/new", "new")
                .file("opaque/.wh..wh..opq", "")
                .file(".wh..wh..opq", "")
                .file(".wh.gone", "")
                .file(".wh.again", "")
                .file("first", "new")
                .file("lib/f", "f")
                .link("tmp/link", "../first");

        assertThat(treeOf(repeated, lower, upper, repeated))
                .containsExactlyInAnyOrder(
                        ".|d|755|0:0",
                        "./dev|d|755|0:0",
                        "./closed|d|700|0:0",
                        "./usr|d|755|0:0",
                        "./tmp|d|755|0:0",
                        "./tmp/link|l|777|0:0|1|0|../first",
                        "./lib|d|755|0:0",
                        "./lib/f|f|644|0:0|1|0|",
                        "./lib/f" + hash("f"),
                        "./opaque|d|755|0:0",
                        "./opaque/new|f|644|0:0|1|0|",
                        "./opaque/new" + hash("new"),
                        "./stays|f|400|0:0|1|0|",
                        "./stays" + hash("s"),
                        "./again|f|644|0:0|1|0|",
                        "./again" + hash("a"),
                        "./first|f|644|0:0|1|0|",
                        "./first" + hash("new"),
                        "./second|f|4511|0:0|2|1500000000|",
                        "./second" + hash("linked"),
                        "./third|f|4511|0:0|2|1500000000|",
                        "./third" + hash("linked"),
                        "./own|f|644|0:0|1|0|",
                        "./own" + hash("new"),
                        "./own-link|f|644|0:0|1|0|",
                        "./own-link" + hash("old"),
                        "./pipe|p|644|0:0|1|0|");
    }

    @Test
    void largeFoldersAndFilesSpanBlocks() throws Exception {
        Random random = new Random(1);
        TestTar layer = new TestTar();
        List<String> expected = new ArrayList<>(List.of(".|d|755|0:0", "./big|d|755|0:0", "./links|d|755|0:0"));
        List<Integer> sizes = List.of((128 << 10) - 1, 128 << 10, (128 << 10) + 1, 3 << 20);
        for (int i = 0; i < 3_000; i++) {
            String name = "big/" + i + "n".repeat(random.nextInt(250));
            String content = TestLayers.text(random, i < sizes.size() ? sizes.get(i) : random.nextInt(100));
            layer.file(name, content);
            expected.addAll(List.of("./" + name + "|f|644|0:0|1|0|", "./" + name + hash(content)));
        }
        layer.file("links/0", "");
        for (int i = 0; i < 600; i++) { // more than share one header
            layer.hardLink("links/" + (i + 1), "links/0");
        }
        for (int i = 0; i <= 600; i++) {
            expected.addAll(List.of("./links/" + i + "|f|644|0:0|601|0|", "./links/" + i + hash("")));
        }

        assertThat(treeOf(layer)).isEqualTo(expected.stream().sorted().toList());
    }

    /** Keeps names, types, targets and contents. containerd keeps owners and exact modes, and overlayfs counts hidden links. */
    private static List<String> comparableWithContainerd(List<String> tree) {
        return withoutEtc(tree).stream()
                .map(line -> line.replaceFirst("(\\|[dfl])\\|\\d+\\|\\d+:\\d+(\\|\\d+\\|\\d+)?", "$1"))
                .toList();
    }

    private static int images() {
        return (int) Math.max(1, IMAGES * Double.parseDouble(System.getenv().getOrDefault("RINGPULL_TEST_SCALE", "1")));
    }

    private String pushRandom(int number, Style style) throws IOException {
        long seed = Long.getLong("ringpull.seed", 1) * 1_000_000 + number;
        RandomLayers layers = new RandomLayers(new Random(seed), style, temp.resolve("outside"));
        String tag = style + "-" + seed;
        TestImage.push(
                ring.registry(),
                tag,
                Stream.of(true, false, false).map(layers::next).toList(),
                UnaryOperator.identity(),
                COMPRESSIONS);
        return tag;
    }

    @Test
    void generatedLayersHaveTheTreeOfContainerdAndOfEnroot() throws Exception {
        LocalNode node = node();
        int compared = 0;
        try (Containerd containerd = Containerd.start(temp.resolve("c"))) {
            containerd.direct(LocalRing.REGISTRY, ring.registry().url());
            for (int number = 0; number < images(); number++) {
                String tag = pushRandom(number, Style.ORDINARY);
                String name = TestImage.REPOSITORY + tag;
                build(node, name);
                List<String> tree = tree();
                containerd.pull(ImageName.parse(name));
                assertThat(comparableWithContainerd(tree))
                        .as(tag)
                        .containsExactlyElementsOf(comparableWithContainerd(
                                list("ctr --address " + containerd.socket() + " images mount", name)));
                compared += ENROOT.isPresent() ? compareWithEnroot(tree, tag) : 1;
            }
        }
        assertThat(compared).isPositive();
    }

    private int compareWithEnroot(List<String> tree, String tag) throws IOException, InterruptedException {
        Optional<Path> image = importWithEnroot(tag);
        if (image.isPresent()) {
            assertEqualsEnroots(tree, image.get(), tag);
        }
        return image.isPresent() ? 1 : 0;
    }

    @Test
    void oddLayersAreDeclinedOrReadable() throws Exception {
        LocalNode node = node();
        int built = 0;
        for (int number = 0; number < 4 * images(); number++) {
            String tag = pushRandom(number, Style.ODD);
            Ran ran = pull(node, TestImage.REPOSITORY + tag);
            if (ran.exitCode() != 0) {
                assertThat(ran.err()).contains("cannot make a squashfs file", ": in layer");
                continue;
            }
            built++;
            List<String> tree = tree();
            if (ENROOT.isPresent()) {
                compareWithEnroot(tree, tag);
            }
        }
        assertThat(built).isPositive();
    }

    @Test
    void theFilesInEtcApplyTheConfig() throws Exception {
        Path work = temp.resolve("work dir");
        String settings = """
            "config": {"Env": ["A=1", "B=it's $HOME"], "Volumes": {"/b": {}, "/a": {}}, "Labels": {"l": "one\\nexit 7"},
              "WorkingDir": "%s", "Entrypoint": ["sh", "-c", "pwd; printf '<%%s>' \\"$@\\"", "name"], "Cmd": ["it's", "", "$A b"]}, "os"\
            """.formatted(work);
        TestTar layer = new TestTar().file("etc/environment", "OLD=1").file("etc/kept", "");
        TestImage.push(ring.registry(), "v1", List.of(layer.bytes()), config -> config.replace("\"os\"", settings));
        build(node(), TestImage.REPOSITORY + "v1");
        List<Path> images = new ArrayList<>(List.of(file()));
        if (ENROOT.isPresent()) {
            images.add(importWithEnroot("v1").orElseThrow());
            assertEqualsEnroots(tree(), images.getLast(), "enroot");
        }

        String apptainer =
                "for f in \"$1\"/env/*.sh; do . \"$f\"; done; printenv B LD_LIBRARY_PATH; cd /; \"$1\"/runscript";
        assertThat(output(
                        "env",
                        "-i",
                        "sh",
                        "-c",
                        apptainer,
                        "sh",
                        extract(file()).resolve(".singularity.d")))
                .isEqualTo("it's $HOME\n/.singularity.d/libs\n/\n<it's><><$A b>");

        for (Path image : images) {
            Path root = extract(image);
            assertThat(root.resolve("etc/kept")).exists();
            assertThat(Path.of(root + work.toString())).isDirectory();
            assertThat(root.resolve("etc/environment")).hasContent("A=1\nB=it's $HOME");
            assertThat(Files.readAllLines(root.resolve("etc/fstab")))
                    .containsExactly(
                            "${ENROOT_ROOTFS}/a /a none x-create=dir,bind,rw,nosuid,nodev",
                            "${ENROOT_ROOTFS}/b /b none x-create=dir,bind,rw,nosuid,nodev");
            Path local = root.resolve("etc/rc.local");
            Path script = Files.writeString(
                    temp.resolve("rc"),
                    Files.readString(root.resolve("etc/rc")).replace("/etc/rc.local", local.toString()));
            assertThat(output("sh", script)).isEqualTo(work + "\n<it's><><$A b>");
            assertThat(output("sh", script, "x y")).isEqualTo(work + "\n<x y>");
            Files.writeString(local, "exec \"$@\""); // as pyxis does
            assertThat(output("sh", script, "pwd")).isEqualToIgnoringNewLines(work.toString());
        }
    }
}
