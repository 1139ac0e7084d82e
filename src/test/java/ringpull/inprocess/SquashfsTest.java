package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static ringpull.inprocess.LocalRing.MIB;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.PullStream;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.config.Config;
import ringpull.core.layer.TestLayers;
import ringpull.core.signature.TestSigner;
import ringpull.core.tar.TestTar;
import ringpull.e2e.NeedsPrograms;
import ringpull.e2e.NeedsRoot;
import ringpull.host.os.TestMount;
import ringpull.transport.Await;
import ringpull.v1.Contents;
import ringpull.v1.FetchRequest;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ResolveRequest;
import ringpull.volume.squashfs.SquashfsImage;

/** Access and failures of {@code pull --squashfs}. {@link SquashfsTreeTest} checks the tree. */
@NeedsPrograms("unsquashfs")
class SquashfsTest extends SquashfsFixture {
    private static final String NAME = TestImage.REPOSITORY + "v1";

    /** Long enough to be inflated in parallel. */
    private static final String LARGE = TestLayers.records(new Random(1), 18 * MIB);

    private LocalNode node(String name) throws IOException, InterruptedException {
        return ring.join(ring.config(name).more(USERS));
    }

    @Test
    void aNameMayHaveTheSyntaxOfEnroot() throws Exception {
        TestImage.push(ring.registry(), "v1", new TestTar().file("file", "content"));
        LocalNode node = node("n1");
        String name = LocalRing.REGISTRY + "#" + LocalRing.REPOSITORY + ":v1";

        for (String typed : List.of(name, "docker://" + name, "docker://" + NAME)) {
            build(node, typed);
            assertThat(extract(file()).resolve("file")).hasContent("content");
            Files.delete(file());
        }
        Ran withLogin = pull(node, "docker://ada:secret@" + name);
        assertThat(withLogin.exitCode()).isEqualTo(2);
        assertThat(withLogin.err()).doesNotContain("secret");
    }

    @Test
    void theFileHasNoDataThatALaterEntryHasDeletedOrReplaced() throws Exception {
        TestImage.push(
                ring.registry(),
                "v1",
                new TestTar()
                        .file("deleted", "secret".repeat(50_000))
                        .file("kept", "first")
                        .file("replaced", "secret")
                        .file("twice", "secret")
                        .file("twice", "second")
                        .file("opaque/file", "secret")
                        .file("linked", "third")
                        .hardLink("link", "linked")
                        .file("folder/file", "secret"),
                new TestTar()
                        .file(".wh.deleted", "")
                        .file("replaced", "fourth")
                        .file("opaque/.wh..wh..opq", "")
                        .file(".wh.linked", "")
                        .file(".wh.folder", ""));

        build(node("n1"), NAME);

        assertThat(Files.readString(file(), StandardCharsets.ISO_8859_1)).doesNotContain("secret");
        Path tree = extract(file());
        Map.of("kept", "first", "twice", "second", "link", "third", "replaced", "fourth")
                .forEach((name, content) -> assertThat(tree.resolve(name)).hasContent(content));
    }

    private static TestTar large() {
        return new TestTar().file("large", LARGE).file("last", "end");
    }

    private void assertHasLarge() throws IOException, InterruptedException {
        Path tree = extract(file());
        assertThat(Digest.of(Files.readAllBytes(tree.resolve("large"))))
                .isEqualTo(Digest.of(LARGE.getBytes(ISO_8859_1)));
        assertThat(tree.resolve("last")).hasContent("end");
    }

    private void assertFails(Ran ran, String why) throws IOException {
        assertThat(ran.exitCode()).as(ran.toString()).isOne();
        assertThat(ran.err()).contains(why);
        assertThat(folder()).isEmptyDirectory();
    }

    private static void assertRefused(ThrowingCallable call, Reason reason) {
        assertThatThrownBy(call)
                .isInstanceOfSatisfying(
                        CommandFailed.class,
                        e -> assertThat(e.is(reason)).as(e.toString()).isTrue());
    }

    private static ControlClient connect(LocalNode node) throws CommandFailed {
        return ControlClient.open(Config.Users.socket(node.socket()));
    }

    private static ResolveRequest request(String name) {
        return ResolveRequest.newBuilder().setName(name).setCopy(true).build();
    }

    private static void fetch(ControlClient user, String name, Digest layer) throws CommandFailed {
        Contents contents = user.resolve(request(name), _ -> {});
        FetchRequest.Blob.Builder blob = FetchRequest.Blob.newBuilder()
                .setRepository(contents.getRepository())
                .setDigest(layer.toString());
        try (PullStream call =
                user.fetch(FetchRequest.newBuilder().setBlob(blob).build(), _ -> {})) {
            call.checkArrived();
        }
    }

    @Test
    void aWrongDiffIdWritesNothing() throws Exception {
        byte[] tar = large().bytes();
        Digest layer = TestImage.push(ring.registry(), "v1", List.of(tar), UnaryOperator.identity())
                .layers()
                .getFirst();
        TestImage.push(
                ring.registry(),
                "wrong",
                List.of(tar),
                config -> config.replace(Digest.of(tar).hex(), "1".repeat(64)));
        LocalNode node = node("n1");
        build(node, NAME);
        Files.delete(file());

        assertFails(pull(node, TestImage.REPOSITORY + "wrong"), layer + ", the tar does not match its diffID");
    }

    @Test
    void aRefusedSizeEndsTheBuildWithoutASecondAttempt() throws Exception {
        TestImage.push(ring.registry(), "v1", large());
        LocalNode node = node("n1");
        build(node, NAME);
        Files.writeString(file(), "earlier");
        List<IOException> refusals = new CopyOnWriteArrayList<>();
        SquashfsImage.Progress limit = new SquashfsImage.Progress() {
            @Override
            public void grows(long sizeBytes, long unwrittenBytes) throws IOException {
                if (sizeBytes > 10 * MIB) {
                    refusals.add(new IOException("too large"));
                    throw refusals.getLast();
                }
            }
        };
        try (ControlClient user = connect(node)) {
            SquashfsImage image = SquashfsImage.resolve(user, request(NAME), _ -> {});
            assertThatThrownBy(() -> image.write(file(), limit))
                    .satisfies(e -> assertThat(refusals).containsExactly((IOException) e));
        }
        assertThat(file()).hasContent("earlier");
    }

    @Test
    void closingTheClientEndsAStalledBuild() throws Exception {
        Digest layer = TestImage.push(ring.registry(), "v1", large()).layers().getFirst();
        ControlClient user = connect(node("n1"));
        SquashfsImage image = SquashfsImage.resolve(user, request(NAME), _ -> {});
        ring.registry().valve().holdAfter(100_000);
        var writing = ring.inBackground(() -> image.write(file(), new SquashfsImage.Progress() {}));
        Await.until(
                "the layer is requested",
                () -> !ring.registry().downloads(layer).isEmpty());

        user.close();

        assertThatThrownBy(writing::get).hasCauseInstanceOf(CommandFailed.class);
        assertThat(folder()).isEmptyDirectory();
    }

    @Test
    void aUserReadsOnlyFetchedLayers() throws Exception {
        List<Digest> layers = TestImage.push(ring.registry(), "v1", large(), new TestTar().file("small", ""))
                .layers();
        Digest layer = layers.getFirst();
        LocalNode node = node("n1");
        build(node, NAME);
        try (ControlClient user = connect(node)) {
            var _ = user.resolve(request(NAME), _ -> {});
            assertRefused(() -> user.read(layer, 0, 10), Reason.FORBIDDEN);
            assertThat(user.lend(layer, true)).isEmpty();

            fetch(user, NAME, layer);
            fetch(user, NAME, layers.getLast());
            assertThat(user.read(layer, Long.MAX_VALUE, 10)).isEmpty();
            assertThatThrownBy(() -> user.read(layer, -1, 10)).hasMessageContaining("not negative");
            assertThat(user.lend(layer, true)).isPresent();
        }
    }

    @Test
    void aPrivateImageNeedsALoginAndItsFileIsPrivate() throws Exception {
        try (TenantRegistry registry = new TenantRegistry()) {
            TestImage.push(registry, "v1", large());
            LocalNode node = ring.join(ring.config("n1")
                    .more(USERS + "[[registry]]\nname = 'tenants.test'\nendpoints = ['" + registry.url() + "']"));
            String name = "tenants.test/secret/app:v1";
            Path login = Files.writeString(
                    Files.createDirectories(temp.resolve(".docker")).resolve("config.json"),
                    "{\"auths\": {\"tenants.test\": {\"username\": \"ada\", \"password\": \"right\"}}}");

            build(node, name);
            assertHasLarge();
            assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file())))
                    .isEqualTo("rw-------");

            Files.delete(login);
            Files.delete(file());
            assertFails(pull(node, name), "docker login");
        }
    }

    /** With 3 MiB the layers take turns, and with less they bypass the store. */
    @ParameterizedTest
    @CsvSource({"3 MiB, 0 %", "1 MiB, 0 %", "100 %, 1000 TB"})
    void aSmallOrFullStoreIsNoObstacle(String share, String minFree) throws Exception {
        ring.close();
        ring = LocalRing.secure(
                Files.createDirectory(temp.resolve("tls"))); // a manifest bypasses the store only with TLS
        List<byte[]> files = Stream.of(0, 1, 2)
                .map(seed -> KnownBlob.random(seed, 2 * MIB).bytes())
                .toList();
        TestImage image = TestImage.push(
                ring.registry(),
                "v1",
                Stream.of(0, 1, 2)
                        .map(i -> new TestTar().file("f" + i, new String(files.get(i), ISO_8859_1)))
                        .toArray(TestTar[]::new));
        LocalNode node = ring.join(ring.config("n1").more(USERS.replace("100 %", share)));
        Path config = node.config().directory().resolve("ringpull.toml");
        Files.writeString(config, Files.readString(config).replace("\"0 %\"", "'" + minFree + "'"));
        node.ringpull("reload");

        build(node, NAME);

        Path tree = extract(file());
        for (int i = 0; i < files.size(); i++) {
            assertThat(Files.readAllBytes(tree.resolve("f" + i))).isEqualTo(files.get(i));
            assertThat(node.trace(image.layers().get(i)).toString().contains("not stored"))
                    .isEqualTo(!share.equals("3 MiB"));
        }
        node.ringpull("pull", "--squashfs=" + file(), NAME);
    }

    @Test
    void aLayerThatIsEvictedDuringTheBuildIsDownloadedAgain() throws Exception {
        Digest layer = TestImage.push(ring.registry(), "v1", large()).layers().getFirst();
        LocalNode node = ring.join(ring.config("n1").more(USERS.replace("100 %", "1 MiB")));
        node.ringpull("pull", NAME);
        SquashfsImage.Progress evict = new SquashfsImage.Progress() {
            @Override
            public void event(ImagePullEvent event) {
                if (event.getBlob().getState() == ImagePullEvent.State.HERE
                        && event.getBlob().getDigest().equals(layer.toString())) {
                    var _ = node.run("rm", "--force", NAME);
                }
            }
        };
        try (ControlClient user = connect(node)) {
            SquashfsImage.resolve(user, request(NAME), _ -> {}).write(file(), evict);
        }
        assertThat(node.storedFile(layer)).doesNotExist();
        assertHasLarge();
    }

    @Test
    void aSignaturePolicyApplies() throws Exception {
        try (SignatureRegistry registry = new SignatureRegistry()) {
            TestSigner signer = new TestSigner();
            TestImage.push(registry, "v1", new TestTar().file("f", "unsigned"));
            Digest signed = Digest.of(TestImage.push(registry, "signed", new TestTar().file("f", "signed"))
                    .manifest()
                    .getBytes(ISO_8859_1));
            registry.attachBundle(signed, signer.bundle(TestSigner.statement(signed, TestSigner.COSIGN)));
            Path key = signer.writePublicKey(temp.resolve("cosign.pub"));
            LocalNode node = ring.join(ring.config("n1", registry.url())
                    .more(USERS + "[[policy]]\nimages = ['registry.test/team/*']\nkeys = ['" + key + "']"));

            try (ControlClient user = connect(node)) {
                assertRefused(() -> SquashfsImage.resolve(user, request(NAME), _ -> {}), Reason.UNSIGNED);
            }
            build(node, TestImage.REPOSITORY + "signed");
            assertThat(extract(file()).resolve("f")).hasContent("signed");
        }
    }

    @Test
    void aLayerThatEnrootCannotImportIsDeclined() throws Exception {
        LocalNode node = node("n1");
        Map<String, TestTar> layers = Map.of(
                "a/null is a device outside /dev", new TestTar().device("a/null"),
                "b is a hard link to a file that is not in its own layer", new TestTar().hardLink("b", "lower"),
                "l/f is below a link", new TestTar().folder("d").link("l", "d").file("l/f", ""),
                "../f has .. in a path", new TestTar().file("../f", ""),
                "both adds and removes", new TestTar().file(".wh.f", "").file("f", ""),
                "invalid whiteout", new TestTar().file(".wh..wh.plnk", ""),
                "too long name", new TestTar().file("n".repeat(256), ""),
                "truncated", new TestTar().file("f", "").set(124, "00000100000"));
        for (Map.Entry<String, TestTar> layer : layers.entrySet()) {
            TestImage image = TestImage.push(ring.registry(), "v1", new TestTar().file("lower", ""), layer.getValue());
            String name = NAME + "@" + Digest.of(image.manifest().getBytes(ISO_8859_1));
            assertFails(pull(node, name), layer.getKey());
        }
    }

    @Test
    void wrongArgumentsChangeNothing() throws Exception {
        TestImage.push(ring.registry(), "v1", new TestTar().file("f", ""));
        LocalNode node = node("n1");
        String option = "--squashfs=" + file();
        assertThat(node.run("pull", option, NAME, NAME + "2").exitCode()).isEqualTo(2);
        assertThat(node.run("pull", option, "--to=" + temp, NAME).exitCode()).isEqualTo(2);
        assertThat(node.run("pull", option, "hf://org/model").exitCode()).isEqualTo(2);
        assertFails(node.run("pull", "--squashfs=" + folder(), NAME), "is not a regular file");
        assertFails(node.run("pull", "--squashfs=" + temp.resolve("missing/f"), NAME), "No such file");

        node.ringpull("pull", option, NAME);
        assertThat(extract(file()).resolve("f")).exists();
    }

    @Test
    @NeedsRoot
    void aFullDiskIsReportedAndLeavesNothing() throws Exception {
        TestImage.push(ring.registry(), "v1", large());
        try (TestMount _ = TestMount.tmpfs(folder(), "size=8m")) {
            assertFails(pull(node("n1"), NAME), "not enough free space");
        }
    }

    @Test
    @NeedsRoot
    void aUserWithoutRootWritesTheFile() throws Exception {
        TestImage.push(ring.registry(), "v1", large());
        LocalNode node = node("n1");
        Files.setAttribute(folder(), "unix:uid", 60_002);
        for (Path folder = node.socket().getParent();
                folder != null && folder.startsWith(temp);
                folder = folder.getParent()) {
            Files.setAttribute(folder, "unix:mode", 0755);
        }

        // The capability only lets the child read its class path.
        output(
                "setpriv",
                "--reuid=60002",
                "--regid=60002",
                "--clear-groups",
                "--inh-caps=+dac_read_search",
                "--ambient-caps=+dac_read_search",
                "env",
                "-i",
                Path.of(System.getProperty("java.home"), "bin", "java"),
                "-XX:TieredStopAtLevel=1",
                "-XX:-UsePerfData",
                "-Xmx256m",
                "-cp",
                System.getProperty("java.class.path"),
                "ringpull.cli.CommandLineAppTest$Child",
                "pull",
                "--socket=" + node.socket(),
                "--squashfs=" + file(),
                NAME);

        assertThat(Files.getAttribute(file(), "unix:uid")).isEqualTo(60_002);
        assertHasLarge();
    }

    @Test
    void aLayerThatIsDamagedInTheStoreFailsAtMostOneBuild() throws Exception {
        Digest layer = TestImage.push(ring.registry(), "v1", large()).layers().getFirst();
        LocalNode node = node("n1");
        build(node, NAME);
        Files.setAttribute(node.storedFile(layer), "unix:mode", 0644);
        try (FileChannel stored = FileChannel.open(node.storedFile(layer), StandardOpenOption.WRITE)) {
            stored.write(ByteBuffer.allocate(100), stored.size() - 1_000);
        }

        pull(node, NAME);

        build(node, NAME);
        assertHasLarge();
    }
}
