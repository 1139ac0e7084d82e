package ringpull.cli.content;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.delta.Checkpoints;
import ringpull.inprocess.LocalNode;
import ringpull.inprocess.LocalRing;
import ringpull.jobs.local.AddClient;
import ringpull.transport.Await;
import ringpull.volume.list.FolderFiles;
import ringpull.volume.list.TreeRules;

/** {@code ringpull add} of a checkpoint that is still being saved. */
class FileUploadTest {
    private static LocalRing ring;
    private static LocalNode node;

    @TempDir
    Path temp;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        ring = LocalRing.plain(directory);
        node = ring.grow(1).getFirst();
    }

    @AfterAll
    static void stop() {
        ring.close();
    }

    private Path step(String name) throws IOException {
        Path folder = Files.createDirectory(temp.resolve(name));
        Files.writeString(folder.resolve("a"), name);
        Files.writeString(folder.resolve("b"), name);
        return folder;
    }

    private void change(String how, Path latest) throws IOException, InterruptedException {
        Path a = latest.resolve("a");
        switch (how) {
            case "link" -> Files.move(Files.createSymbolicLink(temp.resolve("next"), step("two")), latest, ATOMIC_MOVE);
            case "replace" -> Files.move(step("two").resolve("a"), a, ATOMIC_MOVE);
            case "rewrite" -> {
                FileTime modified = Files.getLastModifiedTime(a);
                Object changed = Files.getAttribute(a, "unix:ctime");
                Await.until("the clock's next tick", () -> {
                    Files.setLastModifiedTime(Files.writeString(a, "two"), modified);
                    return !Files.getAttribute(a, "unix:ctime").equals(changed);
                });
            }
            case "create" -> Files.writeString(latest.resolve("c"), "late");
            case "mkdir" -> Files.createDirectory(latest.resolve("c"));
            case "remove read" -> Files.delete(a);
            default -> Files.delete(latest.resolve("b"));
        }
    }

    @ParameterizedTest
    @CsvSource({
        "link,          b changed",
        "replace,       a changed",
        "rewrite,       a changed",
        "create,        c appeared",
        "mkdir,         c appeared",
        "remove read,   a vanished",
        "remove unread, b vanished"
    })
    void aChangeBetweenTwoFilesFailsAndNamesTheFile(String how, String message) throws Exception {
        Path latest = Files.createSymbolicLink(temp.resolve("latest"), step("one"));
        AtomicInteger files = new AtomicInteger();
        // The command prints a line after each file.
        PrintWriter afterEachFile = new PrintWriter(Writer.nullWriter()) {
            @Override
            public void println(String line) {
                try {
                    if (files.incrementAndGet() == 1) {
                        change(how, latest);
                    }
                } catch (IOException | InterruptedException e) {
                    throw new AssertionError(e);
                }
            }
        };

        try (AddClient port = AddClient.connect(node.socket())) {
            FileUpload adding = new FileUpload(port, Optional.of(afterEachFile), false);
            assertThatThrownBy(() -> adding.store(FolderFiles.of(latest, TreeRules.DEFAULT)))
                    .isInstanceOf(FolderFiles.Changed.class)
                    .hasMessageStartingWith(latest + "/" + message);
        }
    }

    @Test
    void aNewHardLinkIsNoChange() throws Exception {
        Path folder = step("one");
        String root = add(folder);
        FolderFiles found = FolderFiles.of(folder, TreeRules.DEFAULT);
        Object changed = Files.getAttribute(folder.resolve("a"), "unix:ctime");
        Await.until("the clock's next tick", () -> {
            Files.deleteIfExists(temp.resolve("second"));
            return !Files.getAttribute(Files.createLink(temp.resolve("second"), folder.resolve("a")), "unix:ctime")
                    .equals(changed);
        });

        try (AddClient port = AddClient.connect(node.socket())) {
            assertThat(new FileUpload(port, Optional.empty(), false)
                            .store(found)
                            .root())
                    .hasToString(root);
        }
    }

    @Test
    void anIncompleteCheckpointDoesNotMoveItsName() throws Exception {
        byte[] shard = Checkpoints.safetensors("", Map.of("w", new byte[1000]));
        Path file = Files.write(temp.resolve("model.safetensors"), shard);
        String whole = node.ringpull("add", temp.toString(), "--name", "cut", "--json")
                .json()
                .path("root")
                .asText();
        Files.write(file, Arrays.copyOf(shard, 500));

        Ran refused = node.run("add", temp.toString(), "--name", "cut");

        assertThat(refused.exitCode()).isOne();
        assertThat(refused.err()).contains("ring://cut was not changed", "is truncated", "--allow-incomplete");
        assertThat(node.ringpull("ls", "ring://cut", "--json").json().findValuesAsText("version"))
                .containsOnly(whole);
        assertThat(node.ringpull("add", temp.toString(), "--name", "cut", "--allow-incomplete")
                        .err())
                .contains("is truncated");
    }

    @Test
    void truncatedShardsAndMissingShardsAreWarnings() throws Exception {
        byte[] shard = Checkpoints.safetensors("", Map.of("w", new byte[1000]));
        Path folder = Files.createDirectory(temp.resolve("unet"));
        Files.write(folder.resolve("1.safetensors"), shard);
        Files.writeString(temp.resolve("other.safetensors"), "another format");
        Files.writeString(folder.resolve("model.safetensors.index.json"), """
            {"metadata": {"format": "pt"}, "weight_map": {"w": "1.safetensors", "v": "2.safetensors"}}
            """);
        assertThat(node.ringpull("add", temp.toString()).err())
                .contains("missing: 2.safetensors.")
                .hasLineCount(1);

        for (int sizeBytes : new int[] {0, 12, shard.length - 1}) {
            Files.write(folder.resolve("2.safetensors"), Arrays.copyOf(shard, sizeBytes));
            Ran ran = node.ringpull("add", temp.toString(), "--json");
            assertThat(ran.err()).contains("2.safetensors is truncated").hasLineCount(1);
            assertThat(ran.json().path("warnings")).hasSize(1);
        }

        Files.write(folder.resolve("2.safetensors"), shard);
        assertThat(node.ringpull("add", temp.toString()).err()).isEmpty();
    }

    @Test
    void theExecutableBitIsKeptAndChangesNoOtherDigest() throws Exception {
        Path folder = step("one");
        Files.move(folder.resolve("b"), folder.resolve("b.gguf")); // a model's folder has no times
        String plain = """
            {"schemaVersion":2,"mediaType":"application/vnd.oci.image.manifest.v1+json",\
            "artifactType":"application/vnd.unknown.artifact.v1","config":{"mediaType":\
            "application/vnd.oci.empty.v1+json","digest":"%s","size":2},"layers":[\
            {"mediaType":"application/octet-stream","digest":"%2$s","size":3,\
            "annotations":{"org.opencontainers.image.title":"a"}},\
            {"mediaType":"application/octet-stream","digest":"%2$s","size":3,\
            "annotations":{"org.opencontainers.image.title":"b.gguf"}}]}\
            """.formatted(digest("{}"), digest("one"));
        assertThat(add(folder)).isEqualTo(digest(plain));

        Files.setAttribute(folder.resolve("a"), "unix:mode", 0744);
        String root = add(folder);
        Path to = temp.resolve("to");
        node.ringpull("pull", root, "--to", to.toString());

        assertThat(to.resolve("a")).isExecutable();
        assertThat(Files.isExecutable(to.resolve("b.gguf"))).isFalse();
        assertThat(add(to)).isEqualTo(root);
    }

    private static String add(Path folder) {
        return node.ringpull("add", folder.toString(), "--json")
                .json()
                .path("root")
                .asText();
    }

    private static String digest(String text) {
        return Digest.of(text.getBytes(UTF_8)).toString();
    }
}
