package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static ringpull.inprocess.NamesTest.APP;
import static ringpull.inprocess.NamesTest.assertEnds;
import static ringpull.inprocess.NamesTest.ls;
import static ringpull.inprocess.NamesTest.names;

import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import ringpull.api.control.TestImages;
import ringpull.cli.CommandLineApp;
import ringpull.cli.Ran;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.cluster.ring.wire.FixedBlobs;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.blob.Digest;
import ringpull.core.config.TestConfig;
import ringpull.core.limits.Timeouts;
import ringpull.core.pki.SecretCertificates;
import ringpull.core.tls.PeerTls;
import ringpull.demo.NodeConfig;
import ringpull.node.EmbeddedDaemon;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;
import ringpull.v1.ListRequest;
import ringpull.v1.MemberAdminGrpc;
import ringpull.v1.RemoveRequest;

/** Commands that act on other nodes, and what a node knows about the others' content. */
class EverywhereTest extends LocalRingFixture {
    private static final int MIB = LocalRing.MIB;

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    @Test
    void lsAndRmReachEveryNodeAndReportThoseThatDidNotTakePart() throws Exception {
        List<LocalNode> nodes = ring.grow(3);
        LocalNode first = nodes.getFirst();
        List<KnownBlob> parts = List.of(ring.blob(20), ring.blob(MIB));
        KnownBlob manifest = ring.image("v1", parts);
        for (LocalNode node : nodes.subList(1, 3)) {
            NamesTest.pullAsClient(node, "v1", manifest, parts);
        }
        Path file = Files.write(temp.resolve("added"), TestImages.bytes(MIB, 1));
        Digest root = Digest.parse(first.ringpull("add", "--json", file.toString())
                .json()
                .path("root")
                .asText());
        nodes.get(1).awaitHolder(first.name(), root);
        nodes.get(1).ringpull("pin", root.toString());
        Await.until(
                "the other holder is counted",
                () -> ls(nodes.get(1), APP + ":v1").getFirst().path("nodes").asInt() == 2);

        assertThat(ls(first, "--everywhere"))
                .map(entry -> entry.path("name").asText() + " " + entry.path("holders") + entry.path("pinned_by"))
                .containsExactly(file + " [\"n1\",\"n2\"][\"operator\"]", APP + ":v1 [\"n2\",\"n3\"][]");
        assertEnds(first.run("rm", "--everywhere", "--dry-run", APP + ":v1"), 0, "n[2-3]: would remove");
        assertEnds(first.run("rm", "--everywhere", "--dry-run", file.toString()), 1, "n2: " + root + " is pinned");
        assertEnds(
                first.run("rm", "--everywhere", "--force", file.toString()),
                0,
                "n1: removed " + file,
                "n2: removed " + root);
        assertEnds(first.run("rm", "--everywhere", file.toString()), 5, "is not on any node");

        nodes.get(2).kill();
        Ran ran = first.run("rm", "--everywhere", "--json", APP + ":v1");
        assertEnds(ran, 1, "n3: unreachable");
        assertThat(ran.json().at("/missed/0/node").asText()).isEqualTo("n3");
        assertThat(ran.json().at("/nodes/0").fieldNames())
                .toIterable()
                .containsExactly("node", "names", "blobs", "freed_bytes", "shared_bytes", "refusals");
        assertThat(names(nodes.get(1))).isEmpty();
        assertEnds(first.run("ls", "--everywhere"), 3, "n3: unreachable");
    }

    @Test
    void lsCountsDownloadsAndPinsApartFromCopies() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        LocalNode first = nodes.getFirst();
        String image = APP + ":v1";
        var _ = ring.image("v1", List.of(ring.blob(20), ring.blob(4 * MIB)));
        ring.registry().valve().holdAfter(3 * MIB);
        Future<?> running = ring.inBackground(() -> nodes.getLast().ringpull("pull", image));
        Await.until(
                "the download is listed",
                () -> first.run("ls", "--everywhere").out().matches("(?s).*downloading on 1 of 2 \\([1-7]\\d %\\).*"));
        ring.registry().valve().open();
        LocalRing.outcomeOf(running);

        first.ringpull("pin", image);
        assertEnds(
                first.run("ls", "--everywhere", image),
                0,
                "2 of 2 (n1, n2)",
                "pinned on 1 of 2\n",
                "but not pinned on: n2");
        assertThat(ls(first, "--everywhere", image))
                .map(entry -> entry.path("pinned_nodes") + " " + entry.path("pins")
                        + entry.path("unpinned").asText())
                .containsExactly("1 [{\"owner\":\"operator\",\"nodes\":1}]n2");
        Await.until(
                "the other holder is known", () -> first.ringpull("ls").out().contains("locally pinned"));

        nodes.getLast().ringpull("pin", image);
        assertThat(first.ringpull("ls", "--everywhere", image).out()).endsWith("pinned on 2 of 2\n");
    }

    @Test
    void everyCommandSkipsAnAbsentNodeWithOtherLabels() throws Exception {
        LocalNode gpu = ring.grow(1, config -> config.more("[node.labels]\ngpu = 'h100'"))
                .getFirst();
        LocalNode spot = ring.grow(1, config -> config.more("[node.labels]\ngpu = 'none'"))
                .getFirst();
        var _ = ring.image("v1", List.of(ring.blob(20)));
        gpu.ringpull("pull", "--on", "gpu=h100", APP + ":v1");
        spot.kill();

        for (String command : List.of("pull", "pin", "ls", "unpin")) {
            gpu.ringpull(command, "--on", "gpu=h100", APP + ":v1");
        }
        assertEnds(gpu.run("rm", "--on", "gpu!=none", APP + ":v1"), 0, "n1: removed");
        for (String command : List.of("rm", "unpin")) {
            assertEnds(gpu.run(command, "--on", "gpu=none", APP + ":v1"), 1, "n2: unreachable");
        }
    }

    @Test
    void aNodeWithOtherOrFewerFilesOfAModelIsNoHolder() throws Exception {
        try (ModelHub hub =
                new ModelHub().with("a.bin", TestImages.bytes(MIB, 1)).with("b.bin", TestImages.bytes(MIB, 2))) {
            List<LocalNode> nodes = ring.grow(2, config -> config.more("[hub]\nendpoints = ['" + hub.url() + "']"));
            String model = "hf://" + ModelHub.MODEL;
            nodes.forEach(node -> node.ringpull("ls")); // the first listing also names what a node keeps as a home
            nodes.getFirst().ringpull("pull", model, "--exclude", "b.bin");
            nodes.getLast().ringpull("pull", model, "--exclude", "a.bin");
            assertHolders(nodes, model, 1);

            nodes.getFirst().ringpull("pull", model);
            assertHolders(nodes, model, 1);
            assertThat(ls(nodes.getLast(), "--everywhere", model).getFirst().path("holders"))
                    .hasToString("[\"n1\"]");

            nodes.getLast().ringpull("pull", model);
            assertHolders(nodes, model, 2);
        }
    }

    private static void assertHolders(List<LocalNode> nodes, String name, int count) throws Exception {
        for (LocalNode node : nodes) {
            assertThat(ls(node, "--everywhere", name))
                    .as(node.ringpull("ls", "--everywhere").out())
                    .map(entry -> entry.path("nodes").asInt())
                    .containsExactly(count);
        }
    }

    @Test
    void aNodeCanRefuseCommandsAndAnEarlierReleaseIsUnable() throws Exception {
        LocalNode first = ring.grow(1).getFirst();
        NodeConfig config = ring.config("closed").joining(first.control());
        EmbeddedDaemon closed = new EmbeddedDaemon(TestConfig.of(
                config.toml().replace("[ring]", "[ring]\nremote_commands = false"),
                "[helper]\nsocket = '" + temp.resolve("none") + "'\n[hub]\nendpoints = ['http://127.0.0.1:9']"));
        PeerTls tls = PeerTls.of(
                SecretCertificates.of(
                        temp.resolve("secret"),
                        Optional.empty(),
                        LocalRing.CLUSTER,
                        Files.createDirectories(temp.resolve("old")),
                        "old"),
                Optional.empty(),
                InstantSource.system());
        ControlPort port =
                ControlPort.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), Optional.of(tls));
        Member self = new Member(
                new MemberId(tls.identity().memberId()),
                1,
                "old",
                List.of("127.0.0.1"),
                port.address().getPort(),
                9,
                "",
                "",
                List.of("tcp", "v=0.9.0"),
                0); // never a home
        try (RingNode _ = FixedBlobs.start(
                port, self, TestConfig.ring(LocalRing.CLUSTER, first.control()), Map.of(), Timeouts.STRETCHED)) {
            first.awaitEligible(3);

            assertEnds(
                    first.run("rm", "--everywhere", APP),
                    1,
                    "closed: refused: it has [ring] remote_commands = false",
                    "old: unable: it runs an earlier release");
            var _ = ring.image("v1", List.of(ring.blob(20)));
            assertEnds(first.run("pull", "--everywhere", APP + ":v1"), 1, "1 of 3", "closed: refused", "old: unable");
            assertEnds(first.run("pull", "--on", "gpu=h100,node!=old", APP + ":v1"), 1, "no node matches");
            assertThat(first.ringpull("members", "--json").json().path("members"))
                    .allMatch(member -> !member.path("transports").toString().contains("v="))
                    .map(member -> member.path("version").asText())
                    .containsExactly(CommandLineApp.version(), CommandLineApp.version(), "0.9.0");
            assertThat(first.metric("ringpull_build_info", Map.of("version", CommandLineApp.version())))
                    .isOne();
        } finally {
            closed.kill();
        }
    }

    @Test
    void aRingWithoutCertificatesNeitherSendsNorAcceptsCommands() throws Exception {
        try (LocalRing plain = LocalRing.plain(temp)) {
            LocalNode node = plain.grow(1).getFirst();
            Path file = Files.write(temp.resolve("added"), new byte[] {1});
            node.ringpull("add", file.toString());
            assertEnds(node.run("rm", "--everywhere", file.toString()), 1, "need a ring with a secret or certificates");

            URI control = URI.create("//" + node.control());
            ManagedChannel channel = NettyChannelBuilder.forAddress(
                            new InetSocketAddress(control.getHost(), control.getPort()))
                    .usePlaintext()
                    .build();
            try {
                MemberAdminGrpc.MemberAdminBlockingStub stub = MemberAdminGrpc.newBlockingStub(channel);
                assertThatThrownBy(() -> stub.remove(RemoveRequest.newBuilder()
                                .addNames(file.toString())
                                .build()))
                        .hasMessageContaining("PERMISSION_DENIED");
                assertThatThrownBy(() -> stub.list(ListRequest.getDefaultInstance()))
                        .hasMessageContaining("PERMISSION_DENIED");
            } finally {
                channel.shutdownNow();
            }
            assertThat(names(node)).containsExactly(file.toString());
        }
    }

    @Test
    void anOlderLastCopyIsEvictedBeforeARecentBlobThatAnotherNodeHolds() throws Exception {
        List<LocalNode> nodes = ring.grow(2, config -> config.quota("5 MiB"));
        KnownBlob last = ring.blob(2 * MIB);
        KnownBlob replicated = ring.blob(2 * MIB);
        nodes.getFirst().pull(last);
        ring.awaitHolder(nodes.getFirst(), last);
        nodes.getLast().pull(replicated);
        ring.awaitHolder(nodes.getLast(), replicated);
        nodes.getFirst().pull(replicated);
        ring.awaitHolder(nodes.getFirst(), replicated);

        nodes.getFirst().pull(ring.blob(2 * MIB));

        assertThat(nodes.getFirst().storedFile(last.digest())).doesNotExist();
        assertThat(nodes.getFirst().storedFile(replicated.digest())).exists();
    }

    @Test
    void statusShowsWhatTheNodeAndTheRingSavedAlsoAfterARestart() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        KnownBlob blob = ring.blob(2 * MIB);
        nodes.getFirst().pull(blob);
        ring.awaitHolder(nodes.getFirst(), blob);
        nodes.getLast().pull(blob);
        nodes.getLast().pull(blob);
        nodes.getFirst().stop();
        ring.join(nodes.getFirst().config());

        // The first call to a member may take longer than status waits.
        Await.until(
                "both nodes are counted",
                () -> nodes.getLast().run("status").out().contains("""
                    saved on this node   day:  100 % (4.0 MiB served, 0 B from origins)
                                         week: 100 % (4.0 MiB served, 0 B from origins)
                    saved in the ring    day:  66 % (6.0 MiB served, 2.0 MiB from origins)
                    """));
        assertThat(ring.node("n1").run("status", "--json").json().at("/saved/node/week"))
                .hasToString("{\"served_bytes\":2097152,\"origin_bytes\":2097152,\"share\":0.0}");
    }
}
