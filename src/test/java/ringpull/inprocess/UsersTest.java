package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;

import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Slow;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reference;
import ringpull.core.config.Config;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.share.ShareFolder;
import ringpull.transport.Await;

/** The commands of an ordinary user. They name that role's socket, which {@code UsersUnderSystemdTest} finds by itself. */
@Slow
class UsersTest extends HubRingFixture {
    private static final String APP = LocalRing.REGISTRY + "/" + LocalRing.REPOSITORY + ":";

    @SuppressWarnings("NullAway.Init") // each test starts the node
    private LocalNode node;

    private String token = "";

    private void start(String quota, String share, String more) throws IOException, InterruptedException {
        node = ring.join(ring.config("n1").quota(quota).more("""
            %s
            [users]
            groups = ['*']
            share = '%s'
            [hub]
            endpoints = ['%s']\
            """.formatted(more, share, hub.url())));
    }

    private Ran run(String... arguments) {
        return Ran.against(Config.Users.socket(node.socket()), arguments);
    }

    /** Returns what the command printed. */
    private String pull(int exitCode, String... arguments) {
        Ran ran = Ran.pull(
                Config.Users.socket(node.socket()), Map.of("HOME", temp.toString(), "HF_TOKEN", token), arguments);
        assertThat(ran.exitCode()).as(ran.toString()).isEqualTo(exitCode);
        return ran.out() + ran.err();
    }

    private String metricsPort(String path) throws IOException {
        try (InputStream page =
                URI.create("http://" + node.address("metrics") + path).toURL().openStream()) {
            return new String(page.readAllBytes(), UTF_8);
        }
    }

    private KnownBlob image(String tag, int layerBytes) {
        KnownBlob layer = ring.blob(layerBytes);
        ring.image(tag, List.of(ring.blob(2), layer));
        return layer;
    }

    private void logIn(String password) throws IOException {
        Files.writeString(
                Files.createDirectories(temp.resolve(".docker")).resolve("config.json"), """
                    {"auths": {"tenants.test": {"username": "ada", "password": "%s"}}}\
                    """.formatted(password));
    }

    /** The larger layer does not fit into the smaller share. */
    @ParameterizedTest
    @ValueSource(strings = {"1 MiB", "50 %"})
    void aPrivateArtifactNeedsTheUsersOwnLogin(String share) throws Exception {
        try (TenantRegistry registry = new TenantRegistry()) {
            Stream.of(WEIGHTS, CONFIG, "{}".getBytes(UTF_8)).forEach(registry::add);
            registry.tag(
                    "v1",
                    MountFixture.manifest(
                            MountFixture.layer(WEIGHTS, "weights", false),
                            MountFixture.layer(CONFIG, "config", false)));
            start("64 MiB", share, """
                [[registry]]
                name = 'tenants.test'
                endpoints = ['%s']
                username = 'node'
                password = 'right'\
                """.formatted(registry.url()));
            String name = "tenants.test/secret/model:v1";

            logIn("right");
            pull(0, name, "--to=" + temp + "/a");
            assertThat(temp.resolve("a/weights")).hasBinaryContent(WEIGHTS);
            assertThat(temp.resolve("a/config")).hasBinaryContent(CONFIG);
            node.ringpull("ls");
            assertThat(metricsPort("/")).doesNotContain("secret/model");
            assertThat(node.storedFile(Digest.of(CONFIG))).doesNotExist();

            node.ringpull("pull", name);
            logIn("wrong");
            assertThat(pull(1, name, "--to=" + temp + "/b")).contains("your login");
            Files.delete(temp.resolve(".docker/config.json"));
            assertThat(pull(1, name)).contains("docker login");
            assertThat(run("holders", name).toString())
                    .contains("only public images")
                    .doesNotContain(Digest.of(WEIGHTS).hex());
            assertThat(run("holders", "tenants.test/public/model:v1").out())
                    .contains(Digest.of(WEIGHTS).hex());
        }
    }

    @Test
    void aGatedModelNeedsTheUsersToken() throws Exception {
        hub.gate();
        start("64 MiB", "25 %", "");

        token = MountFixture.HUB_TOKEN;
        pull(0, NAME, "--to=" + temp + "/a");
        assertThat(temp.resolve("a/weights/model.safetensors")).hasBinaryContent(WEIGHTS);

        token = "";
        assertThat(pull(5, NAME, "--to=" + temp + "/b")).contains("HF_TOKEN");
        assertThat(run("holders", NAME).toString())
                .doesNotContain(Digest.of(WEIGHTS).hex());
    }

    @Test
    void nothingTellsTheDigestOfAddedFilesOrChangesThem() throws Exception {
        start("64 MiB", "25 %", "");
        Path folder = Files.createDirectory(temp.resolve("results"));
        Files.write(folder.resolve("file"), CONFIG);
        node.ringpull("add", "--name", "results", folder.toString());
        String root = node.ringpull("pull", "--json", "ring://results")
                .json()
                .path("root")
                .asText();
        String digits = root.substring("sha256:".length());
        ImageName published = Reference.Published.of("results").name();

        for (String name : List.of(
                "ring://results",
                "ring://results@" + digits.substring(0, 12),
                published.source().wireName() + ":" + published.reference(),
                folder.toString(),
                digits.substring(0, 12),
                "sha256:" + digits.substring(0, 12))) {
            for (String command : List.of("pull", "holders")) {
                Ran ran = run(command, name);
                assertThat(ran.exitCode()).as(ran.toString()).isNotZero();
                assertThat(ran.toString()).doesNotContain(digits.substring(0, 13));
            }
        }
        for (List<String> command : List.of(
                List.of("rm", "--everywhere", "--force", "ring://results"),
                List.of("ls"),
                List.of("unpin", "ring://results"),
                List.of("pin", root),
                List.of("pause"),
                List.of("trace", root),
                List.of("pull", "--wait", "ring://results"),
                List.of("add", "--name", "results", folder.toString()))) {
            assertThat(run(command.toArray(String[]::new)).err())
                    .as("%s", command)
                    .contains("for administrators");
        }

        pull(0, root, "--to=" + temp + "/a");
        assertThat(temp.resolve("a/file")).hasBinaryContent(CONFIG);
    }

    @Test
    void aProblemNamesContentOnlyToAdministrators() throws Exception {
        start("64 MiB", "25 %", "[prefetch]\nimages = ['" + APP + "unreleased']");
        Await.until("the problem", () -> node.run("status").out().contains("unreleased is not here"));

        assertThat(run("status", "--json").out())
                .contains("a problem of the kind prefetch")
                .doesNotContain("unreleased");
        for (String path : List.of("/", "/readyz", "/metrics")) {
            assertThat(metricsPort(path)).contains("prefetch").doesNotContain("unreleased");
        }
    }

    @Test
    void newDownloadsReplaceTheUsersOwn() throws Exception {
        start("64 MiB", "5 MiB", "");
        KnownBlob others = image("others", 6 * MIB);
        node.ringpull("pull", APP + "others");
        List<KnownBlob> own = List.of(image("0", 3 * MIB), image("1", 3 * MIB));
        image("large", 6 * MIB);

        pull(0, APP + "0");
        pull(0, APP + "1");

        assertThat(node.storedFile(own.getFirst().digest())).doesNotExist();
        assertThat(node.storedFile(own.getLast().digest())).exists();
        assertThat(pull(1, APP + "large")).contains("your share", "[users] share");
        pull(0, APP + "others");
        assertThat(node.storedFile(others.digest())).exists();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aPullEvictsNoAddedFile(boolean isUrl) throws Exception {
        try (WebServer web = new WebServer()) {
            start("10 MiB", "100 %", "[[registry]]\nname = '" + web.host() + "'");
            KnownBlob added = KnownBlob.random(99, 4 * MIB);
            node.add(added);
            KnownBlob cached = ring.blob(4 * MIB);
            node.pull(cached);
            web.file = image("fits", 4 * MIB).bytes();
            image("large", 7 * MIB);

            if (isUrl) {
                pull(0, "http://" + web.host() + "/data.bin", "--to=" + temp + "/a");
            } else {
                pull(0, APP + "fits");
            }

            assertThat(node.storedFile(Digest.of(web.file))).exists();
            assertThat(node.storedFile(cached.digest())).doesNotExist();
            assertThat(pull(1, APP + "large")).contains("not enough space");
            assertThat(node.storedFile(added.digest())).exists();
        }
    }

    @Test
    void copiesFromOtherNodesCountAndTheLastOneStays() throws Exception {
        try (WebServer web = new WebServer()) {
            start("64 MiB", "5 MiB", "[[registry]]\nname = '" + web.host() + "'");
            LocalNode adder = ring.join(ring.config("n2"));
            List<KnownBlob> files = List.of(KnownBlob.random(98, 5 * MIB - 1), KnownBlob.random(99, 5 * MIB - 1));
            for (KnownBlob file : files) {
                adder.add(file);
                ring.awaitHolder(adder, file);
                pull(0, file.digest().toString());
            }
            assertThat(node.storedFile(files.getFirst().digest())).doesNotExist();

            Digest last = files.getLast().digest();
            adder.stop();
            Await.until("an only copy", () -> !node.view().holders(last).contains("n2"));
            pull(0, "--sha256=" + last.hex(), "http://" + web.host() + "/any", "--to=" + temp + "/a");
            image("v1", MIB);

            assertThat(pull(1, APP + "v1")).contains("only copies");
            assertThat(node.storedFile(last)).exists();
        }
    }

    @Test
    void aUrlIsListedOnlyForAdministratorsAndCountsAgainstTheShare() throws Exception {
        // holders tries an unknown URL as an image, and the web server never answers the TLS handshake.
        ring.useTimeouts(Timeouts.STRETCHED
                .withStandard(Wait.ORIGIN_CONNECT)
                .with(Wait.REGISTRY_SILENCE, Duration.ofSeconds(8)));
        try (WebServer web = new WebServer();
                WebServer unlisted = new WebServer()) {
            start("64 MiB", "5 MiB", "[[registry]]\nname = '" + web.host() + "'");
            String url = "http://" + web.host() + "/data.bin";
            KnownBlob first = KnownBlob.random(98, 3 * MIB);
            web.file = first.bytes();

            pull(0, url, "--to=" + temp + "/a");

            assertThat(temp.resolve("a/data.bin")).hasBinaryContent(first.bytes());
            assertThat(node.storedFile(first.digest())).exists();
            assertThat(node.ringpull("ls").out()).contains(url, "hidden");
            assertThat(metricsPort("/"))
                    .doesNotContain("data.bin", first.digest().brief());
            assertThat(node.run("pin", url).exitCode())
                    .as("the name is only the user's word")
                    .isEqualTo(5);
            assertThat(node.run("holders", url).exitCode()).isNotZero();

            web.file = KnownBlob.random(99, 3 * MIB).bytes();
            pull(0, url + "?second", "--to=" + temp + "/b");
            assertThat(node.storedFile(first.digest())).doesNotExist();

            node.ringpull("pull", url, "--to=" + temp + "/c");
            assertThat(run("holders", url).toString())
                    .doesNotContain(Digest.of(web.file).hex());

            unlisted.file = CONFIG;
            pull(1, "http://" + unlisted.host() + "/data.bin", "--to=" + temp + "/d");
            assertThat(unlisted.sentBytes).hasValue(0);
        }
    }

    @Test
    void rmFindsAUsersFileAfterADrainAndItsCopiesWithoutAName() throws Exception {
        try (WebServer web = new WebServer()) {
            // Only a public file can be pulled by its digest.
            start("64 MiB", "25 %", "[urls]\nprivate = false\n[[registry]]\nname = '" + web.host() + "'");
            String server = "http://" + web.host() + "/";
            KnownBlob file = KnownBlob.random(99, MIB);
            web.file = file.bytes();
            pull(0, server + "data.bin?signature=secret", "--to=" + temp + "/a");
            LocalNode heir = ring.join(ring.config("heir"));
            heir.ringpull("pause");
            assertThat(node.run("drain").err()).contains("of the cache stay behind");
            heir.ringpull("resume");
            node.ringpull("drain");
            node.ringpull("resume");
            assertThat(NamesTest.names(heir)).containsExactly(server + "data.bin");
            LocalNode byDigest = ring.join(ring.config("by-digest"));
            ring.awaitHolder(heir, file);
            byDigest.ringpull("pull", file.digest().toString());
            ring.awaitIdle();

            assertThat(node.ringpull("rm", "--everywhere", "--dry-run", "--json", server)
                            .json()
                            .path("nodes"))
                    .hasSize(3)
                    .allMatch(one -> one.path("blobs").asInt() == 1 && !one.has("digests"));
            assertThat(byDigest.storedFile(file.digest())).exists();
            node.ringpull("rm", "--everywhere", server);

            assertThat(ring.nodes()).noneMatch(one -> Files.exists(one.storedFile(file.digest())));
        }
    }

    @Test
    void aUsersNameNeitherKeepsNorRemovesTheContentOfOthers() throws Exception {
        try (WebServer web = new WebServer()) {
            start("64 MiB", "25 %", "[[registry]]\nname = '" + web.host() + "'");
            String server = "http://" + web.host() + "/";
            KnownBlob layer = image("v1", MIB);
            node.ringpull("pull", APP + "v1");
            String digest = "--sha256=" + layer.digest().hex();
            pull(0, digest, server + "a.bin", "--to=" + temp + "/a");
            pull(0, digest, server + "b.bin", "--to=" + temp + "/b");

            node.ringpull("rm", server + "a.bin");
            assertThat(node.storedFile(layer.digest())).exists();
            node.ringpull("rm", APP + "v1");
            assertThat(node.storedFile(layer.digest())).doesNotExist();
        }
    }

    @Test
    void rmFindsThePublicCopyOfAFileThatWasPulledAgainAsPrivate() throws Exception {
        try (WebServer web = new WebServer()) {
            start("64 MiB", "25 %", "[[registry]]\nname = '" + web.host() + "'");
            String url = "http://" + web.host() + "/data.bin";
            web.file = WEIGHTS;
            node.ringpull("pull", url, "--to=" + temp + "/a");
            assertThat(NamesTest.names(node)).containsExactly(url);
            node.ringpull("pull", url + "?signature=secret", "--to=" + temp + "/b");
            assertThat(node.storedFile(Digest.of(WEIGHTS))).exists();

            node.ringpull("rm", url);

            assertThat(node.storedFile(Digest.of(WEIGHTS))).doesNotExist();
        }
    }

    /** The file passes through the smaller share in parts. */
    @ParameterizedTest
    @ValueSource(strings = {"4 MiB", "50 %"})
    void rmFindsWhatAUserHasPulledFromASharedFolder(String share, @TempDir(factory = ShareFolder.class) Path folder)
            throws Exception {
        Files.write(folder.resolve("weights"), KnownBlob.random(99, 5 * MIB).bytes());
        start("64 MiB", share, "[[share]]\npath = '" + folder + "'");
        pull(0, "file://" + folder, "--to=" + temp + "/a");
        node.awaitIdle();

        node.ringpull("rm", "--everywhere", "file://" + folder);

        assertThat(NamesTest.ls(node)).isEmpty();
        assertThat(NamesTest.ls(node, "--unnamed")).isEmpty();
    }
}
