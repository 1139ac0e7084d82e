package ringpull.volume.folder;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.Digest;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.ManifestJson;
import ringpull.e2e.NeedsPrograms;
import ringpull.volume.disk.TargetFolder;
import ringpull.volume.folder.PlacedLayer.State;
import ringpull.volume.list.ArtifactLayer;
import ringpull.volume.list.ArtifactLayers;
import ringpull.volume.list.ArtifactSource;

/** Layers as strangers may have made them, and archives as the host's tar writes them. */
class LayerWriterTest {
    private static final String TITLE = "org.opencontainers.image.title";
    private static final String RAW = "application/vnd.cncf.model.weight.v1.raw";
    private static final byte[] BYTES = "weights".getBytes(StandardCharsets.UTF_8);

    @TempDir
    Path temp;

    private final Map<Digest, byte[]> blobs = new HashMap<>();
    private Path target;

    @BeforeEach
    void folders() throws IOException {
        target = temp.resolve("target");
        Files.createDirectories(temp.resolve("outside"));
        Files.createDirectories(temp.resolve("made"));
    }

    private ContentPart part(byte[] bytes, String mediaType) {
        Digest digest = Digest.of(bytes);
        blobs.put(digest, bytes);
        return new ContentPart(digest, bytes.length, mediaType, ContentPart.Role.LAYER, "", false);
    }

    private PlacedLayer write(byte[] bytes, String mediaType, Map<String, String> annotations)
            throws IOException, InterruptedException {
        ArtifactLayer layer = ArtifactLayer.of(List.of(part(bytes, mediaType)), List.of(annotations))
                .getFirst();
        try (TargetFolder folder = TargetFolder.open(target)) {
            return new LayerWriter(folder)
                    .write(layer, _ -> stored(layer.part().digest()), _ -> {})
                    .layer();
        }
    }

    private ArtifactSource.Content stored(Digest digest) {
        return new ArtifactSource.Content() {
            @Override
            public Optional<Path> stored() {
                return Optional.of(temp.resolve("store"));
            }

            @Override
            public InputStream open() {
                return new ByteArrayInputStream(blobs.getOrDefault(digest, new byte[0]));
            }

            @Override
            public void close() {}
        };
    }

    private List<String> written() throws IOException {
        try (Stream<Path> files = Files.walk(target)) {
            return files.filter(file -> !Files.isDirectory(file, LinkOption.NOFOLLOW_LINKS))
                    .map(file -> target.relativize(file).toString())
                    .sorted()
                    .toList();
        }
    }

    @ParameterizedTest
    @CsvSource({
        "org.opencontainers.image.title, application/octet-stream,           a/b.bin",
        "org.cncf.model.filepath,        application/vnd.cncf.model.doc.raw, a/b.bin",
        "org.cnai.model.filepath,        application/vnd.docker.ai.gguf.v3,  a/b.bin",
        "any,                            application/vnd.docker.ai.gguf.v3,  model.gguf"
    })
    void aFileHasTheNameThatItsToolGaveIt(String annotation, String mediaType, String name) throws Exception {
        PlacedLayer placed = write(BYTES, mediaType, Map.of(annotation, "a/b.bin"));

        assertThat(placed.state()).as(placed.note()).isEqualTo(State.COPIED);
        assertThat(written()).containsExactly(name);
        assertThat(target.resolve(name)).hasBinaryContent(BYTES);
    }

    @ParameterizedTest
    @ValueSource(strings = {"../evil", "a/../../evil", "/evil", "link/evil", "link", "a\nb", ".", "folder"})
    void noNameLeadsOutOfTheFolderOrReplacesAnything(String name) throws Exception {
        Files.createDirectories(target.resolve("folder"));
        Files.createSymbolicLink(target.resolve("link"), temp.resolve("outside"));

        PlacedLayer placed = write(BYTES, RAW, Map.of(TITLE, name));

        assertThat(placed.state().isFailure()).as("%s", placed).isTrue();
        assertThat(written()).containsExactly("link");
        assertThat(temp.resolve("outside")).isEmptyDirectory();
        assertThat(temp.resolve("evil")).doesNotExist();
    }

    @Test
    void whatIsThereIsComparedAndStays() throws Exception {
        write(BYTES, RAW, Map.of(TITLE, "same"));
        write(new byte[BYTES.length], RAW, Map.of(TITLE, "other"));

        assertThat(write(BYTES, RAW, Map.of(TITLE, "same")).state()).isEqualTo(State.SAME);
        assertThat(write(BYTES, RAW, Map.of(TITLE, "other")).state()).isEqualTo(State.DIFFERS);
        assertThat(target.resolve("other")).hasBinaryContent(new byte[BYTES.length]);
    }

    @Test
    void wrongBytesGetNoName() throws Exception {
        blobs.clear();
        ContentPart part = part(BYTES, RAW);
        blobs.put(part.digest(), new byte[BYTES.length]);
        try (TargetFolder folder = TargetFolder.open(target)) {
            PlacedLayer placed = new LayerWriter(folder)
                    .write(ArtifactLayers.file("x", part).layer(), _ -> stored(part.digest()), _ -> {})
                    .layer();

            assertThat(placed.state()).isEqualTo(State.FAILED);
        }
        assertThat(written()).isEmpty();
    }

    /** What the host's tar makes of the folder {@code made}. */
    private byte[] tar(String... options) throws IOException, InterruptedException {
        Path archive = temp.resolve("archive");
        List<String> command = Stream.concat(
                        Stream.of("tar", "-C", temp.resolve("made").toString(), "-cf", archive.toString()),
                        Stream.of(options))
                .toList();
        assertThat(new ProcessBuilder(command).inheritIO().start().waitFor()).isZero();
        return Files.readAllBytes(archive);
    }

    @ParameterizedTest
    @ValueSource(strings = {"--format=ustar", "--format=gnu", "--format=pax"})
    void aFolderOfOrasIsUnpacked(String format) throws Exception {
        String deep = "model/" + "long-name/".repeat(12) + "config.json";
        Path made = temp.resolve("made");
        Files.createDirectories(made.resolve(deep).resolveSibling(""));
        Files.write(made.resolve(deep), BYTES);
        Files.write(made.resolve("model/empty"), new byte[0]);
        Files.write(made.resolve("model/large"), new byte[300_000]);
        byte[] archive = tar(format, "-z", "model");
        Map<String, String> annotations = Map.of(TITLE, "model", "io.deis.oras.content.unpack", "true");

        PlacedLayer placed = write(archive, "application/vnd.oci.image.layer.v1.tar+gzip", annotations);
        PlacedLayer again = write(archive, "application/vnd.oci.image.layer.v1.tar+gzip", annotations);

        assertThat(placed.state()).as(placed.note()).isEqualTo(State.UNPACKED);
        assertThat(written()).containsExactly("model/empty", "model/large", deep);
        assertThat(target.resolve(deep)).hasBinaryContent(BYTES);
        assertThat(target.resolve("model/large")).hasBinaryContent(new byte[300_000]);
        assertThat(again.state()).isEqualTo(State.SAME);
    }

    @ParameterizedTest
    @CsvSource({
        "s#^file#../evil#,      a name with ..",
        "s#^file#/evil#,        begins with /",
        "s#^file#other/evil#,   outside of model",
        "s#^file#model/link/x#, may lead out of the folder"
    })
    void anArchiveStaysInItsFolder(String renamed, String why) throws Exception {
        Path made = temp.resolve("made");
        Files.createDirectories(made.resolve("model"));
        Files.createSymbolicLink(made.resolve("model/link"), temp.resolve("outside"));
        Files.write(made.resolve("file"), BYTES);
        byte[] archive = tar("-P", "--transform", renamed, "model", "file");

        PlacedLayer placed =
                write(archive, "application/x-tar", Map.of(TITLE, "model", "io.deis.oras.content.unpack", "true"));

        assertThat(placed.state()).isEqualTo(State.FAILED);
        assertThat(placed.note()).contains(why);
        assertThat(temp.resolve("outside")).isEmptyDirectory();
        assertThat(temp.resolve("evil")).doesNotExist();
        assertThat(target.resolve("other")).doesNotExist();
    }

    @Test
    void anArchiveOfKitOpsHasItsFilesNames() throws Exception {
        Files.write(temp.resolve("made/model.onnx"), BYTES);

        PlacedLayer placed = write(tar("model.onnx"), "application/vnd.kitops.modelkit.model.v1.tar", Map.of());

        assertThat(placed.note()).isEqualTo("files written: 1, already there: 0");
        assertThat(written()).containsExactly("model.onnx");
    }

    @ParameterizedTest
    @ValueSource(strings = {"--format=gnu", "--format=pax"})
    @NeedsPrograms("zstd")
    void linksAndZstdAreUnpacked(String format) throws Exception {
        String name = "long".repeat(40);
        Path file = Files.write(temp.resolve("made/" + name), BYTES);
        Path folder = Files.createDirectory(temp.resolve("made/snapshot"));
        Files.createSymbolicLink(folder.resolve("soft"), Path.of("../" + name));
        Files.createLink(folder.resolve("hard"), file);
        byte[] archive = tar(format, "--zstd", name, "snapshot");
        String type = "application/vnd.cncf.model.weight.v1.tar+zstd";

        assertThat(write(archive, type, Map.of()).note()).isEqualTo("files written: 3, already there: 0");

        assertThat(target.resolve("snapshot/soft")).isSymbolicLink().hasBinaryContent(BYTES);
        assertThat(Files.isSameFile(target.resolve("snapshot/hard"), target.resolve(name)))
                .isTrue();
        assertThat(write(archive, type, Map.of()).state()).isEqualTo(State.SAME);
    }

    @ParameterizedTest
    @ValueSource(strings = {"../../outside", "up/../outside", "./.././..", "/"})
    void noLinkLeadsOutOfTheFolder(String link) throws Exception {
        Path folder = Files.createDirectory(temp.resolve("made/a"));
        Files.createSymbolicLink(folder.resolve("up"), Path.of(".."));
        Files.createSymbolicLink(folder.resolve("out"), Path.of(link));

        PlacedLayer placed = write(tar("a"), "application/vnd.kitops.modelkit.model.v1.tar", Map.of());

        assertThat(placed.state()).isEqualTo(State.FAILED);
        assertThat(written()).containsExactly("a/up");
    }

    @Test
    void aCompressedRawLayerIsDecompressedAndMayBeExecutable() throws Exception {
        ByteArrayOutputStream packed = new ByteArrayOutputStream();
        try (GZIPOutputStream gzip = new GZIPOutputStream(packed)) {
            gzip.write(BYTES);
        }
        String type = "application/vnd.kitops.modelkit.code.v1.raw+gzip";
        Map<String, String> annotations =
                Map.of("org.cncf.model.filepath", "run", "org.cncf.model.file.metadata+json", "{\"mode\":493}");

        write(packed.toByteArray(), type, annotations);

        assertThat(target.resolve("run")).hasBinaryContent(BYTES).isExecutable();
        assertThat(write(packed.toByteArray(), type, annotations).state()).isEqualTo(State.SAME);
    }

    @ParameterizedTest
    @CsvSource({"384, rw-------", "2496, rwx------", "256, rw-------"})
    void aFileOfAModelPackGetsItsPermissions(int mode, String permissions) throws Exception {
        write(
                BYTES,
                RAW,
                Map.of("org.cncf.model.filepath", "a", "org.cncf.model.file.metadata+json", "{\"mode\":" + mode + "}"));

        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(target.resolve("a"))))
                .isEqualTo(permissions);
        assertThat((int) Files.getAttribute(target.resolve("a"), "unix:mode") & 07000)
                .isZero();
    }

    @Test
    void everySkippedEntryIsNamed() throws Exception {
        Files.createSymbolicLink(temp.resolve("made/one"), Path.of("/"));
        Files.createSymbolicLink(temp.resolve("made/two"), Path.of(".."));

        PlacedLayer placed = write(tar("one", "two"), "application/vnd.docker.ai.dir.tar", Map.of());

        assertThat(placed.note()).contains("one is a link", "two is a link");
    }

    @Test
    void anEmptyFolderOfAddIsCreated() throws Exception {
        write(new byte[0], "application/octet-stream", Map.of(TITLE, "a/empty", "io.deis.oras.content.unpack", "true"));

        assertThat(target.resolve("a/empty")).isEmptyDirectory();
    }

    @Test
    void aPackedFileThatDiffersFromItsLineGetsNoName() throws Exception {
        byte[] bytes = {0, 1};
        String digits = Digest.of(new byte[1]).hex();
        List<ArtifactLayer> files = ArtifactLayer.of(
                List.of(part(bytes, ManifestJson.PACK_TYPE)),
                List.of(Map.of("ringpull.files", digits + " 1 0 - right\n" + digits + " 1 0 - wrong\n")));

        try (TargetFolder folder = TargetFolder.open(target)) {
            for (ArtifactLayer file : files) {
                var _ = new LayerWriter(folder)
                        .write(file, _ -> new InMemory(bytes, file.packOffset().orElseThrow(), 1), _ -> {});
            }
        }

        assertThat(written()).containsExactly("right");
    }
}
