package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.LongRun;
import ringpull.Slow;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.manifest.Platform;
import ringpull.core.signature.TestSigner;
import ringpull.host.setup.UncheckedPulls;
import ringpull.origin.SignatureTags;
import ringpull.transport.Await;

@Slow
class SignedImagesTest extends LocalRingFixture {
    private static final String NAME = LocalRing.REGISTRY + "/" + LocalRing.REPOSITORY;

    private SignatureRegistry registry;
    private TestSigner signer;
    private Path key;

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    @BeforeEach
    void openRegistry() throws Exception {
        registry = new SignatureRegistry();
        signer = new TestSigner();
        key = signer.writePublicKey(temp.resolve("cosign.pub"));
    }

    @AfterEach
    void closeRegistry() {
        registry.close();
    }

    private String policy(String... more) {
        return "[[policy]]\nimages = ['registry.test/team/*']\nkeys = ['" + key + "']\n" + String.join("\n", more)
                + "\n";
    }

    private LocalNode node(String name, String policies) throws IOException, InterruptedException {
        return ring.join(ring.config(name, registry.url()).more(policies + "[log]\naccess = true"));
    }

    private Digest signed(String tag) throws GeneralSecurityException {
        Digest image = registry.image(tag);
        registry.attachBundle(image, signer.bundle(TestSigner.statement(image, TestSigner.COSIGN)));
        return image;
    }

    private Digest signedAs(String tag, String repository) throws GeneralSecurityException {
        Digest image = registry.image(tag);
        byte[] payload = TestSigner.payload(repository, image);
        registry.attachLayer(image, payload, signer.annotations(payload));
        return image;
    }

    /** The status and the text of the answer to containerd's verifier. */
    private static String ask(LocalNode node, String name, Object digest) throws IOException, InterruptedException {
        HttpResponse<byte[]> answer =
                node.send("GET", "/verify", "Ringpull-Image", name, "Ringpull-Digest", digest.toString());
        return answer.statusCode() + " " + new String(answer.body(), UTF_8);
    }

    private void assertRefused(LocalNode node, String tag, String why) {
        Path folder = temp.resolve("to-" + tag);
        for (Ran ran : List.of(
                node.run("verify", "--signature", NAME + ":" + tag),
                node.run("pull", NAME + ":" + tag, "--to", folder.toString()))) {
            assertThat(ran.exitCode()).as(ran.toString()).isOne();
            assertThat(ran.err()).contains(why);
        }
        assertThat(folder.resolve("file")).doesNotExist();
    }

    @Test
    void aStoredImageDoesNotResolveUnderAnExceptedNameThatLacksIt() throws Exception {
        LocalNode node = node("a", policy("except = ['registry.test/team/pause', 'registry.test/team/proxy']"));
        Digest unsigned = registry.image("unsigned");
        registry.emptyPath = "/team/pause/";
        String manifest = "/manifests/" + unsigned + "?ns=" + LocalRing.REGISTRY;
        assertThat(node.send("GET", "/v2/" + LocalRing.REPOSITORY + manifest).statusCode())
                .isEqualTo(200);

        // containerd tries both paths.
        for (String path : List.of(manifest, manifest.replace("manifests", "blobs"))) {
            assertThat(node.send("HEAD", "/v2/team/pause" + path).statusCode()).isEqualTo(404);
        }
        Await.until(
                "an excepted repository that has the image",
                () -> node.send("HEAD", "/v2/team/proxy" + manifest).statusCode() == 200);
    }

    @Test
    void onlyASignatureOfThisKeyForThisImageIsAccepted() throws Exception {
        LocalNode node = node("a", policy("signed_as = ['build.test/*']"));
        Digest good = signed("bundle");
        registry.attachBundle(good, new TestSigner().bundle(TestSigner.statement(good, TestSigner.COSIGN)));
        byte[] bundle = signer.bundle(TestSigner.statement(good, TestSigner.COSIGN));
        Digest referred = registry.image("referrer");
        byte[] referring = TestSigner.payload(NAME, referred);
        registry.referLayer(referred, referring, signer.annotations(referring));
        signedAs("layer", NAME);
        signedAs("copied", "build.test/app");
        signedAs("repository", "registry.test/team/other");
        registry.image("unsigned");
        Digest foreign = registry.image("key");
        registry.attachBundle(foreign, new TestSigner().bundle(TestSigner.statement(foreign, TestSigner.COSIGN)));
        registry.attachBundle(registry.image("digest"), bundle);
        byte[] payload = TestSigner.payload(NAME, good);
        registry.attachLayer(registry.image("layerdigest"), payload, signer.annotations(payload));
        Digest attested = registry.image("attested");
        registry.attachBundle(attested, signer.bundle(TestSigner.statement(attested, "https://spdx.dev/Document")));
        registry.attachBundle(registry.image("truncated"), Arrays.copyOf(bundle, bundle.length - 1));
        registry.attachBundle(registry.image("huge"), new byte[2 << 20]);

        for (String tag : List.of("bundle", "layer", "referrer", "copied")) {
            assertThat(node.ringpull("verify", "--signature", NAME + ":" + tag).out())
                    .contains("signed by the key in " + key);
            assertThat(node.ringpull(
                                    "pull",
                                    NAME + ":" + tag,
                                    "--to",
                                    temp.resolve(tag).toString())
                            .err())
                    .doesNotContain("signature");
            assertThat(temp.resolve(tag + "/file")).hasContent(tag);
        }
        Map.of(
                        "repository",
                        "for another repository",
                        "unsigned",
                        "it has no signature",
                        "key",
                        "does not match the key",
                        "digest",
                        "for another digest",
                        "layerdigest",
                        "for another digest",
                        "attested",
                        "it has no signature",
                        "truncated",
                        "truncated",
                        "huge",
                        "larger than the limit")
                .forEach((tag, why) -> assertRefused(node, tag, why));
        assertThat(node.run(
                                "pull",
                                foreign.toString(),
                                "--to",
                                temp.resolve("bare").toString())
                        .err())
                .contains("by its digest alone");
        assertThat(node.ringpull("trace", NAME + ":key").out()).contains("invalid (enforce)");
        assertThat(node.ringpull("ls", NAME + ":layer").out()).contains("signature verified");
        assertThat(node.ringpull("ls").out()).contains(NAME + ":bundle").doesNotContain(":sha256-");
        assertThat(node.ringpull("ls", NAME + ":" + SignatureTags.bundle(good, 0))
                        .out())
                .as("a signature is listed on request")
                .contains(":sha256-");
        assertThat(node.metric("ringpull_signature_checks_total", Map.of("kind", "image", "verdict", "unsigned")))
                .isPositive();
    }

    @Test
    void theVerifierIsRefusedUnderEverySpellingAndWhileTheKeyIsMissing() throws Exception {
        LocalNode node = node(
                "a",
                policy() + "[[policy]]\nimages = ['*']\nexcept = ['registry.test/*']\nmode = 'warn'\nkeys = ['" + temp
                        + "/none']\n");
        Digest good = signed("good");
        Digest bad = registry.image("bad");

        assertThat(ask(node, NAME + ":good", good)).startsWith("200 verified");
        assertThat(ask(node, "registry.test/free/app:bad", bad)).startsWith("200 no policy");
        for (String name : List.of(
                NAME + ":good",
                NAME + "@" + good,
                "REGISTRY.test./team/app:v1@" + bad,
                "registry.test/team//app",
                "registry.test/%74eam/app",
                "registry.test/Team/app",
                "")) {
            assertThat(ask(node, name, bad)).as(name).startsWith("403");
        }
        assertThat(ask(node, NAME, "sha512:" + good.hex().repeat(2))).startsWith("403");
        Path log = node.config().directory().resolve("state/access.log");
        node.awaitIdle();
        assertThat(log).content().contains("\"signature\":\"unsigned\"");

        Files.delete(key);
        assertThat(ask(node, NAME + ":good", good)).startsWith("403").contains("the policy cannot be used");
        assertThat(node.run("status").out()).contains("accepts no signature (").contains(key.toString());
        signer.writePublicKey(key);
        assertThat(ask(node, NAME + ":good", good)).startsWith("200");
        Files.move(new TestSigner().writePublicKey(temp.resolve("new")), key, StandardCopyOption.REPLACE_EXISTING);
        assertThat(ask(node, NAME + ":good", good)).startsWith("403");
    }

    @Test
    void aWarningRefusesNothingAndHidesNoEnforcingTable() throws Exception {
        LocalNode node = node("a", policy("mode = 'warn'") + policy("except = ['" + NAME + "']"));
        Digest bad = registry.image("bad");

        assertThat(node.ringpull("pull", NAME + ":bad").err()).containsPattern("unsigned \\(warn\\)|not ended yet");
        assertThat(node.run("verify", "--signature", NAME + ":bad").err()).contains("unsigned (warn)");
        assertThat(node.ringpull(
                                "pull",
                                NAME + ":bad",
                                "--to",
                                temp.resolve("to").toString())
                        .err())
                .contains(NAME + ":bad is unsigned (warn): it has no signature");
        assertThat(ask(node, NAME, bad)).startsWith("200 unsigned (warn)");
        assertThat(ask(node, NAME + "2", bad)).startsWith("403");
    }

    @Test
    void aWarningThatWaitsForTheRegistryRefusesNothing() throws Exception {
        ring.useTimeouts(Timeouts.STRETCHED.withStandard(Wait.SIGNATURE_WARNING));
        Digest good = signed("good");
        Path next = temp.resolve("next.pub");
        LocalNode node = node(
                "a",
                policy("mode = 'warn'", "signature_repository = 'registry.test/next'")
                                .replace(key.toString(), next.toString())
                        + policy());
        // This records the signature. The table that warns has no key yet, so it reads nothing.
        assertThat(node.run("verify", "--signature", NAME + ":good").err()).contains("the policy cannot be used");
        new TestSigner().writePublicKey(next);
        registry.valve().holdAnswers();

        assertThat(ask(node, NAME, good)).startsWith("200 unavailable (warn)").contains("could not be read within");
    }

    @Test
    void aPatternThatCoversNothingIsAProblemAtTheStartAndAnErrorAtAReload() throws Exception {
        LocalNode node = node("a", policy() + policy().replace("team/*", "other/.*"));
        assertThat(ask(node, NAME, signed("good"))).startsWith("200");
        assertThat(ask(node, NAME, registry.image("bad"))).startsWith("403");

        assertThat(node.run("status").out())
                .contains(
                        "registry.test/team/* (enforce): 1 checks passed, 1 failed",
                        "registry.test/other/.* (enforce): 0 checks passed, 0 failed",
                        "write \"registry.test/other/*\"");
        Ran reload = node.run("reload");
        assertThat(reload.exitCode()).isOne();
        assertThat(reload.err()).contains("write \"registry.test/other/*\"");
    }

    @Test
    void aPinOfAStoredImageThatThePolicyNowRefusesNeedsAction() throws Exception {
        LocalNode node = node("a", policy());
        signed("good");
        node.ringpull("pull", NAME + ":good");

        Files.delete(key);
        new TestSigner().writePublicKey(key);

        Ran pinned = node.run("pin", NAME + ":good");
        assertThat(pinned.exitCode()).as(pinned.toString()).isEqualTo(3);
        assertThat(pinned.err()).contains("pinned the version on this node", "signature");
    }

    @Test
    void aMissingKeyFileIsAnErrorAtAReload() throws Exception {
        LocalNode node = node("a", policy());
        node.ringpull("reload");

        Files.delete(key);

        Ran reload = node.run("reload");
        assertThat(reload.exitCode()).isOne();
        assertThat(reload.err()).contains(key.toString());
    }

    @Test
    void aPublicManifestIsServedIfTheRegistryForbidsAMissingTag() throws Exception {
        LocalNode node = node("a", policy());
        Digest image = signed("public");
        registry.forbidsSignatureTags = true;

        assertThat(node.send("HEAD", "/v2/" + NAME + "/manifests/" + image).statusCode())
                .isEqualTo(200);
        assertThat(ask(node, NAME, image)).startsWith("200 verified");
    }

    @Test
    void aPrivateCopyOfAStoredManifestGetsAChallenge() throws Exception {
        LocalNode node = node("a", policy());
        Digest image = signed("copy");
        registry.publicPath = "/vendor/";
        registry.isPrivate = true;
        String path = "/v2/" + NAME + "/manifests/" + image;
        assertThat(node.send("GET", path.replace("/team/", "/vendor/")).statusCode())
                .isEqualTo(200);

        // A slow answer of the registry is not awaited, and the client's next attempt finds it.
        Await.until("a challenge", () -> node.send("HEAD", path).statusCode() == 401);
        assertThat(node.send("HEAD", path, "Authorization", SignatureRegistry.TOKEN)
                        .statusCode())
                .isEqualTo(200);

        assertThat(ask(node, NAME, image)).startsWith("200 verified");
    }

    private Digest index(String tag, String... entries) {
        byte[] index = ("{\"schemaVersion\":2,\"mediaType\":\"application/vnd.oci.image.index.v1+json\",\"manifests\":["
                        + String.join(",", entries) + "]}")
                .getBytes(UTF_8);
        registry.tag(tag, index);
        return Digest.of(index);
    }

    private static String entry(Digest manifest, String platform) {
        return "{\"digest\":\"" + manifest + "\",\"size\":1,\"platform\":{\"os\":\"linux\"," + platform + "}}";
    }

    @Test
    void anUnsignedIndexNeedsASignatureForEachManifestThatCouldRun() throws Exception {
        LocalNode node = node("a", policy());
        String own = "\"architecture\":\"" + Platform.host().architecture() + "\"";
        String foreign = "\"architecture\":\"s390x\"";
        String good = entry(signed("good"), own);
        Digest bad = registry.image("bad");

        assertThat(ask(node, NAME, index("a", entry(bad, foreign), good))).startsWith("200");
        assertThat(ask(node, NAME, index("b", good, entry(bad, own + ",\"variant\":\"v1\""))))
                .startsWith("403");
        assertThat(ask(node, NAME, index("c", good, entry(bad, foreign + "," + own.replace("arch", "Arch")))))
                .startsWith("403");
        assertThat(ask(node, NAME, index("d", good, entry(bad, "\"architecture\":\"X86_64\""))))
                .startsWith("403");
        for (String platform : List.of(
                "{" + foreign + "}", "{\"os\":\"windows\"}", "{\"os\":\"linux\"," + foreign + ",\"variant\":\"!\"}")) {
            String unparsed = "{\"digest\":\"" + bad + "\",\"size\":1,\"platform\":" + platform + "}";
            assertThat(ask(node, NAME, index("f", good.replace("linux", "plan9"), unparsed)))
                    .as(platform)
                    .startsWith("403");
        }
        assertThat(ask(node, NAME, index("e", entry(signed("other"), foreign)))).startsWith("403");
    }

    @Test
    @LongRun
    void attestationsDoNotCrowdOutASignature() throws Exception {
        LocalNode node = node("a", policy());
        Digest image = registry.image("attested");
        for (int i = 0; i < 2 * SignatureTags.SIGNATURES_MAX; i++) {
            registry.attachAttestation(image, new byte[i + 1]);
        }
        assertThat(node.run("verify", "--signature", NAME + ":attested").err()).contains("it has no signature");
        signed("attested");
        node.ringpull("verify", "--signature", NAME + ":attested");
    }

    @Test
    void theRingAsksTheRegistryOnceAndVerifiesWithoutIt() throws Exception {
        List<LocalNode> nodes = List.of(node("a", policy()), node("b", policy()), node("c", policy()));
        Digest bundle = signed("bundle");
        Digest layer = signedAs("layer", NAME);
        KnownBlob payload = KnownBlob.blob(TestSigner.payload(NAME, layer));
        for (LocalNode node : nodes) {
            assertThat(ask(node, NAME, bundle)).startsWith("200");
        }
        for (LocalNode node : nodes) {
            assertThat(ask(node, NAME, layer)).startsWith("200");
            // Without a known holder, a node that uses the ring's record asks another home than the first node did.
            ring.awaitHolder(node, payload);
        }
        assertThat(registry.requests("referrers/" + bundle)).hasSize(1);
        assertThat(registry.requests(SignatureTags.layers(layer))).hasSize(1);
        assertThat(registry.downloads(payload.digest())).hasSize(1);

        registry.stop();
        LocalNode late = node("d", policy());
        assertThat(ask(late, NAME, bundle)).startsWith("200");
        assertThat(ask(late, NAME, layer)).startsWith("200");
    }

    @Test
    void aForgedSignatureThatAMemberHoldsConvincesNobody() throws Exception {
        Digest bad = registry.image("bad");
        Digest good = signedAs("good", NAME);
        try (SignatureRegistry forger = new SignatureRegistry()) {
            TestSigner forged = new TestSigner();
            for (Digest image : List.of(bad, good)) {
                byte[] payload = TestSigner.payload(NAME, image);
                forger.attachLayer(image, payload, forged.annotations(payload));
            }
            LocalNode liar = ring.join(ring.config("liar", forger.url())
                    .more("[[policy]]\nimages = ['*']\nkeys = ['" + forged.writePublicKey(temp.resolve("forged.pub"))
                            + "']"));
            assertThat(List.of(ask(liar, NAME, bad), ask(liar, NAME, good)))
                    .allMatch(answer -> answer.startsWith("200"));
            LocalNode node = node("a", policy());

            assertThat(ask(node, NAME, bad)).startsWith("403");
            assertThat(ask(node, NAME, good)).startsWith("200");
        }
    }

    @Test
    void uncheckedPullsAreAProblemUntilTheyAreCleared() throws Exception {
        LocalNode node = node("a", policy());
        Digest image = registry.image("v1");
        node.send("HEAD", "/v2/" + NAME + "/manifests/v1", "User-Agent", "containerd/v1.7.27");
        assertThat(ask(node, NAME, image)).startsWith("403");

        Path directory = node.config().directory();
        UncheckedPulls.ofMirror(directory.resolve("state")).add(Instant.EPOCH, ImageName.parse(NAME + ":v2"), image);
        Files.writeString(temp.resolve("ringpull-unchecked"), "60 " + NAME + ":v3 " + image + "\n\n");
        Path containerd = Files.writeString(
                temp.resolve("containerd.toml"),
                "version = 3\n[plugins.'io.containerd.image-verifier.v1.bindir']\nbin_dir = '" + temp + "/bin'\n");
        Function<String, Ran> clear = option -> node.ringpull(
                "setup",
                "containerd",
                "--clear-unchecked",
                option,
                "--config=" + directory.resolve("ringpull.toml"),
                "--containerd-config=" + containerd);
        assertThat(clear.apply("--dry-run").out())
                .contains("1970-01-01T00:00:00Z  " + NAME + ":v2  " + image, NAME + ":v3", "unchecked pulls: 3");
        Await.until("the problem", () -> node.run("status").out().contains("did not run the verifier"));

        assertThat(clear.apply("--json").out()).contains(NAME + ":v2", NAME + ":v3", "\"unnamed\":1");
        assertThat(clear.apply("--dry-run").out()).contains("unchecked pulls: 0");
        Await.until("its end", () -> !node.run("status").out().contains("did not run the verifier"));
    }

    @Test
    void aPrivateImageIsCheckedWithThePullsOwnToken() throws Exception {
        LocalNode node = node("a", policy());
        Map<String, Digest> images =
                Map.of("bundle", signed("bundle"), "layer", signedAs("layer", NAME), "bad", registry.image("bad"));
        registry.isPrivate = true;
        assertThat(ask(node, NAME, signed("unseen"))).startsWith("403").contains("cannot be read");

        for (Map.Entry<String, Digest> image : images.entrySet()) {
            String path = "/v2/" + NAME + "/manifests/" + image.getKey();
            assertThat(node.send("HEAD", path, "Authorization", SignatureRegistry.TOKEN)
                            .statusCode())
                    .isEqualTo(200);
            assertThat(ask(node, NAME, image.getValue()))
                    .contains(image.getKey().equals("bad") ? "it has no signature" : "200 verified");
        }
    }

    @Test
    void inALongOutageAPinnedImageStillNeedsItsSignature() throws Exception {
        LocalNode open = node("a", "");
        signed("signed");
        registry.image("unsigned");
        open.ringpull("pin", NAME + ":signed", NAME + ":unsigned");
        open.stop();
        LocalNode before = ring.start(open.config().more(policy()));
        before.ringpull("pull", NAME + ":signed");
        before.stop();
        registry.stop();
        ring.skip(Duration.ofDays(7));
        LocalNode node = ring.start(before.config());

        node.ringpull("pull", NAME + ":signed");
        assertRefused(node, "unsigned", "its signatures cannot be read");
    }
}
