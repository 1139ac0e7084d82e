package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static ringpull.inprocess.NamesTest.assertEnds;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.host.os.Descriptor;
import ringpull.jobs.local.AddClient;
import ringpull.store.StoredBlob;
import ringpull.v1.Contents;
import ringpull.v1.FetchRequest;
import ringpull.v1.PodSocketsGrpc;
import ringpull.v1.PodSocketsRequest;
import ringpull.v1.PublishRequest;
import ringpull.v1.PublishRights;
import ringpull.v1.ResolveRequest;

/** What a Pod can do through its socket. The test takes the place of the CSI driver. */
class PodSocketTest {
    private static final String CANARY = "ring://acme/canary";
    private static final String FOREIGN = "ring://acme/canary-2";

    @TempDir
    private Path temp;

    private final List<LocalRing> rings = new ArrayList<>();
    private int folders;

    @AfterEach
    void stop() {
        rings.forEach(LocalRing::close);
    }

    private List<LocalNode> grow(int count) throws Exception {
        rings.add(LocalRing.withSecret(temp));
        return rings.getLast().grow(count, config -> config.quota("20 MiB"));
    }

    /** Returns the socket of the Pod training/job-0 on this node. */
    private Path serve(LocalNode node, Consumer<PublishRights.Builder> change) throws IOException {
        Path folder = temp.resolve("v-" + node.name());
        Files.createDirectories(folder.resolve("pod"));
        PublishRights.Builder rights = PublishRights.newBuilder()
                .addAllNames(List.of(CANARY, "ring://envs/*"))
                .addReadable("ring://base")
                .setNamesMax(10)
                .setCopiesMax(2)
                .setKeepMax(3);
        change.accept(rights);
        PodSocketsRequest.Builder request = PodSocketsRequest.newBuilder().putRights("training", rights.build());
        request.addVolumesBuilder()
                .setFolder(folder.toString())
                .setNamespace("training")
                .setPod("job-0");
        try (ControlClient driver = ControlClient.open(node.socket())) {
            assertThat(driver.call(channel ->
                                    PodSocketsGrpc.newBlockingStub(channel).serve(request.build()))
                            .getFailuresMap())
                    .isEmpty();
        }
        return folder.resolve("pod/control.sock");
    }

    private String folder(String content) throws IOException {
        Path folder = Files.createDirectory(temp.resolve("f" + folders++));
        Files.writeString(folder.resolve("weights"), content);
        return folder.toString();
    }

    private static Digest digest(String content) {
        return Digest.of(content.getBytes(UTF_8));
    }

    private String publish(LocalNode node, String name, String content) throws IOException {
        return node.ringpull("add", folder(content), "--name", name, "--json")
                .json()
                .path("root")
                .asText();
    }

    private String read(LocalNode node, String name) throws IOException {
        Path copy = temp.resolve("f" + folders++);
        node.ringpull("pull", name, "--to", copy.toString());
        return Files.readString(copy.resolve("weights"));
    }

    private Digest upload(AddClient port, String content) throws IOException {
        try (Descriptor file = Descriptor.open(Path.of(folder(content), "weights"))) {
            return port.add(file, _ -> {});
        }
    }

    private static String list(Digest blob, long sizeBytes) {
        return """
            {"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
             "config": {"mediaType": "application/vnd.oci.empty.v1+json", "digest": "%s", "size": 2},
             "layers": [{"mediaType": "application/octet-stream", "digest": "%s", "size": %d,
               "annotations": {"org.opencontainers.image.title": "weights"}}]}
            """.formatted(digest("{}"), blob, sizeBytes);
    }

    private static PublishRequest.Builder request(Object root) {
        return PublishRequest.newBuilder().setName(CANARY).setRoot(root.toString());
    }

    @Test
    void aPodPublishesRollsBackListsAndRemovesItsNames() throws Exception {
        List<LocalNode> nodes = grow(2);
        LocalNode other = nodes.getLast();
        Path pod = serve(nodes.getFirst(), _ -> {});
        var _ = publish(other, "base", "base");

        String first = Ran.against(pod, "add", folder("one"), "--name", "acme/canary", "--json")
                .json()
                .path("root")
                .asText();
        assertEnds(
                Ran.against(pod, "add", folder("two"), "--name", "acme/canary", "--copies", "2"),
                0,
                "pinned on n1, n2");
        assertThat(read(other, CANARY)).isEqualTo("two");
        assertEnds(Ran.against(pod, "tag", CANARY + "@" + first.substring(7, 19), "acme/canary"), 0, first);
        assertThat(read(other, CANARY)).isEqualTo("one");
        assertEnds(Ran.against(pod, "tag", "ring://base", "envs/base"), 0, "");
        assertEnds(Ran.against(pod, "add", folder("tuned"), "--name", "envs/tuned", "--base", "ring://base"), 0, "");

        JsonNode current = other.ringpull("ls", CANARY, "--json").json().at("/versions/0");
        assertThat(List.of(
                        current.path("publisher").asText(), current.path("pod").asText()))
                .containsExactly("n1", "training/job-0");
        assertEnds(Ran.against(pod, "ls", "acme/canary"), 0, "training/job-0", "2 of 2", "current");
        assertEnds(Ran.against(pod, "ls", "envs/absent"), 5, "");
        assertEnds(Ran.against(pod, "rm", "--everywhere", CANARY + "@" + first), 1, "the current one");
        assertEnds(Ran.against(pod, "rm", "--everywhere", CANARY, "ring://envs/base"), 0, "removed");
        assertThat(other.run("pull", CANARY).exitCode()).isEqualTo(5);
        assertThat(read(other, "ring://base")).isEqualTo("base");
    }

    @Test
    void theCommandsRefuseEverythingElse() throws Exception {
        LocalNode node = grow(1).getFirst();
        Path pod = serve(node, _ -> {});
        String secret = publish(node, FOREIGN, "secret");
        String old = publish(node, "base", "old");
        var _ = publish(node, "base", "new");
        String own = folder("own");
        String added = folder("added");
        node.ringpull("add", added);
        assertEnds(Ran.against(pod, "add", own, "--name", CANARY), 0, "");
        String before =
                node.ringpull("ls", "--json").json().findValuesAsText("version").toString();
        own = folder("refused");

        for (String command : List.of(
                "add " + own,
                "add " + own + " --name " + FOREIGN,
                "add " + own + " --name envs",
                "add " + own + " --name base",
                "add " + own + " --name envs/a --pin",
                "add " + own + " --name envs/a --keep 0",
                "add " + own + " --name envs/a --keep 4",
                "add " + own + " --name envs/a --copies 3",
                "add " + own + " --name envs/a --base " + FOREIGN,
                "add " + own + " --name envs/a --base hf://acme/canary-2",
                "add " + own + " --name envs/a --base " + secret,
                "add " + own + " --name envs/a --base " + added,
                "tag " + FOREIGN + " envs/a",
                "tag " + secret + " envs/a",
                "tag " + added + " envs/a",
                "tag ring://base@" + old + " envs/a",
                "tag " + CANARY + " " + FOREIGN,
                "ls " + FOREIGN,
                "ls ring://base",
                "ls --mounts",
                "ls --unnamed",
                "rm " + FOREIGN,
                "rm --everywhere " + CANARY + " ring://base",
                "rm " + secret,
                "rm " + added,
                "rm --force " + CANARY,
                "unpin " + CANARY,
                "pull " + CANARY,
                "pull " + digest("secret") + " --to " + temp.resolve("stolen"),
                "holders " + digest("secret"),
                "status",
                "status --everywhere",
                "drain")) {
            Ran ran = Ran.against(pod, command.split(" ", -1));
            assertThat(ran.exitCode()).as("%s: %s", command, ran).isOne();
            assertThat(ran.err()).as(command).containsAnyOf("Pod", "the namespace training");
        }
        assertEnds(Ran.against(pod, "tag", CANARY + "@" + secret, "envs/a"), 5, "");
        assertEnds(Ran.against(pod, "ls", secret), 5, "");
        for (String command : List.of("ls --json", "ls --everywhere --json", "ls ring://acme/ --json")) {
            assertThat(Ran.against(pod, command.split(" ", -1)).out())
                    .contains(CANARY)
                    .doesNotContain(FOREIGN, "ring://base", added, secret);
        }
        assertThat(Ran.against(pod, "members", "--json").out()).doesNotContain("n1");
        assertThat(node.ringpull("ls", "--json").json().findValuesAsText("version"))
                .hasToString(before);
        assertThat(node.storedFile(digest("refused"))).doesNotExist();
    }

    @Test
    void aListMayNameOnlyTheBlobsThatThePodHasAdded() throws Exception {
        LocalNode node = grow(1).getFirst();
        Path pod = serve(node, _ -> {});
        String foreignRoot = publish(node, FOREIGN, "secret");
        var _ = publish(node, "base", "base");
        Digest own = digest("own");

        try (ControlClient daemon = ControlClient.open(pod);
                AddClient port = AddClient.connect(pod)) {
            assertThatThrownBy(() -> upload(port, "{}")).hasMessageContaining("--name");
            daemon.prepare(request("").build());
            var _ = upload(port, "{}");
            var _ = upload(port, "own");
            List<String> roots = List.of(
                    foreignRoot,
                    digest("absent").toString(),
                    upload(port, list(digest("secret"), 6)).toString(),
                    upload(port, list(digest("secret"), 0)).toString(),
                    upload(port, list(digest("absent"), 6)).toString(),
                    upload(port, list(own, 1)).toString(),
                    upload(port, """
                        {"schemaVersion": 2, "manifests": [
                          {"mediaType": "application/vnd.ringpull.files.page.v1+json", "digest": "%s", "size": 1}]}
                        """.formatted(foreignRoot)).toString());

            for (String root : roots) {
                String refusal = assertThrows(
                                CommandFailed.class,
                                () -> daemon.publish(request(root).build()))
                        .getMessage();
                assertThat(refusal).startsWith(root + " is not a list of files that this command has added");
                assertThatThrownBy(() -> daemon.prepare(request(root).build())).hasMessage(refusal);
            }
            Digest honest = upload(port, list(own, 3));
            assertThatThrownBy(() ->
                            daemon.publish(request(honest).setPod("other/pod").build()))
                    .hasMessageContaining("closed to Pods");
            Contents base = daemon.resolve(
                    ResolveRequest.newBuilder().setName("ring://base").build(), _ -> {});
            try (var download =
                    daemon.fetch(FetchRequest.newBuilder().setId(base.getId()).build(), _ -> {})) {
                assertThatThrownBy(download::checkArrived).hasMessageContaining("about to publish");
            }
            var _ = daemon.publish(request(honest).build());
        }

        assertThat(read(node, CANARY)).isEqualTo("own");
        assertThat(node.storedFile(digest(list(digest("secret"), 6)))).doesNotExist();
        assertThat(read(node, FOREIGN)).isEqualTo("secret");
    }

    @Test
    void theOutputDoesNotShowWhetherTheRingHadAFile() throws Exception {
        List<LocalNode> nodes = grow(2);
        Path pod = serve(nodes.getFirst(), _ -> {});
        var _ = publish(nodes.getFirst(), FOREIGN, "known");

        assertThat(transcript(pod, "known", "envs/a")).isEqualTo(transcript(pod, "novel", "envs/b"));
        assertThat(read(nodes.getLast(), FOREIGN)).isEqualTo("known");
    }

    private String transcript(Path pod, String content, String name) throws IOException {
        StringBuilder all = new StringBuilder();
        for (String command : List.of(
                "add " + folder(content) + " --copies 1 --name ",
                "ls ring://",
                "ls --everywhere ring://",
                "rm --everywhere ring://")) {
            Ran ran = Ran.against(pod, (command + name + " --json").split(" ", -1));
            assertEnds(ran, 0, "");
            all.append(ran.out()).append(ran.err());
        }
        return all.toString().replace(name, "").replaceAll("sha256:\\w+|\\d{4}-[\\w:.-]+Z", "");
    }

    @Test
    void aPodNeitherRemovesOtherCopiesNorPublishesWithoutAPin() throws Exception {
        List<LocalNode> nodes = grow(2);
        Path pod = serve(nodes.getFirst(), _ -> {});
        assertEnds(Ran.against(pod, "add", folder("common"), "--name", "envs/a", "--copies", "1"), 0, "");
        nodes.getLast().ringpull("pull", digest("common").toString());

        assertEnds(Ran.against(pod, "rm", "--everywhere", "ring://envs/a"), 0, "removed");
        assertThat(nodes.getLast().storedFile(digest("common"))).exists();

        nodes.getFirst().ringpull("add", folder("unpinned"), "--name", CANARY, "--keep", "0");
        assertEnds(Ran.against(pod, "add", folder("lost"), "--name", CANARY), 2, "--keep 1");
        assertThat(read(nodes.getFirst(), CANARY)).isEqualTo("unpinned");
    }

    @Test
    void aBlobFromARegistryKeepsItsOriginWhenAPodPublishesTheSameBytes() throws Exception {
        LocalNode node = grow(1).getFirst();
        KnownBlob layer = node.pull(rings.getLast().blob(100));
        Path folder = Files.createDirectory(temp.resolve("same"));
        Files.write(folder.resolve("weights"), layer.bytes());

        Ran added = Ran.against(serve(node, _ -> {}), "add", folder.toString(), "--name", CANARY);

        assertThat(added.exitCode()).as(added.err()).isZero();
        assertThat(node.store().find(layer.digest()).orElseThrow().sources()).doesNotContain(StoredBlob.ADDED);
    }

    @Test
    void aPublishedVersionCountsForFurtherUploadsOfItsConnection() throws Exception {
        Path pod = serve(grow(1).getFirst(), rights -> rights.setBytesMax(100_000));
        try (ControlClient daemon = ControlClient.open(pod)) {
            daemon.prepare(request("").build());
            try (AddClient port = AddClient.connect(pod)) {
                var _ = upload(port, "{}");
                Digest root = upload(port, list(upload(port, "a".repeat(60_000)), 60_000));
                var _ = daemon.publish(request(root).build());
            }
            try (AddClient port = AddClient.connect(pod)) {
                assertThatThrownBy(() -> upload(port, "b".repeat(60_000))).hasMessageContaining("csi.publishLimits");
            }
        }
    }

    @Test
    void theLimitsOfANamespaceCountAllNodes() throws Exception {
        List<LocalNode> nodes = grow(2);
        Consumer<PublishRights.Builder> limits =
                rights -> rights.setBytesMax(100_000).setNamesMax(2);
        Path first = serve(nodes.getFirst(), limits);
        Path second = serve(nodes.getLast(), limits);
        String large = folder("b".repeat(60_000));
        assertEnds(Ran.against(first, "add", folder("a".repeat(60_000)), "--name", "envs/a", "--copies", "1"), 0, "");

        assertEnds(Ran.against(second, "add", large, "--name", "envs/b"), 1, "size in csi.publishLimits");
        assertEnds(Ran.against(second, "tag", "envs/a", "envs/b"), 1, "size in csi.publishLimits");
        try (ControlClient daemon = ControlClient.open(second);
                AddClient port = AddClient.connect(second)) {
            daemon.prepare(request("").setSizeBytes(1).build());
            var _ = upload(port, "c".repeat(30_000));
            assertThatThrownBy(() -> upload(port, "d".repeat(30_000)))
                    .hasMessageContaining("size in csi.publishLimits");
        }
        assertEnds(Ran.against(second, "add", folder("small"), "--name", "envs/b"), 0, "");
        assertEnds(Ran.against(first, "add", folder("small"), "--name", "envs/c"), 1, "names in csi.publishLimits");

        assertEnds(Ran.against(second, "rm", "--everywhere", "ring://envs/a"), 0, "");
        assertEnds(Ran.against(second, "add", large, "--name", "envs/c"), 0, "");
        assertEnds(
                Ran.against(serve(nodes.getFirst(), _ -> {}), "add", folder("e".repeat(11 << 20)), "--name", "envs/c"),
                1,
                "may publish 10.0 MiB");
    }
}
