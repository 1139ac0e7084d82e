package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.e2e.Cluster.MIB;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.blob.PrivateNames;
import ringpull.core.manifest.ManifestJson;
import ringpull.core.pki.RingSecret;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.inprocess.SmallFileTree;
import ringpull.store.BlobStore;
import ringpull.store.TestBlob;
import ringpull.store.rocksdb.FilledStore;

/** Updates and mixed rings with the last release. */
@NeedsPrograms({"docker-registry", "git", "dpkg-deb", "curl"})
@BesideOthers
class PreviousReleaseTest extends ClusterFixture {
    private static final String REPOSITORY = "team/app";

    private static PreviousRelease lastRelease;

    private final RingSecret secret = RingSecret.create();
    private final byte[] key = secret.key("private-names", "demo", PrivateNames.KEY_BYTES);
    private final TokenServer tokens = new TokenServer();
    private final HttpClient http = HttpClient.newHttpClient();
    private final TestBlob first = TestBlob.of(1, 3 * MIB + 7);
    private final TestBlob second = TestBlob.of(2, 2 * MIB + 9);

    @BeforeAll
    static void buildRelease() throws IOException, InterruptedException {
        lastRelease = PreviousRelease.get();
    }

    @Override
    Cluster make(Path directory) {
        return new Cluster(directory, RealRegistry.tlsWithTokens(directory.resolve("registry"), tokens));
    }

    @BeforeEach
    void push() throws IOException {
        Path file = Files.writeString(temp.resolve("secret"), secret.text());
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
        cluster.registry().push(REPOSITORY, first.bytes());
        cluster.registry().push(REPOSITORY, second.bytes());
    }

    @AfterEach
    void closeClients() {
        tokens.close();
        http.close();
    }

    private NodeConfig config(String name, String address) {
        return cluster.config(name)
                .peer("address = \"" + address + "\"", "secret_file = \"" + temp.resolve("secret") + "\"");
    }

    private Digest newName(TestBlob blob) {
        return new PrivateNames(key).name(Cluster.REGISTRY, blob.digest());
    }

    private void assertPulls(NodeProcess node, TestBlob blob) throws IOException, InterruptedException {
        HttpRequest request = HttpRequest.newBuilder(node.mirror()
                        .resolve("/v2/" + REPOSITORY + "/blobs/" + blob.digest() + "?ns=" + Cluster.REGISTRY))
                .header("Authorization", "Bearer " + tokens.token(REPOSITORY, "pull"))
                .build();
        assertThat(Digest.of(http.send(request, HttpResponse.BodyHandlers.ofByteArray())
                        .body()))
                .isEqualTo(blob.digest());
    }

    private int statusWithoutToken(NodeProcess node, Digest name, String range)
            throws IOException, InterruptedException {
        HttpRequest request = HttpRequest.newBuilder(node.mirror().resolve("/v2/any/blobs/" + name.encode()))
                .header("Range", range)
                .build();
        return http.send(request, HttpResponse.BodyHandlers.discarding()).statusCode();
    }

    private void assertRefuses(NodeProcess node, Digest... names) throws IOException, InterruptedException {
        for (Digest name : names) {
            for (String range : List.of("bytes=0-99", "bytes=-32", "bytes=0-")) {
                assertThat(statusWithoutToken(node, name, range))
                        .as("%s, %s", name.encode(), range)
                        .isIn(400, 404);
            }
        }
    }

    private void assertRefusesEveryName(NodeProcess node, TestBlob blob) throws IOException, InterruptedException {
        assertRefuses(node, blob.digest(), newName(blob), newName(blob).readName());
    }

    private void awaitDownloaded(long bytes) throws InterruptedException {
        Cluster.await(
                "the registry to log its answers", () -> cluster.registry().blobBytesRead() >= bytes);
        assertThat(cluster.registry().blobBytesRead()).isEqualTo(bytes);
    }

    @Test
    void blobsAndPinsSurviveAnUpdateFromTheLastReleaseAndARollback() throws IOException, InterruptedException {
        NodeConfig config = config("n1", "127.0.0.1");
        String pinned =
                Files.write(temp.resolve("pinned"), new byte[] {1, 2, 3}).toString();
        NodeProcess node = lastRelease.start(cluster, config);
        assertPulls(node, first);
        awaitPrivateFile(node, newName(first));
        node.stop();

        node = cluster.start(config);
        assertPulls(node, first);
        assertPulls(node, second);
        awaitPrivateFile(node, newName(second));
        lastRelease.ringpull(node, "add", "--pin", pinned);
        node.stop();

        node = lastRelease.start(cluster, config);
        for (TestBlob blob : List.of(first, second)) {
            assertPulls(node, blob);
            assertRefusesEveryName(node, blob);
        }
        assertThat(Ran.against(node.socket(), "ls", pinned).out()).endsWith(" pinned\n");
        node.stop();
        awaitDownloaded(first.size() + second.size());
    }

    @Test
    void aLargeStoreAndPinnedListsOfSeveralPagesSurviveARollback() throws IOException, InterruptedException {
        NodeConfig config = config("n1", "127.0.0.1");
        int cached = BlobStore.CACHED_RECORDS + 1;
        FilledStore.fill(config.directory().resolve("state"), cached, 1, Instant.now());
        Path data = Files.createDirectory(temp.resolve("data"));
        for (int i = 0; i <= ManifestJson.LAYERS_MAX; i++) {
            Files.createDirectory(data.resolve("d" + i));
        }
        Files.writeString(data.resolve("file"), "content");
        NodeProcess node = cluster.start(config);
        Ran.against(node.socket(), "add", "--pin", data.toString());
        Ran.against(
                node.socket(),
                "add",
                SmallFileTree.packed(temp.resolve("packed")).toString(),
                "--name",
                "env");
        JsonNode before = Ran.against(node.socket(), "ls", "--json").json();
        assertThat(before.findValuesAsText("unnamed_blobs")).containsExactly("" + cached);
        node.stop();

        node = lastRelease.start(cluster, config);
        assertThat(Ran.against(node.socket(), "ls", data.toString()).out()).contains(" pinned\n");
        node.stop();

        JsonNode after =
                Ran.against(cluster.start(config).socket(), "ls", "--json").json();
        for (String key : List.of("unnamed_blobs", "present_bytes", "complete", "pinned_by")) {
            assertThat(after.findValues(key)).as(key).isNotEmpty().isEqualTo(before.findValues(key));
        }
    }

    @Test
    void theLastReleasePullsAPackedTreeGivesAModelTheSameDigestAndRefusesNewLinks()
            throws IOException, InterruptedException {
        NodeProcess old = lastRelease.start(cluster, config("o1", "127.0.0.1"));
        NodeProcess current = cluster.start(config("n1", "127.0.0.1").joining(old.control()));
        Cluster.awaitAllEligible(List.of(old, current));
        Path tree = SmallFileTree.packed(temp.resolve("tree"));
        Path to = temp.resolve("to");
        Path small = temp.resolve("small");
        Files.createDirectories(small.resolve("empty"));
        Files.writeString(small.resolve("model.gguf"), "weights");
        String root = Ran.against(current.socket(), "add", "--json", "--name", "env", small.toString())
                .json()
                .path("root")
                .asText();
        assertThat(lastRelease.run(old, "add", small.toString()).output()).contains(root);

        Ran.against(current.socket(), "add", "--name", "env", tree.toString());
        lastRelease.ringpull(old, "pull", "ring://env", "--to", to.toString());

        assertThat(SmallFileTree.describe(to).keySet())
                .isEqualTo(SmallFileTree.describe(tree).keySet());

        Files.createSymbolicLink(small.resolve("link"), Path.of("model.gguf"));
        Ran.against(current.socket(), "add", "--name", "env", small.toString());
        assertThat(lastRelease
                        .run(old, "pull", "ring://env", "--to", temp + "/refused")
                        .output())
                .contains("0.10.0-or-later");
    }

    @Test
    void aPublishedNameKeepsItsCopiesThroughAnUpdateNodeByNode() throws IOException, InterruptedException {
        NodeProcess trainer = lastRelease.start(cluster, config("n1", "127.0.0.1"));
        NodeConfig second = config("n2", "127.0.0.1").joining(trainer.control());
        NodeProcess holder = lastRelease.start(cluster, second);
        Cluster.awaitAllEligible(List.of(trainer, holder));
        Path weights = temp.resolve("weights");
        for (int step = 0; step < 2; step++) {
            lastRelease.ringpull(
                    trainer,
                    "add",
                    Files.writeString(weights, "step " + step).toString(),
                    "--name",
                    "m",
                    "--keep",
                    "4",
                    "--copies",
                    "2");
        }
        holder.stop();
        NodeProcess updated = cluster.start(second);
        Cluster.awaitAllEligible(List.of(trainer, updated));

        lastRelease.ringpull(
                trainer, "add", Files.writeString(weights, "step 2").toString(), "--name", "m", "--copies", "2");
        Ran added = Ran.against(
                updated.socket(),
                "add",
                "--json",
                Files.writeString(weights, "step 3").toString(),
                "--name",
                "m");

        assertThat(added.exitCode()).as("%s", added).isZero();
        assertThat(added.json().path("copies")).hasSize(2);
        for (NodeProcess node : List.of(trainer, updated)) {
            assertThat(Ran.against(node.socket(), "ls", "--json").json().findValues("pinned_by"))
                    .hasSize(4)
                    .allMatch(owners -> owners.toString().contains("publisher"));
        }
        lastRelease.ringpull(trainer, "pull", "ring://m", "--to", temp + "/to");
        assertThat(temp.resolve("to/weights")).hasContent("step 3");
    }

    /** No registry has these blobs, so they can only come from the other node. */
    @Test
    void blobsPassBothWaysInARingWithTheLastRelease() throws IOException, InterruptedException {
        NodeProcess old = lastRelease.start(cluster, config("o1", "127.0.0.1"));
        NodeProcess current = cluster.start(config("n1", "127.0.0.1").joining(old.control()));
        Cluster.awaitAllEligible(List.of(old, current));

        assertThat(Ran.against(current.socket(), "members", "--json").json().findValuesAsText("version"))
                .hasSize(2)
                .doesNotHaveDuplicates();
        assertPasses(TestBlob.of(3, 3 * MIB), old, current);
        assertPasses(TestBlob.of(4, 3 * MIB), current, old);
    }

    @Test
    void theLastReleaseRemovesAPathButNotAPublishedNameOfTheSameFiles() throws IOException, InterruptedException {
        NodeProcess old = lastRelease.start(cluster, config("o1", "127.0.0.1"));
        NodeProcess current = cluster.start(config("n1", "127.0.0.1").joining(old.control()));
        Cluster.awaitAllEligible(List.of(old, current));
        String path = Files.write(temp.resolve("weights"), first.bytes()).toString();
        String root = Ran.against(current.socket(), "add", "--json", path)
                .json()
                .path("root")
                .asText();
        Cluster.awaitHolder(old, current.name(), Digest.parse(root));
        lastRelease.ringpull(old, "pull", root);
        lastRelease.ringpull(old, "add", path, "--name", "best");
        assertThat(Ran.against(old.socket(), "ls", "--json").json().findValuesAsText("name"))
                .containsExactly("ring://best", root);

        Ran removal = Ran.against(current.socket(), "rm", "--everywhere", path);

        assertThat(removal.exitCode()).as("%s", removal).isZero();
        assertThat(Ran.against(old.socket(), "ls", "--json").json().path("entries"))
                .singleElement()
                .matches(entry -> entry.path("name").asText().equals("ring://best")
                        && entry.path("complete").asBoolean());
    }

    private void assertPasses(TestBlob blob, NodeProcess from, NodeProcess to)
            throws IOException, InterruptedException {
        lastRelease.ringpull(
                from,
                "add",
                Files.write(temp.resolve(from.name() + ".bin"), blob.bytes()).toString());
        Cluster.awaitHolder(to, from.name(), blob.digest());
        lastRelease.ringpull(to, "pull", blob.digest().encode());
        Cluster.awaitHolder(to, to.name(), blob.digest());
    }

    private static void awaitPrivateFile(NodeProcess node, Digest name) throws IOException, InterruptedException {
        Path file = node.config().directory().resolve("state/private/blobs/" + name.fileName());
        node.await("a private blob to be stored", Cluster.CEILING, () -> Files.exists(file));
    }
}
