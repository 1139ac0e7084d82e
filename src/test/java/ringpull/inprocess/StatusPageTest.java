package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.api.client.ControlClient;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.config.TestConfig;
import ringpull.core.tar.TestTar;
import ringpull.node.EmbeddedDaemon;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;
import ringpull.v1.VolumeReport;

/** What the status page shows, and to whom. {@link StatusPageInBrowserTest} covers how it looks and behaves. */
class StatusPageTest extends HubRingFixture {
    private static final int MIB = LocalRing.MIB;
    private static final String LOCAL = "Host: localhost";

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.secure(directory);
    }

    private static String ask(String address, String request) throws IOException {
        URI page = URI.create("http://" + address);
        try (Socket socket = new Socket(page.getHost(), page.getPort())) {
            socket.getOutputStream().write((request + "\r\n\r\n").getBytes(StandardCharsets.UTF_8));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    static String page(LocalNode node, String search, String headers) throws IOException {
        String page = ask(
                node.address("metrics"),
                "GET /?q=" + URLEncoder.encode(search, StandardCharsets.UTF_8) + " HTTP/1.1\r\n" + headers);
        assertThat(page).startsWith("HTTP/1.1 200 ");
        return page.replaceAll("(?s)<(style|script)>.*?</\\1>|<[^>]*>", " ").replaceAll("\\s+", " ");
    }

    static String awaitText(LocalNode node, String text) throws Exception {
        Await.until("the page to show " + text, () -> page(node, "", LOCAL).contains(text));
        return page(node, "", LOCAL);
    }

    private KnownBlob pull(LocalNode node, String tag) throws Exception {
        List<KnownBlob> parts = List.of(ring.blob(20), ring.blob(MIB));
        NamesTest.pullAsClient(node, tag, ring.image(tag, parts), parts);
        return parts.getLast();
    }

    @Test
    void contentIsFoundByNameAndByDigest() throws Exception {
        List<LocalNode> nodes = grow(2);
        LocalNode node = nodes.getFirst();
        KnownBlob layer = pull(node, "one");
        pull(node, "two");
        nodes.getLast().ringpull("pull", NamesTest.APP + ":one");
        KnownBlob elsewhere = pull(nodes.getLast(), "three");
        ring.awaitHolder(nodes.getLast(), elsewhere);

        awaitText(node, "ago n1, n2 complete");
        assertThat(awaitText(node, "ago n1 complete")).contains("n1 (this node) alive", "n2 alive", "no problems");
        assertThat(page(node, "APP:TW", LOCAL)).contains("app:two").doesNotContain("app:one");
        assertThat(page(node, layer.digest().brief(), LOCAL))
                .contains("app:one")
                .doesNotContain("app:two");
        assertThat(page(node, layer.digest().toString(), LOCAL))
                .contains(layer.digest().brief() + " : n1, n2");
        assertThat(page(node, elsewhere.digest().toString(), LOCAL))
                .contains("No public name on this node matches")
                .doesNotContain("Nodes that hold");

        assertThat(ask(node.address("metrics"), "POST / HTTP/1.1")).startsWith("HTTP/1.1 405 ");
        assertThat(ask(node.address("metrics"), "GET /?q=%zz HTTP/1.1")).startsWith("HTTP/1.1 400 ");
        nodes.getLast().stop();
        awaitText(node, "n2 left");
    }

    @Test
    void theProgressOfANameIsShownOnlyWithItsName() throws Exception {
        List<LocalNode> nodes = grow(3);
        LocalNode node = nodes.getFirst();
        pull(node, "one");
        nodes.get(1).ringpull("pull", NamesTest.APP + ":one");
        awaitText(node, "ago n1, n2 complete");
        String address = node.address("metrics");
        String link =
                ask(address, "GET / HTTP/1.1\r\n" + LOCAL).replaceFirst("(?s).*href=\"(\\?progress=\\w+)\".*", "$1");

        assertThat(ask(address, "GET /" + link + " HTTP/1.1\r\n" + LOCAL))
                .contains("app:one is complete on 2 of 3 nodes", "The others: n3<");
        assertThat(ask(address, "GET /" + link + " HTTP/1.1\r\nHost: node.example"))
                .contains("healthy: 3")
                .doesNotContain("app:one", "is complete on");
    }

    @Test
    void namesAreHiddenFromVisitorsThatAreNotLocal() throws Exception {
        LocalNode node = ring.grow(1, config -> config.more("[prefetch]\nimages = ['" + NamesTest.APP + ":absent']"))
                .getFirst();
        KnownBlob layer = pull(node, "one");
        KnownBlob slow = ring.blob(4 * MIB);
        assertThat(awaitText(node, "an entry of [prefetch] is missing")).doesNotContain("absent");
        ring.registry().valve().holdAfter(2 * MIB);
        Future<KnownBlob> running = ring.inBackground(() -> node.pull(slow));
        awaitText(node, "app:one");
        assertThat(awaitText(node, "2.0 MiB of 4.0 MiB"))
                .contains(
                        NamesTest.APP + " " + slow.digest().brief(),
                        ring.registry().url().getAuthority());

        for (String headers : List.of(
                "Host: node.example",
                "Host: localhost.example",
                "Accept: */*",
                LOCAL + "\r\nX-Forwarded-For: 192.0.2.1")) {
            assertThat(page(node, layer.digest().toString(), headers))
                    .as(headers)
                    .contains(
                            "2.0 MiB of 4.0 MiB", "origin at", "an entry of [prefetch] is missing", "only on loopback")
                    .doesNotContain(
                            "team/app", layer.digest().brief(), slow.digest().brief());
        }
        ring.registry().valve().open();
        LocalRing.outcomeOf(running);
    }

    @ParameterizedTest
    @CsvSource({"all, Host: node.example, true", "none, Host: localhost, false"})
    void theConfigurationOverridesWhoSeesNames(String who, String host, boolean isVisible) throws Exception {
        Config config = TestConfig.of(
                ring.config("n1").toml().replace("[metrics]", "[metrics]\npage_names = '" + who + "'"),
                "[helper]",
                "socket = '" + temp.resolve("no-helper.sock") + "'",
                "[hub]",
                "endpoints = ['" + hub.url() + "']");
        Files.createDirectories(temp.resolve("n1"));
        EmbeddedDaemon daemon = new EmbeddedDaemon(config);
        try {
            String page = ask(Objects.requireNonNull(daemon.addresses().get("metrics")), "GET / HTTP/1.1\r\n" + host);
            assertThat(page.contains("no public content")).as(page).isEqualTo(isVisible);
        } finally {
            daemon.kill();
        }
    }

    @Test
    void privateNamesAreNeverShown() throws Exception {
        LocalNode node = grow(1).getFirst();
        snapshot(node);
        awaitText(node, NAME);

        // The stored blobs are still public ones, so only the hub's refusal hides the name.
        hub.gate();
        node.send("GET", API + "/revision/other");
        assertThat(awaitText(node, "only ringpull ls shows: 1")).doesNotContain(ModelHub.MODEL);
        assertThat(page(node, "Model-7B", LOCAL)).contains("No public name on this node matches");
        node.ringpull("rm", NAME);
        snapshot(node, TOKEN);
        assertThat(node.ringpull("ls").out()).contains(NAME, "private");
        assertThat(awaitText(node, "only ringpull ls shows: 1")).doesNotContain(ModelHub.MODEL);
        assertThat(page(node, Digest.of(WEIGHTS).toString(), LOCAL)).doesNotContain(ModelHub.MODEL, "Nodes that hold");
    }

    @Test
    void noPartOfTheDigestOfAnAddedFileIsShownOrConfirmed(@TempDir Path folder) throws Exception {
        List<LocalNode> nodes = grow(2);
        LocalNode trainer = nodes.getFirst();
        Path file = Files.write(folder.resolve("checkpoint"), WEIGHTS);
        trainer.ringpull("add", file.toString());
        Digest root = Digest.parse(trainer.ringpull("add", file.toString(), "--name", "policy", "--json")
                .json()
                .path("root")
                .asText());
        nodes.getLast().ringpull("pull", "ring://policy");
        nodes.getLast().ringpull("pull", root.toString());

        for (LocalNode node : nodes) {
            assertThat(awaitText(node, "only ringpull ls shows"))
                    .doesNotContain("checkpoint", "policy", root.hex().substring(0, 8));
            for (String hex : List.of(root.hex(), Digest.of(WEIGHTS).hex())) {
                for (String search : List.of(hex.substring(0, 6), hex.substring(0, 63), hex, "checkpoint", "policy")) {
                    assertThat(page(node, search, LOCAL))
                            .contains("No public name on this node matches")
                            .doesNotContain("Nodes that hold");
                }
            }
        }
    }

    @Test
    void anImageThatTheNodePullsWithItsOwnLoginIsNotShown() throws Exception {
        try (BlobRegistry own = new BlobRegistry()) {
            TestImage.push(own, "v1", new TestTar().file("file", "content"));
            String table = "[[registry]]\nname = '%s'\nendpoints = ['" + own.url() + "']\n";
            String login = "username = 'node'\npassword = 'secret'";
            LocalNode node = ring.grow(
                            1,
                            config -> config.more(table.formatted("open.test") + table.formatted("own.test") + login))
                    .getFirst();

            node.ringpull("pull", "open.test/" + LocalRing.REPOSITORY + ":v1");
            node.ringpull("pull", "own.test/" + LocalRing.REPOSITORY + ":v1");

            assertThat(awaitText(node, "only ringpull ls shows: 1"))
                    .contains("open.test")
                    .doesNotContain("own.test");
        }
    }

    @Test
    void aFailingVolumeIsListedWithoutItsSourceAndPod() throws Exception {
        LocalNode node = grow(1).getFirst();
        VolumeReport report = VolumeReport.newBuilder()
                .setFailing(2)
                .addFailures(VolumeReport.Failure.newBuilder()
                        .setNamespace("team-a")
                        .setPod("server-0")
                        .setSource("hf://org/secret")
                        .setMessage("hf://org/secret needs a token")
                        .setCode("permission_denied"))
                .build();

        try (ControlClient driver = ControlClient.open(node.socket())) {
            var _ = driver.mounts(stub -> stub.report(report));
        }

        assertThat(page(node, "", LOCAL))
                .contains("Failing volumes: 2", "permission denied", "1 more are not shown")
                .doesNotContain("org/secret", "team-a", "server-0");
        assertThat(page(node, "", "Host: node.example"))
                .contains("Failing volumes: 2")
                .doesNotContain("team-a", "org/secret");
    }

    @Test
    void aDownloadHasOneFigureForItsProgress() throws Exception {
        LocalNode node = grow(1).getFirst();
        ring.image("slow", List.of(ring.blob(20), ring.blob(4 * MIB)));
        ring.registry().valve().holdAfter(3 * MIB);
        Future<?> running = ring.inBackground(() -> node.ringpull("pull", NamesTest.APP + ":slow"));

        awaitText(node, " MiB of 4.0 MiB");
        assertThat(awaitText(node, "none downloading")).doesNotContain("present", "MiB at");

        ring.registry().valve().open();
        LocalRing.outcomeOf(running);
    }

    @Test
    void aUrlIsNeverShown() throws Exception {
        try (BlobRegistry web = new BlobRegistry()) {
            LocalNode node = ring.grow(
                            1,
                            config -> config.more("[[registry]]\nname = '"
                                    + web.url().getAuthority() + "'\nendpoints = ['" + web.url() + "']"))
                    .getFirst();
            KnownBlob file = web.add(ring.blob(MIB));
            node.ringpull(
                    "pull", "--sha256", file.digest().hex(), web.url() + "/files/" + file.digest() + "?signature=hush");
            assertThat(awaitText(node, "only ringpull ls shows: 1"))
                    .doesNotContain(
                            "/files/", "signature", "hush", file.digest().hex().substring(0, 8));
        }
    }

    @Test
    void membersAndThePageCountNoMarkerAsABlob(@TempDir Path folder) throws Exception {
        List<LocalNode> nodes = grow(2);
        LocalNode paused = nodes.getLast();
        // A published name has a record, and so a marker. The file has a marker's size, but is a blob.
        Path file = Files.writeString(folder.resolve("one-byte"), "\n");
        paused.ringpull("add", file.toString(), "--name", "policy");
        paused.ringpull("pause");
        int stored = paused.run("status", "--json")
                .json()
                .at("/store/blobs_complete")
                .asInt();

        for (LocalNode node : nodes) {
            Await.until(
                    "the pause and the count",
                    () -> node.ringpull("members", "--json")
                            .json()
                            .path("members")
                            .valueStream()
                            .anyMatch(member -> member.path("restraint")
                                            .asText()
                                            .equals("paused")
                                    && member.path("problems").toString().contains("paused")
                                    && member.path("blobs").asInt() == stored));
            Await.until(
                    "the count on the page",
                    () -> page(node, "", LOCAL).matches(".* n2 (\\(this node\\) )?alive \\S+ " + stored + " .*"));
        }
    }
}
