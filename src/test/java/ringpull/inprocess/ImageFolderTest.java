package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.TestImage.REPOSITORY;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.core.tar.TestTar;
import ringpull.demo.SampleImage;

/** {@code pull --to} of an image for containers. */
class ImageFolderTest extends FolderFixture {
    private String push(String tag, TestTar... layers) throws IOException {
        var _ = TestImage.push(ring.registry(), tag, layers);
        return REPOSITORY + tag;
    }

    private List<String> tree() throws IOException {
        Path top = to.toRealPath();
        List<String> lines = new ArrayList<>();
        try (Stream<Path> all = Files.walk(top)) {
            for (Path path : all.skip(1).toList()) {
                lines.add(top.relativize(path)
                        + (Files.isSymbolicLink(path)
                                ? " -> " + Files.readSymbolicLink(path)
                                : Files.isDirectory(path) ? "/" : "=" + Files.readString(path)));
            }
        }
        return lines;
    }

    private static void assertFails(Ran ran, int exitCode, String fragment) {
        assertThat(ran.exitCode()).as(ran.toString()).isEqualTo(exitCode);
        assertThat(ran.err()).contains(fragment);
    }

    @Test
    void layersApplyInOrder() throws IOException {
        String image = push(
                "v1",
                new TestTar()
                        .device("dev/null")
                        .file("bin/caf\351\n", "odd")
                        .file("models/replaced", "old")
                        .file("models/removed/a", "")
                        .file("models/opaque/old", "")
                        .file("models/wasFolder/a", "")
                        .file("models/wasFile", "")
                        .file("models/again/old", ""),
                new TestTar()
                        .file("./models/replaced", "first")
                        .hardLink("models/kept", "models/replaced")
                        .file("/models/replaced", "new")
                        .file("models/.wh.removed", "")
                        .file("models/opaque/new", "")
                        .file("models/opaque/.wh..wh..opq", "")
                        .file("models/wasFolder", "file")
                        .folder("models/wasFile")
                        .file("models/.wh.again", ""),
                new TestTar()
                        .file("models/again/new", "")
                        .file("models/run", "#!")
                        .hardLink("models/start", "models/run")
                        .mode(06755));

        pull(image, "--path=/models/");

        List<String> expected = List.of(
                "replaced=new",
                "kept=first",
                "opaque/",
                "opaque/new=",
                "wasFolder=file",
                "wasFile/",
                "again/",
                "again/new=",
                "run=#!",
                "start=#!");
        assertThat(tree()).containsExactlyInAnyOrderElementsOf(expected);
        assertThat(inode(to.resolve("run"))).isEqualTo(inode(to.resolve("start")));
        assertThat((int) Files.getAttribute(to.resolve("run"), "unix:mode") & 07700)
                .isEqualTo(0700);
        assertThat(pull(image, "--path=models", "--json")
                        .json()
                        .at("/to/files/0/state")
                        .asText())
                .isEqualTo("same");
        Files.writeString(to.resolve("replaced"), "mine");
        Files.delete(to.resolve("start"));
        assertFails(tryPull(image, "--path=models"), 1, "replaced exists with different content");
        assertThat(tree())
                .hasSize(expected.size() - 1)
                .contains("replaced=mine")
                .doesNotContain("start=#!");
    }

    @Test
    void linksKeepTheirContentAndStayInTheFolder() throws IOException {
        String image = push(
                "v1",
                new TestTar()
                        .file("cache/blobs/1", "weights")
                        .file("shared/vocab", "words")
                        .link("shared/same", "vocab")
                        .device("dev/null")
                        .link("models", "/cache/snapshot")
                        .link("cache/snapshot/w", "../blobs/1")
                        .hardLink("cache/snapshot/hard", "cache/blobs/1"),
                new TestTar()
                        .link("cache/snapshot/plain", "w")
                        .link("cache/snapshot/a/absolute", "/models/config")
                        .file("cache/snapshot/config", "{}")
                        .link("cache/snapshot/tokenizer", "/shared")
                        .link("cache/snapshot/host", "/etc/passwd")
                        .link("cache/snapshot/log", "/dev/null")
                        .link("cache/snapshot/loop", "/models/loop")
                        .link("cache/snapshot/a/around", "../../snapshot"));

        pull(image, "--path=/models", "--atomic");

        assertThat(tree())
                .containsExactlyInAnyOrder(
                        "w=weights",
                        "hard=weights",
                        "plain -> w",
                        "config={}",
                        "a/",
                        "a/absolute -> ../config",
                        "a/around -> ..",
                        "tokenizer/",
                        "tokenizer/vocab=words",
                        "tokenizer/same=words");
        pull(image, "--path=/shared", "--atomic");
        assertThat(tree()).containsExactlyInAnyOrder("vocab=words", "same -> vocab");
    }

    @Test
    void noEntryIsWrittenOutsideTheFolder() throws IOException {
        Path outside = Files.createDirectories(temp.resolve("outside"));
        String image = push(
                "v1",
                new TestTar()
                        .link("out", outside.toString())
                        .file("out/a", "")
                        .file("../../outside/b", "")
                        .link("up", "../../outside"),
                new TestTar().file("up/c", "").file(outside + "/d", ""));

        pull(image);

        assertThat(outside).isEmptyDirectory();
        assertThat(to.resolve("out").toRealPath()).startsWith(to).isDirectoryContaining("glob:**/a");
        assertThat(tree()).contains("outside/b=", "up/c=");
    }

    @Test
    void aRefusedImageLeavesNothing() throws IOException {
        TestTar crowded = new TestTar();
        for (int i = 0; i < 800; i++) {
            crowded.file(i + "/d".repeat(400), "");
        }
        Map<String, TestTar> causes = Map.of(
                "no folder /models; / has data",
                        new TestTar().file("data/a", "").file(".wh.models", ""),
                "hard link", new TestTar().hardLink("models/b", "models/a"),
                "not a folder", new TestTar().file("models/b", "").file("models/b/c", ""),
                "contains it", new TestTar().link("models/root", "/"),
                "whiteout", new TestTar().file("models/.wh...", ""),
                "UTF-8", new TestTar().file("models/caf\351", ""),
                "100 levels", new TestTar().file("models" + "/d".repeat(101), ""),
                "4096 characters", new TestTar().file("d".repeat(5000), ""),
                "300000 entries", crowded,
                "inflates", new TestTar().pax(Map.of("size", "" + (1L << 40))).file("zeros", ""));
        int count = 0;
        for (Map.Entry<String, TestTar> cause : causes.entrySet()) {
            String image = push("v" + count++, new TestTar().file("models/a", "a"), cause.getValue(), new TestTar());

            assertFails(tryPull(image, "--path=/models"), 1, cause.getKey());
            assertThat(tree()).as(cause.getKey()).isEmpty();
        }
        assertFails(tryPull(push("device", new TestTar().device("null"))), 1, "null is a device");
        assertThat(tree()).isEmpty();
    }

    @Test
    void anIndexGivesTheImageOfOnePlatform() throws IOException {
        TestImage own = TestImage.push(ring.registry(), "own", new TestTar().file("own", ""));
        TestImage other = TestImage.push(ring.registry(), "other", new TestTar().file("other", ""));
        ring.registry()
                .tag("both", """
                    {"schemaVersion": 2, "manifests": [%s, %s]}
                    """.formatted(other.forPlatform("s390x"), own.forPlatform(SampleImage.hostArchitecture()))
                        .getBytes(UTF_8));

        assertFails(tryPull(REPOSITORY + "both", "--platform=all"), 1, "name one platform");
        pull(REPOSITORY + "both");
        assertThat(tree()).containsExactly("own=");
        pull(REPOSITORY + "both", "--platform=linux/s390x");
        assertThat(tree()).containsExactlyInAnyOrder("own=", "other=");
    }

    @Test
    void aPathNeedsAnImage() {
        ring.registry().add("{}".getBytes(UTF_8));
        ring.registry().tag("artifact", MountFixture.manifest(MountFixture.layer(WEIGHTS, "w", false)));

        assertFails(tryPull(REPOSITORY + "artifact", "--path=/"), 1, "this is an artifact");
        assertFails(tryPull(NAME, "--path=/models"), 2, "use include");
        assertFails(tryPull(REPOSITORY + "v1", "--path=../models"), 2, "such as /models");
        assertFails(node.run("pull", REPOSITORY + "v1", "--path=/models"), 2, "needs --to");
    }
}
