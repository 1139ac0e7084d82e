package ringpull.e2e;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.BesideOthers;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.signature.TestAuthority;
import ringpull.core.signature.TestSigner;
import ringpull.demo.Containerd;
import ringpull.demo.Programs;
import ringpull.demo.SampleImage;
import ringpull.inprocess.LocalNode;
import ringpull.inprocess.LocalRing;
import ringpull.origin.OriginContract;
import ringpull.origin.hub.ModelHub;

/** Signatures that the real cosign and model_signing have made. They use local keys, and no transparency log. */
@NeedsPrograms("docker-registry")
@BesideOthers
class SignaturesTest extends ClusterFixture {
    private static final String MODEL_SIGNING = "model_signing";

    private LocalRing ring;
    private String signatureRepository = "";

    @BeforeEach
    void openRing() throws IOException {
        ring = LocalRing.plain(temp);
        cluster.atEnd(ring::close);
    }

    private void run(String program, Object... arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(
                "env",
                "-i",
                "-C",
                temp.toString(),
                "HOME=" + temp,
                "COSIGN_PASSWORD=",
                "COSIGN_REPOSITORY=" + signatureRepository,
                Programs.find(program).orElseThrow().toString()));
        Stream.of(arguments).map(String::valueOf).forEach(command::add);
        Programs.Outcome outcome = Programs.run(temp.resolve("log"), Cluster.CEILING, command);
        assertThat(outcome.exit()).as(outcome.output()).isZero();
    }

    private String name(Object reference) {
        return cluster.registry().name() + "/team/app" + (reference instanceof Digest ? "@" : ":") + reference;
    }

    private SampleImage image(int number) throws IOException {
        return cluster.pushAnother(number, List.of(new SampleImage.Layer(64 << 10, SampleImage.Compression.GZIP)));
    }

    private void sign(String cosign, String key, Digest digest, Object... more)
            throws IOException, InterruptedException {
        Stream<Object> offline = cosign.equals("cosign3") ? Stream.of("--use-signing-config=false") : Stream.empty();
        run(
                cosign,
                Stream.of(
                                Stream.<Object>of("sign", "--yes", "--tlog-upload=false", "--key", key),
                                offline,
                                Stream.of(more),
                                Stream.<Object>of(name(digest)))
                        .flatMap(words -> words)
                        .toArray());
    }

    private LocalNode node(String signers) throws IOException, InterruptedException {
        return ring.grow(
                        1,
                        config -> config.more(
                                "[[registry]]\nname = '%1$s'\nendpoints = ['%2$s']\n[[policy]]\nimages = ['%1$s/team/*']\n%3$s"
                                        .formatted(
                                                cluster.registry().name(),
                                                cluster.registry().url(),
                                                signers)))
                .getFirst();
    }

    private String verify(LocalNode node, SampleImage image) {
        Ran ran = node.run("verify", "--signature", name(image.index().digest()));
        return ran.exitCode() + " " + ran.out() + ran.err();
    }

    @ParameterizedTest
    @ValueSource(strings = {"cosign2", "cosign3"})
    @NeedsPrograms({"docker-registry", "cosign2", "cosign3"})
    void cosignSignsAnIndexOrItsManifestWithAKeyOrACertificate(String cosign) throws Exception {
        TestAuthority authority = new TestAuthority("signers", Optional.empty());
        TestSigner holder = new TestSigner();
        run(
                cosign,
                "import-key-pair",
                "--key",
                TestSigner.ed25519().writePrivateKey(temp.resolve("ed25519.pem")),
                "--output-key-prefix",
                "ed25519");
        run(cosign, "generate-key-pair");
        run(
                cosign,
                "import-key-pair",
                "--key",
                holder.writePrivateKey(temp.resolve("holder.pem")),
                "--output-key-prefix",
                "holder");
        SampleImage index = image(1);
        SampleImage manifest = image(2);
        SampleImage certified = image(3);
        SampleImage foreign = image(4);
        sign(cosign, "cosign.key", index.index().digest());
        sign(cosign, "ed25519.key", manifest.platforms().getFirst().manifest().digest());
        sign(cosign, "holder.key", foreign.index().digest());
        sign(
                cosign,
                "holder.key",
                certified.index().digest(),
                "--certificate",
                TestAuthority.write(authority.issue(holder, "release@team.test"), temp.resolve("holder.crt")),
                "--certificate-chain",
                authority.write(temp.resolve("ca.pem")));
        LocalNode node = node("keys = ['%1$s/cosign.pub', '%1$s/ed25519.pub']\nca = '%1$s/ca.pem'".formatted(temp));

        assertThat(verify(node, index)).startsWith("0").contains("signed by the key in");
        assertThat(verify(node, manifest)).startsWith("0").contains("its manifest for this platform is signed");
        assertThat(verify(node, certified)).startsWith("0").contains("release@team.test, certified by");
        assertThat(verify(node, foreign)).startsWith("1").contains("does not match the key");
        assertThat(verify(node, image(5))).startsWith("1").contains("unsigned");
    }

    @ParameterizedTest
    @ValueSource(strings = {"cosign2", "cosign3"})
    @NeedsPrograms({"docker-registry", "cosign2", "cosign3"})
    void cosignStoresASignatureInAnotherRepository(String cosign) throws Exception {
        run(cosign, "generate-key-pair");
        SampleImage beside = image(1);
        SampleImage apart = image(2);
        sign(cosign, "cosign.key", beside.index().digest());
        signatureRepository = cluster.registry().name() + "/signatures";
        sign(cosign, "cosign.key", apart.platforms().getFirst().manifest().digest());
        LocalNode node =
                node("keys = ['" + temp + "/cosign.pub']\nsignature_repository = '" + signatureRepository + "'");

        assertThat(verify(node, apart)).startsWith("0").contains("its manifest for this platform is signed");
        assertThat(verify(node, beside)).startsWith("1").contains("unsigned");
    }

    @Test
    @NeedsRoot
    @NeedsPrograms({"docker-registry", "containerd", "cosign3"})
    void containerd2RefusesAnUnsignedImageAndAnOlderOneIsReported() throws Exception {
        run("cosign3", "generate-key-pair");
        SampleImage signed = image(1);
        sign("cosign3", "cosign.key", signed.index().digest());
        image(2);
        ImageName unsigned = ImageName.parse(name("v1"));
        LocalNode node = node("keys = ['" + temp + "/cosign.pub']");
        Containerd containerd = Containerd.start(temp.resolve("c"), true, List.of());
        cluster.atEnd(containerd::close);
        Ran setup = node.run(
                "setup",
                "containerd",
                "--verify",
                "--when-down=refuse",
                "--mirror=" + node.mirror(),
                "--hosts-dir=" + containerd.hosts(),
                "--containerd-config=" + temp.resolve("c/config.toml"));
        assertThat(temp.resolve("c/verifiers/ringpull")).isExecutable();
        containerd.mirror(
                cluster.registry().name(), node.mirror(), cluster.registry().url());
        if (containerd.ctr(Cluster.CEILING, "--version").output().matches("(?s).* v?1\\..*")) {
            assertThat(setup.exitCode()).isEqualTo(3);
            assertThat(setup.out()).contains("image signatures are not enforced");
            return;
        }
        assertThat(setup.exitCode()).as(setup.toString()).isZero();
        assertThat(setup.out()).contains("a broken Ringpull now breaks pulls");

        try (CriClient kubelet = new CriClient(containerd.socket())) {
            assertThatThrownBy(() -> kubelet.pull(unsigned, Cluster.CEILING))
                    .hasMessageContaining("the signature policy refuses " + unsigned);
            assertThat(containerd.verifiedContent()).isEmpty();
            ImageName good = ImageName.parse(name(signed.index().digest()));
            assertThat(kubelet.pull(good, Cluster.CEILING))
                    .isEqualTo(signed.platforms().getFirst().config().digest().toString());
            containerd.direct(cluster.registry().name(), cluster.registry().url());
            assertThat(containerd.tryPull(unsigned).output())
                    .as("also past the mirror")
                    .contains("the signature policy refuses");

            node.stop();
            assertThatThrownBy(() -> kubelet.pull(good, Cluster.CEILING))
                    .hasMessageContaining("ringpull does not answer");
            node.run(
                    "setup",
                    "containerd",
                    "--verify",
                    "--undo",
                    "--mirror=" + node.mirror(),
                    "--hosts-dir=" + containerd.hosts(),
                    "--containerd-config=" + temp.resolve("c/config.toml"));
            assertThat(kubelet.pull(unsigned, Cluster.CEILING)).isNotEmpty();
        }
    }

    @Test
    @NeedsPrograms({"docker-registry", MODEL_SIGNING, Python.PROGRAM})
    void theHubsClientGetsWhatModelSigningHasSigned() throws Exception {
        ModelHub hub = new ModelHub()
                .with("weights/model.safetensors", OriginContract.random(40 * Cluster.MIB))
                .with("a folder/größe.json", "{}".getBytes(UTF_8));
        cluster.atEnd(hub::close);
        Path model = temp.resolve("model");
        for (Map.Entry<String, byte[]> file : hub.files().entrySet()) {
            Files.createDirectories(model.resolve(file.getKey()).resolveSibling(""));
            Files.write(model.resolve(file.getKey()), file.getValue());
        }
        TestAuthority authority = new TestAuthority("signers", Optional.empty());
        TestSigner signer = new TestSigner();
        Path key = signer.writePrivateKey(temp.resolve("key.pem"));
        run(MODEL_SIGNING, "sign", "key", model, "--private_key", key, "--signature", "key.sig");
        run(
                MODEL_SIGNING,
                "sign",
                "certificate",
                model,
                "--private_key",
                key,
                "--signature",
                "certificate.sig",
                "--signing_certificate",
                TestAuthority.write(authority.issue(signer, "release@team.test"), temp.resolve("signer.crt")),
                "--certificate_chain",
                authority.write(temp.resolve("ca.pem")));
        hub.with("model.sig", Files.readAllBytes(temp.resolve("certificate.sig")))
                .with("modeling.py", "import os".getBytes(UTF_8));
        String table = "\n[[policy]]\nmodels = ['hf://team/*']\n";
        LocalNode node = ring.grow(
                        1,
                        config -> config.more(
                                "[hub]\nendpoints = ['" + hub.url() + "']" + table + "ca = '" + temp + "/ca.pem'"))
                .getFirst();

        Path snapshot = Path.of(Python.result(Python.run(
                Files.createDirectory(temp.resolve("home")),
                node.mirror().resolve("/hf"),
                "print(snapshot_download('" + ModelHub.MODEL + "'))")));
        assertThat(snapshot.resolve("modeling.py")).doesNotExist();
        for (String file : List.of("weights/model.safetensors", "a folder/größe.json")) {
            assertThat(Files.mismatch(snapshot.resolve(file), model.resolve(file)))
                    .isNegative();
        }

        String next = "f".repeat(40);
        hub.commit(next, "model.sig", Files.readAllBytes(temp.resolve("key.sig")));
        assertThat(node.run("verify", "--signature", "hf://" + ModelHub.MODEL + "@" + next)
                        .err())
                .contains("it has no certificate");
        Path publicKey = signer.writePublicKey(temp.resolve("key.pub"));
        LocalNode other = ring.grow(
                        1,
                        config -> config.more(
                                "[hub]\nendpoints = ['" + hub.url() + "']" + table + "keys = ['" + publicKey + "']"))
                .getFirst();
        assertThat(other.run("verify", "--signature", "hf://" + ModelHub.MODEL + "@" + next)
                        .out())
                .contains("signed by the key in", "left out: modeling.py");
    }
}
