package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status;
import io.grpc.Status.Code;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.core.blob.Digest;
import ringpull.core.signature.TestSigner;
import ringpull.e2e.NeedsRoot;
import ringpull.host.os.Mounts;
import ringpull.transport.Await;
import ringpull.v1.kubelet.GetPluginInfoRequest;
import ringpull.v1.kubelet.IdentityGrpc;
import ringpull.v1.kubelet.InfoRequest;
import ringpull.v1.kubelet.NodeGetInfoRequest;
import ringpull.v1.kubelet.NodeGrpc;
import ringpull.v1.kubelet.NodePublishVolumeRequest;
import ringpull.v1.kubelet.PluginInfo;
import ringpull.v1.kubelet.RegistrationGrpc;
import ringpull.v1.kubelet.RegistrationStatus;
import ringpull.volume.csi.CsiServer;

/** The CSI driver, called over its socket, with real mounts. */
@NeedsRoot
@BesideOthers
class CsiDriverTest extends CsiFixture {
    @Test
    void podsShareOneCopyWhichNoneCanChange() throws Exception {
        LocalNode node = grow(1).getFirst();
        CsiServer driver = drive(node);
        var registration = RegistrationGrpc.newBlockingStub(kubelet.channel());
        PluginInfo info = registration.getInfo(InfoRequest.getDefaultInstance());
        assertThat(List.of(info.getType(), info.getName(), info.getEndpoint()))
                .containsExactly("CSIPlugin", "ringpull", driver.socket().toString());
        assertThat(IdentityGrpc.newBlockingStub(kubelet.channel())
                        .getPluginInfo(GetPluginInfoRequest.getDefaultInstance())
                        .getName())
                .isEqualTo("ringpull");
        assertThat(NodeGrpc.newBlockingStub(kubelet.channel())
                        .nodeGetInfo(NodeGetInfoRequest.getDefaultInstance())
                        .getNodeId())
                .isEqualTo("node-1");

        publish(Code.OK, kubelet.volume("a", NAME));
        publish(Code.OK, kubelet.volume("a", NAME));
        publish(Code.OK, kubelet.volume("b", NAME).setReadonly(false).putVolumeContext("exclude", "*.bin, *.json"));

        assertThat(files(kubelet.target("b"))).containsExactly(WEIGHTS_FILE);
        assertThat(hub.storageBytes()).isEqualTo(WEIGHTS.length);
        for (String pod : List.of("a", "b")) {
            assertThat(inode(kubelet.target(pod).resolve(WEIGHTS_FILE)))
                    .isEqualTo(inode(node.storedFile(Digest.of(WEIGHTS))));
            assertThat(options("self", kubelet.target(pod)))
                    .startsWith("ro,nosuid,nodev")
                    .doesNotContain(" and ");
            assertThat(succeeds("dd", "if=" + kubelet.target(pod).resolve(WEIGHTS_FILE), "iflag=direct", "bs=1M"))
                    .isTrue();
            assertThat(canRead(60_001, kubelet.target(pod).resolve(WEIGHTS_FILE)))
                    .isTrue();
        }
        // What runc does for a volume without readOnly.
        String script = "mount --rbind %1$s %1$s; mount -o remount,bind,rw %1$s || true; echo x > %1$s/" + WEIGHTS_FILE;
        assertThat(succeeds("unshare", "--mount", "sh", "-ec", script.formatted(kubelet.target("b"))))
                .isFalse();
        assertThat(kubelet.target("a").resolve(WEIGHTS_FILE)).hasBinaryContent(WEIGHTS);

        kubelet.unpublish("a");
        kubelet.unpublish("a");
        assertThat(kubelet.target("a")).doesNotExist();
        assertThat(kubelet.target("b").resolve(WEIGHTS_FILE)).hasBinaryContent(WEIGHTS);
        kubelet.unpublish("b");
        assertThat(leftOver(node)).isEmpty();
        node.ringpull("rm", NAME);

        var _ = registration.notifyRegistrationStatus(
                RegistrationStatus.newBuilder().setError("no").build());
        assertThat(driver.awaitRejection()).isEqualTo("no");
    }

    @Test
    void aDownloadOutlivesCallsAndReportsItsProgress() throws Exception {
        Stream.of(WEIGHTS, "{}".getBytes(UTF_8)).forEach(ring.registry()::add);
        ring.registry().tag("v1", manifest(layer(WEIGHTS, "w", false)));
        String slow = LocalRing.REGISTRY + "/models/small:v1";
        LocalNode node = grow(1).getFirst();
        drive(node);
        ring.registry().valve().holdAfter(100_000);

        Await.until(
                "the progress",
                () -> String.valueOf(kubelet.publish(kubelet.volume("p0", slow), Duration.ofMillis(400))
                                .getDescription())
                        .matches(".*: downloading, .* of 1.0 MiB.*"));
        // More replicas than the daemon has turns for pulls.
        for (int i = 1; i < 10; i++) {
            Status waiting = publishBriefly(kubelet.volume("p" + i, slow));
            assertThat(waiting.getCode()).isEqualTo(Code.ABORTED);
        }
        publish(Code.OK, kubelet.volume("other", NAME + "/config.json"));
        kubelet.unpublish("p9");
        assertThat(kubelet.target("p0")).isEmptyDirectory();

        ring.registry().valve().open();

        for (int i = 0; i < 9; i++) {
            publishAgain(kubelet.volume("p" + i, slow));
        }
        assertThat(kubelet.target("p9")).doesNotExist();
    }

    @Test
    void mountsAreReleasedAfterAnOutageOrAReboot() throws Exception {
        LocalNode node = grow(1).getFirst();
        drive(node);
        for (String pod : List.of("ends", "rebooted", "stays")) {
            publish(Code.OK, kubelet.volume(pod, NAME));
        }

        node.stop();
        kubelet.unpublish("ends");
        assertThat(publish(Code.FAILED_PRECONDITION, kubelet.volume("new", NAME)))
                .contains("not running");
        publish(Code.OK, kubelet.volume("stays", NAME));
        drivers.getLast().close();
        Mounts.detach(kubelet.target("rebooted"));
        Files.delete(kubelet.target("rebooted")); // ends its copies in other mount namespaces too
        LocalNode again = ring.join(node.config());
        assertThat(again.run("unmount", temp + "/nothing").exitCode()).isEqualTo(5);
        assertThat(again.run("rm", NAME).toString())
                .as("a command leaves kubelet's mounts alone")
                .contains("is mounted in ", "stays", "delete the Pods");
        drive(again);

        Path mounts = state(node).resolve("mounts");
        Await.until("the sweep", () -> {
            try (Stream<Path> folders = Files.list(mounts)) {
                return folders.filter(folder -> !folder.endsWith("unpacked")).count() == 1;
            }
        });
        assertThat(kubelet.target("stays").resolve(WEIGHTS_FILE)).hasBinaryContent(WEIGHTS);
        kubelet.unpublish("stays");
        again.ringpull("rm", NAME);
    }

    @Test
    void theHubDecidesForEveryPod() throws Exception {
        hub.gateFiles();
        drive(grow(1).getFirst());

        publish(Code.OK, kubelet.volume("a", NAME).putSecrets("HF_TOKEN", HUB_TOKEN + "\n"));

        assertThat(kubelet.target("a").resolve(WEIGHTS_FILE)).hasBinaryContent(WEIGHTS);
        assertThat(publish(Code.PERMISSION_DENIED, kubelet.volume("b", NAME)))
                .contains("HF_TOKEN", "nodePublishSecretRef");
        assertThat(publish(Code.PERMISSION_DENIED, kubelet.volume("b", NAME).putSecrets("token", "hf_other")))
                .doesNotContain("hf_other");
        publish(Code.OK, kubelet.volume("b", NAME).putSecrets("token", HUB_TOKEN));
    }

    @Test
    void theRegistryDecidesForEveryPodAndBlob() throws Exception {
        try (TenantRegistry registry = new TenantRegistry()) {
            Stream.of(WEIGHTS, CONFIG, "{}".getBytes(UTF_8)).forEach(registry::add);
            registry.tag("v1", manifest(layer(WEIGHTS, "w", false)));
            registry.tag("open", manifest(layer(CONFIG, "c", false)));
            registry.privateBlobs.add(Digest.of(WEIGHTS).toString());
            LocalNode node = ring.join(withHub(
                    ring.config("n1"),
                    "[[registry]]\nname = 'own.test'\nendpoints = ['" + registry.url()
                            + "']\nusername = 'node'\npassword = 'right'"));
            drive(node);
            node.ringpull("pull", "own.test/private/model:v1");

            assertThat(publish(Code.FAILED_PRECONDITION, kubelet.volume("a", "own.test/private/model:v1")))
                    .contains("pull secret");
            // A public manifest that names the layer which the node has pulled.
            publish(Code.NOT_FOUND, kubelet.volume("a", "own.test/public/thief:v1"));
            publish(Code.FAILED_PRECONDITION, withSecret("a", "own.test", "wrong"));
            assertThat(publish(Code.FAILED_PRECONDITION, withSecret("a", "other.test", "right")))
                    .contains("no entry for own.test");
            publish(Code.OK, withSecret("a", "own.test", "right"));
            publish(Code.OK, kubelet.volume("b", "own.test/public/model:open"));

            assertThat(kubelet.target("a").resolve("w")).hasBinaryContent(WEIGHTS);
            assertThat(inode(kubelet.target("b").resolve("c"))).isEqualTo(inode(node.storedFile(Digest.of(CONFIG))));
            assertThat(node.run("rm", "own.test/private/model:v1").toString()).contains("is mounted in 1 Pod");
        }
    }

    private NodePublishVolumeRequest.Builder withSecret(String pod, String registry, String password)
            throws IOException {
        String auth = Base64.getEncoder().encodeToString(("pod:" + password).getBytes(UTF_8));
        return kubelet.volume(pod, "own.test/private/model:v1")
                .putSecrets(".dockerconfigjson", "{\"auths\": {\"" + registry + "\": {\"auth\": \"" + auth + "\"}}}");
    }

    @Test
    void otherSourcesNeedTheAllowListAndTheirOwnKeys() throws Exception {
        // The driver's own credentials, which a volume must not get.
        Map<String, String> ofNode =
                Map.of("aws.accessKeyId", "tenant", "aws.secretAccessKey", "s", "aws.disableEc2Metadata", "true");
        ofNode.forEach(System::setProperty);
        try (ObjectStore store = new ObjectStore()) {
            store.objects.putAll(Map.of("m/a", CONFIG, "m/deep/b", WEIGHTS));
            store.rule = request -> request.text().contains("credential=tenant/") ? "" : "403 AccessDenied";
            String endpoint = "http://" + store.host();
            LocalNode node = ring.join(withHub(ring.config("n1"), "[[registry]]\nname = '" + store.host() + "'"));
            node.ringpull("pull", NAME);
            String digest = Digest.of(WEIGHTS).toString();
            drive(node, "team-b=*", "team-a=s3://models/m/*", "*=" + endpoint);

            for (String source : List.of(digest, "ring://x", endpoint + "/models/m/a", "s3://models/n/")) {
                assertThat(publish(Code.PERMISSION_DENIED, kubelet.volume("a", source)))
                        .contains("csi.allow");
            }
            for (String source :
                    List.of("/etc", "file:///etc", "", digest.substring(7, 27), "ring.invalid/blobs@" + digest)) {
                publish(Code.INVALID_ARGUMENT, kubelet.volume("a", source));
            }
            publish(Code.INVALID_ARGUMENT, kubelet.volume("a", NAME).putVolumeContext("path", "/etc"));
            publish(Code.INVALID_ARGUMENT, kubelet.volume("a", NAME).putVolumeContext("hostPath", "/etc"));
            publish(
                    Code.INVALID_ARGUMENT,
                    kubelet.volume("a", NAME).putVolumeContext("csi.storage.k8s.io/pod.uid", "b"));
            publish(Code.INVALID_ARGUMENT, kubelet.volume("a", NAME).setTargetPath(temp + "/k/pods/../../outside"));
            publish(
                    Code.OK,
                    kubelet.volume("b", digest).putVolumeContext("csi.storage.k8s.io/pod.namespace", "team-b"));

            NodePublishVolumeRequest.Builder s3 = kubelet.volume("a", "s3://models/m/");
            publish(Code.PERMISSION_DENIED, s3.putVolumeContext("endpoint", endpoint + "0"));
            assertThat(store.requests).isEmpty();
            publish(Code.FAILED_PRECONDITION, s3.putVolumeContext("endpoint", endpoint));
            assertThat(store.requests)
                    .isNotEmpty()
                    .noneMatch(request -> request.text().contains("credential="));
            publish(Code.OK, s3.putSecrets("AWS_ACCESS_KEY_ID", "tenant").putSecrets("AWS_SECRET_ACCESS_KEY", "s"));
            assertThat(files(kubelet.target("a"))).containsExactlyInAnyOrder("a", "deep/b");
            assertThat(listing(node)).contains("\"s3://models/m/\"");
        } finally {
            ofNode.keySet().forEach(System::clearProperty);
        }
    }

    @Test
    void aBucketThatChangesDuringItsDownloadIsMountedOnlyByTheRetry() throws Exception {
        System.setProperty("aws.disableEc2Metadata", "true");
        try (ObjectStore store = new ObjectStore()) {
            store.objects.put("m/a", CONFIG);
            store.rule = request -> {
                if (request.isDownload()) {
                    store.objects.putIfAbsent("m/late", WEIGHTS);
                }
                return "";
            };
            String endpoint = "http://" + store.host();
            LocalNode node = ring.join(withHub(ring.config("n1"), "[[registry]]\nname = '" + store.host() + "'"));
            drive(node, "team-a=s3://models/m/*", "*=" + endpoint);
            NodePublishVolumeRequest.Builder volume =
                    kubelet.volume("a", "s3://models/m/").putVolumeContext("endpoint", endpoint);

            assertThat(publish(Code.FAILED_PRECONDITION, volume)).contains("changed during the pull");

            publish(Code.OK, volume);
            assertThat(files(kubelet.target("a"))).containsExactlyInAnyOrder("a", "late");
        } finally {
            System.clearProperty("aws.disableEc2Metadata");
        }
    }

    @Test
    void anAllowedNameOpensOnlyItsOwnVersions() throws Exception {
        LocalNode node = grow(1).getFirst();
        List<String> versions = new ArrayList<>();
        for (String team : List.of("team-a", "team-b")) {
            Path folder = Files.createDirectory(temp.resolve(team));
            Files.writeString(folder.resolve("w"), team);
            versions.add(node.ringpull("add", folder.toString(), "--name=" + team + "/m", "--json")
                    .json()
                    .path("root")
                    .asText());
        }
        drive(node, "team-a=ring://team-a/*");

        publish(Code.OK, kubelet.volume("a", "ring://team-a/m"));
        publish(Code.OK, kubelet.volume("b", "ring://team-a/m@" + versions.getFirst()));

        assertThat(kubelet.target("a").resolve("w")).hasContent("team-a");
        publish(Code.PERMISSION_DENIED, kubelet.volume("c", "ring://team-b/m"));
        publish(Code.NOT_FOUND, kubelet.volume("c", "ring://team-a/m@" + versions.getLast()));
    }

    @Test
    void aVolumeShowsAPackedTreeWithItsTimesAndLinks() throws Exception {
        LocalNode node = grow(1).getFirst();
        Path tree = SmallFileTree.packed(temp.resolve("tree"));
        node.ringpull("add", tree.toString(), "--name", "team-a/env");
        drive(node, "team-a=ring://team-a/*");

        publish(Code.OK, kubelet.volume("a", "ring://team-a/env"));

        assertThat(SmallFileTree.describe(kubelet.target("a"))).isEqualTo(SmallFileTree.describe(tree));
    }

    @Test
    void aSignaturePolicyHoldsForVolumes() throws Exception {
        TestSigner signer = new TestSigner();
        hub.with("model.sig", signer.bundle(TestSigner.statement(hub.files()))).with("unsigned.py", new byte[9]);
        Stream.of(CONFIG, "{}".getBytes(UTF_8)).forEach(ring.registry()::add);
        ring.registry().tag("v1", manifest(layer(CONFIG, "c", false)));
        String keys = "keys = ['" + signer.writePublicKey(temp.resolve("key.pub")) + "']\n";
        drive(ring.join(withHub(
                ring.config("n1"),
                "[[policy]]\nmodels = ['" + NAME + "']\n" + keys + "[[policy]]\nimages = ['*']\n" + keys)));

        publish(Code.OK, kubelet.volume("a", NAME));

        assertThat(files(kubelet.target("a"))).containsExactlyInAnyOrder(WEIGHTS_FILE, "config.json", "model.sig");
        assertThat(publish(Code.FAILED_PRECONDITION, kubelet.volume("b", LocalRing.REGISTRY + "/models/small:v1")))
                .contains("sign");
    }
}
