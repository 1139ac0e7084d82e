package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status.Code;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.BesideOthers;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.e2e.NeedsPrograms;
import ringpull.e2e.NeedsRoot;
import ringpull.origin.bucket.TokenServers;
import ringpull.transport.Await;
import ringpull.v1.kubelet.NodePublishVolumeRequest;

/** Volumes and commands read private folders from the emulators of three clouds. */
@NeedsRoot
@NeedsPrograms({"minio", "rclone", "fake-gcs-server", "azurite-blob"})
@BesideOthers
class CloudsTest extends CsiFixture {
    private static final String GOOGLE = "gs://models/llama";
    private static final String AZURE = "https://" + Clouds.AZURE + "/models/llama";
    private static final String TOKENS = "csi.storage.k8s.io/serviceAccount.tokens";

    @SuppressWarnings("NullAway.Init")
    private static Clouds clouds;

    @BeforeAll
    static void startClouds(@TempDir Path folder) throws Exception {
        clouds = new Clouds(folder);
    }

    @AfterAll
    static void stopClouds() {
        clouds.close();
    }

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    private List<LocalNode> nodes(int count) throws IOException, InterruptedException {
        clouds.atGoogle = _ -> {};
        kubelet.environment = clouds.environment(
                "AZURE_STORAGE_SAS_TOKEN=" + clouds.signature("rl"), "NO_GCE_CHECK=false"); // the node's own rights
        kubelet.servers = new TokenServers(
                "",
                CloudTokens.CLUSTER,
                "tenant",
                Map.of("aws", "http://" + clouds.minio, "eks", "http://" + clouds.local + "/v1/credentials"));
        return ring.grow(count, config -> config.more(clouds.tables()));
    }

    private NodePublishVolumeRequest.Builder volume(String pod, String source, String identity, String account)
            throws IOException {
        String tokens = Stream.of(
                        "sts.amazonaws.com",
                        "pods.eks.amazonaws.com",
                        "p.svc.id.goog",
                        CloudTokens.PROVIDER_AUDIENCE,
                        CloudTokens.AZURE_AUDIENCE)
                .map(audience ->
                        "\"%s\": {\"token\": \"%s\"}".formatted(audience, clouds.tokens.ofPod(account, audience)))
                .collect(Collectors.joining(",", "{", "}"));
        return kubelet.volume(pod, source)
                .putVolumeContext("identity", identity)
                .putVolumeContext("csi.storage.k8s.io/serviceAccount.name", account)
                .putVolumeContext(TOKENS, tokens)
                .putAllVolumeContext(source.startsWith("s3") ? Map.of("endpoint", "http://" + clouds.minio) : Map.of());
    }

    private static void assertComplete(Path folder) throws IOException {
        assertThat(files(folder)).hasSameElementsAs(Clouds.FILES.keySet());
        for (Map.Entry<String, byte[]> file : Clouds.FILES.entrySet()) {
            assertThat(Digest.of(Files.readAllBytes(folder.resolve(file.getKey()))))
                    .isEqualTo(Digest.of(file.getValue()));
        }
    }

    private static void assertPrivate(LocalNode node) {
        Clouds.FILES
                .values()
                .forEach(bytes -> assertThat(node.storedFile(Digest.of(bytes))).doesNotExist());
    }

    @ParameterizedTest
    @CsvSource({
        "s3://models/llama," + Clouds.ROLE,
        "s3://models/llama/, pod",
        GOOGLE + ", pod",
        GOOGLE + "/," + CloudTokens.GOOGLE_ACCOUNT,
        AZURE + "," + CloudTokens.AZURE_CLIENT
    })
    void theCloudDecidesForEachPodAndSendsOneCopy(String source, String identity) throws Exception {
        LocalNode node = nodes(1).getFirst();
        drive(node, "team-a=*");

        publish(Code.OK, volume("a", source, identity, "reader"));
        long downloadedBytes = node.fromOrigin();
        NodePublishVolumeRequest.Builder second = volume("b", source, identity, "reader");
        publish(
                Code.OK,
                second.putSecrets(TOKENS, second.getVolumeContextOrThrow(TOKENS))
                        .removeVolumeContext(TOKENS));

        assertComplete(kubelet.target("b"));
        assertPrivate(node);
        assertThat(node.fromOrigin()).isPositive().isEqualTo(downloadedBytes);
        assertThat(publish(Code.FAILED_PRECONDITION, volume("c", source, identity, "default")))
                .contains(identity, "team-a/default", "issues no credentials")
                .doesNotContain("eyJ");
        assertThat(publish(Code.FAILED_PRECONDITION, volume("c", source, "", "reader")))
                .contains("attribute identity")
                .doesNotContain("sudo");
        assertThat(publish(
                        Code.FAILED_PRECONDITION,
                        volume("c", source, identity, "reader").removeVolumeContext(TOKENS)))
                .contains("an operator must set identity.");
        publish(Code.INVALID_ARGUMENT, volume("c", source, "../other", "reader"));
        assertThat(succeeds("grep", "-rqE", "-Dskip", "eyJhbGci|ya29[.][0-9a-f]{8}", temp.toString()))
                .as("a token is on disk")
                .isFalse();
    }

    @Test
    void aClusterOutsideOfGoogleLogsInThroughItsProvider() throws Exception {
        LocalNode node = nodes(1).getFirst();
        kubelet.servers = new TokenServers("", CloudTokens.PROVIDER, "", Map.of());
        drive(node, "team-a=*");

        publish(Code.OK, volume("a", GOOGLE, "pod", "reader"));
        publish(Code.OK, volume("b", GOOGLE, CloudTokens.GOOGLE_ACCOUNT, "reader"));

        assertComplete(kubelet.target("a"));
        assertThat(publish(Code.FAILED_PRECONDITION, volume("c", GOOGLE, "pod", "default")))
                .contains("check identity.google.provider");
    }

    @Test
    void aRenewedTokenTakesOverWhenTheFirstExpires() throws Exception {
        drive(nodes(1).getFirst(), "team-a=*");
        CompletableFuture<Boolean> renewed = new CompletableFuture<>();
        AtomicBoolean isDownloading = new AtomicBoolean();
        clouds.atGoogle = request -> {
            if (request.target().endsWith(".bin")
                    && !"bytes=0-0".equals(request.headers().get("range"))) {
                isDownloading.set(true);
                renewed.join();
            }
        };
        try {
            publishBriefly(volume("a", GOOGLE, "pod", "reader"));
            Await.until("the download", isDownloading::get);
            clouds.tokens.generation.incrementAndGet();
            assertThat(publishBriefly(volume("a", GOOGLE, "pod", "reader")).getDescription())
                    .contains("of 8.6 MiB");
            clouds.tokens.valid.clear();
        } finally {
            renewed.complete(true);
        }

        publishAgain(volume("a", GOOGLE, "pod", "reader"));

        assertComplete(kubelet.target("a"));
    }

    @Test
    void aVolumeTakesASignatureAndItsAccountFromItsSecret() throws Exception {
        LocalNode node = nodes(1).getFirst();
        drive(node, "team-a=abfss://models@team.dfs.core.windows.net/llama/*");
        NodePublishVolumeRequest.Builder volume = kubelet.volume("a", "az://models/llama");

        assertThat(publish(Code.INVALID_ARGUMENT, volume)).contains("AZURE_STORAGE_ACCOUNT_NAME");
        publish(Code.PERMISSION_DENIED, volume.putSecrets("AZURE_STORAGE_ACCOUNT_NAME", "other"));
        volume.putSecrets("AZURE_STORAGE_ACCOUNT_NAME", "team\n");
        publish(Code.OK, volume.putSecrets("AZURE_STORAGE_SAS_TOKEN", "?" + clouds.signature("rl")));

        assertComplete(kubelet.target("a"));
        assertPrivate(node);
        assertThat(publish(
                        Code.FAILED_PRECONDITION,
                        kubelet.volume("b", AZURE).putSecrets("AZURE_STORAGE_SAS_TOKEN", clouds.signature("l"))))
                .as("the right to list opens no stored file")
                .contains("403", "config.json")
                .doesNotContain("sig=");
        publish(
                Code.INVALID_ARGUMENT,
                kubelet.volume("b", AZURE).putVolumeContext("endpoint", "http://" + clouds.local));
    }

    private Ran pull(LocalNode node, int exitCode, String name, String... variables) throws IOException {
        Path to = Files.createTempDirectory(temp, "to");
        Ran ran = Ran.pull(node.socket(), clouds.environment(variables), name, "--to=" + to);
        assertThat(ran.exitCode()).as(ran.toString()).isEqualTo(exitCode);
        if (exitCode == 0) {
            assertComplete(to);
        }
        return ran;
    }

    @Test
    void commandsUseGooglesDefaultCredentials() throws Exception {
        LocalNode node = nodes(1).getFirst();
        Files.write(
                temp.resolve("application_default_credentials.json"),
                CloudTokens.json("{'type': 'authorized_user', 'client_id': 'i', 'client_secret': 's', 'refresh_token':"
                        + " 'reader'}"));

        pull(node, 0, GOOGLE, "CLOUDSDK_CONFIG=" + temp);
        pull(
                node,
                0,
                GOOGLE,
                "GOOGLE_APPLICATION_CREDENTIALS=" + Files.write(temp.resolve("key.json"), clouds.tokens.keyFile()));
        pull(node, 0, GOOGLE, "NO_GCE_CHECK=false");

        assertPrivate(node);
        assertThat(pull(node, 1, GOOGLE).err()).contains("gcloud auth application-default login");
        assertThat(pull(node, 1, GOOGLE, "GOOGLE_APPLICATION_CREDENTIALS=" + temp + "/missing")
                        .err())
                .contains(temp + "/missing");
        pull(node, 5, GOOGLE + "s", "CLOUDSDK_CONFIG=" + temp);
    }

    @Test
    void allLoginsAndSpellingsOfAzureShareOneCopy() throws Exception {
        List<LocalNode> nodes = nodes(2);
        LocalNode node = nodes.getFirst();
        Path az = Files.writeString(
                temp.resolve("az"),
                "#!/bin/sh\n[ \"$2 $4\" = 'get-access-token https://storage.azure.com/' ] && echo '{\"accessToken\": \""
                        + clouds.tokens.forAzure() + "\"}'\n");
        Files.setAttribute(az, "unix:mode", 0755);
        Path token =
                Files.writeString(temp.resolve("token"), clouds.tokens.ofPod("reader", CloudTokens.AZURE_AUDIENCE));
        String signature = "AZURE_STORAGE_SAS_TOKEN=" + clouds.signature("rl");

        pull(node, 0, AZURE, signature);
        long downloadedBytes = node.fromOrigin();
        pull(node, 0, "az://models/llama/", "AZURE_STORAGE_ACCOUNT_NAME=team", "PATH=" + temp);
        pull(
                node,
                0,
                "azure://models@" + Clouds.AZURE + "/llama",
                "AZURE_FEDERATED_TOKEN_FILE=" + token,
                "AZURE_TENANT_ID=tenant",
                "AZURE_CLIENT_ID=" + CloudTokens.AZURE_CLIENT);
        Ran pinned = Ran.pin(node.socket(), clouds.environment(signature), "--everywhere", AZURE);

        assertThat(pinned.exitCode()).as(pinned.toString()).isZero();
        assertThat(node.fromOrigin() + nodes.getLast().fromOrigin()).isEqualTo(downloadedBytes);
        nodes.forEach(CloudsTest::assertPrivate);
        assertThat(Ran.holders(node.socket(), clouds.environment(signature), AZURE)
                        .out())
                .contains("config.json", node.name());
        assertThat(nodes.getLast()
                        .ringpull("unpin", "azure://models@" + Clouds.AZURE + "/llama")
                        .out())
                .contains(AZURE + "/");
        assertThat(pull(node, 1, AZURE).err()).contains("az login");
        assertThat(pull(node, 5, AZURE, "AZURE_STORAGE_SAS_TOKEN=" + clouds.signature("r"))
                        .err())
                .as("a directory is no empty file")
                .contains("permissions r and l");
    }

    @Test
    void aPublicBlobStaysAnOrdinaryUrlWhateverTheCallersLogin() throws Exception {
        LocalNode node = nodes(1).getFirst();
        assertThat(List.of(
                        clouds.putInAzure("open?restype=container", new byte[0]),
                        clouds.putInAzure("open/a%20b", CONFIG)))
                .containsOnly(201);
        String url = "https://" + Clouds.AZURE + "/open/a%20b";

        Ran ran = Ran.pull(
                node.socket(), clouds.environment("AZURE_STORAGE_SAS_TOKEN=sig=wrong"), url, "--to=" + temp + "/to");

        assertThat(temp.resolve("to/a b")).as(ran.toString()).hasBinaryContent(CONFIG);
        assertThat(node.storedFile(Digest.of(CONFIG))).exists();
        assertThat(Ran.holders(node.socket(), clouds.environment(), url).out()).contains(node.name());
        node.ringpull("rm", url);
    }

    @Test
    void aFileFromASignedUrlIsRolledOutWithoutCredentials() throws Exception {
        LocalNode node = nodes(1).getFirst();
        String url = AZURE + "/config%2Ejson";
        node.ringpull("pull", url + "?" + clouds.signature("r"), "--to=" + temp + "/to");

        Ran pinned = Ran.pin(node.socket(), clouds.environment(), "--everywhere", url);

        assertThat(pinned.exitCode()).as(pinned.toString()).isZero();
        assertThat(Ran.holders(node.socket(), clouds.environment(), url).out()).contains(node.name());
    }
}
