package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status;
import io.grpc.Status.Code;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.core.blob.Digest;
import ringpull.core.tls.TestCertificates;
import ringpull.e2e.NeedsRoot;

/** What one tenant's volumes must not do to the node, or to other tenants. */
@NeedsRoot
@BesideOthers
class CsiTenantsTest extends CsiFixture {
    private static final String REPOSITORY = LocalRing.REGISTRY + "/models/small:";
    private static final byte[] EMPTY = "{}".getBytes(UTF_8);

    private byte[] archive(byte[] content) throws IOException, InterruptedException {
        Files.write(Files.createDirectories(temp.resolve("docs")).resolve("file"), content);
        assertThat(succeeds("tar", "-czf", temp + "/docs.tgz", "-C", temp.toString(), "docs"))
                .isTrue();
        return Files.readAllBytes(temp.resolve("docs.tgz"));
    }

    @Test
    void unpackedFilesNeedAGrantAndAreLimited() throws Exception {
        byte[] packed = archive(CONFIG);
        byte[] inflating = archive(new byte[96 * LocalRing.MIB]);
        Stream.of(packed, inflating, EMPTY).forEach(ring.registry()::add);
        ring.registry().tag("v1", manifest(layer(packed, "docs", true)));
        ring.registry().tag("inflating", manifest(layer(inflating, "docs", true)));
        // The daemon asks about no blob that is first listed as a foreign one.
        ring.registry().tag("foreign", """
            {"schemaVersion": 2, "mediaType": "%s", "layers": [%s],
             "config": {"mediaType": "application/json", "digest": "%s", "size": %d, "urls": ["https://files.test/x"]}}\
            """.formatted(
                        BlobRegistry.MANIFEST_TYPE, layer(packed, "docs", true), Digest.of(packed), packed.length)
                .getBytes(UTF_8));
        drive(grow(1).getFirst());

        publish(Code.OK, kubelet.volume("a", REPOSITORY + "v1"));

        assertThat(publish(Code.FAILED_PRECONDITION, kubelet.volume("b", REPOSITORY + "foreign")))
                .contains("was not downloaded");
        assertThat(publish(Code.FAILED_PRECONDITION, kubelet.volume("b", REPOSITORY + "inflating")))
                .contains("100 times");
    }

    @Test
    void aRegistryThatOnlyATenantNamesMustDeliverItsLayers() throws Exception {
        try (BlobRegistry own = new BlobRegistry()) {
            Stream.of(CONFIG, EMPTY).forEach(own::add);
            own.tag("v1", manifest(layer(CONFIG, "c", false)));
            Files.writeString(
                    Files.createDirectories(temp.resolve("certs.d/tenant.test")).resolve("hosts.toml"),
                    "server = '" + own.url() + "'");
            LocalNode node = ring.join(withHub(ring.config("n1"), "mirror.certs_dirs = ['" + temp + "/certs.d']"));
            node.ringpull("pull", NAME);
            drive(node);

            publish(Code.OK, kubelet.volume("a", "tenant.test/a/b:v1"));

            assertThat(own.downloads(Digest.of(CONFIG))).isNotEmpty();
            assertThat(inode(kubelet.target("a").resolve("c"))).isNotEqualTo(inode(node.storedFile(Digest.of(CONFIG))));
        }
    }

    @Test
    void theNodesClientCertificateIsNotLent() throws Exception {
        TestCertificates.Issued own = TestCertificates.in(temp).issue("client", "client");
        try (WebServer web = new WebServer()) {
            web.file = CONFIG;
            drive(
                    ring.join(withHub(
                            ring.config("n1"),
                            "[[registry]]\nname = '%s'\ncert = '%s'\nkey = '%s'"
                                    .formatted(web.host(), own.certificate(), own.key()))),
                    "*=*");

            for (String source : List.of("http://" + web.host() + "/data.bin", web.host() + "/a/b:v1")) {
                assertThat(publish(Code.FAILED_PRECONDITION, kubelet.volume("a", source)))
                        .contains("client certificate");
            }
            assertThat(web.sentBytes).hasValue(0);
        }
    }

    @Test
    void slowVolumesLeaveTurnsForOtherNamespacesAndForReplicas() throws Exception {
        drive(grow(1).getFirst());
        publish(Code.OK, kubelet.volume("first", NAME));
        ring.registry().valve().holdAnswers();

        for (int i = 0; i < 9; i++) {
            Status waiting = publishBriefly(kubelet.volume("p" + i, REPOSITORY + i));
            assertThat(waiting.isOk()).isFalse();
        }

        publish(Code.OK, kubelet.volume("replica", NAME));
        publish(Code.OK, kubelet.volume("other", NAME).putVolumeContext("csi.storage.k8s.io/pod.namespace", "team-b"));

        ring.registry().valve().open();
        IntStream.range(0, 9).forEach(i -> kubelet.unpublish("p" + i));
    }
}
