package ringpull.origin.oci;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.ContentKind;
import ringpull.core.config.Config;
import ringpull.core.config.TestConfig;
import ringpull.core.tls.TestCertificates;
import ringpull.demo.LocalServer;
import ringpull.origin.OriginContract;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.http.HostileServer;

class OciOriginTest extends HostileFixture {
    private static final String NAME = "registry.test";

    @ParameterizedTest
    @ValueSource(
            strings = {"ftp://a.test", "registry.test", "https:///v2", "https://user:pw@a.test", "https://a.test/?x=1"})
    void invalidEndpointUrlIsReportedAtStartup(String url) {
        assertThatThrownBy(() -> new OciOrigin(List.of(registry(NAME, URI.create(url)))))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining(NAME)
                .hasMessageNotContaining("pw");
    }

    @Test
    void duplicateRegistryIsReportedAtStartup() {
        assertThatThrownBy(() -> new OciOrigin(List.of(registry(NAME), registry("Registry.test"))))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("twice");
    }

    @Test
    void invalidCaFileIsReportedByNameAtStartup(@TempDir Path folder) throws Exception {
        Path empty = Files.writeString(folder.resolve("empty.pem"), "");
        Path nonsense = Files.writeString(folder.resolve("nonsense.pem"), "nonsense");
        for (Path ca : List.of(empty, nonsense, folder.resolve("missing.pem"))) {
            Config.Registry registry = TestConfig.registry(NAME, "ca = '" + ca + "'");
            assertThatThrownBy(() -> new OciOrigin(List.of(registry)))
                    .isInstanceOf(IOException.class)
                    .hasMessageContaining(ca.getFileName().toString());
        }
    }

    /** As containerd does it: one table may name a cache nearby and the public registry behind it. */
    @Test
    void aCaIsTrustedBesidesTheAuthoritiesOfThisHost(@TempDir Path folder) throws Exception {
        TestCertificates own = TestCertificates.in(folder);
        HostileServer cache =
                closing(HostileServer.tls(PUBLIC, 0, own.issue("cache", "IP:" + PUBLIC), HostileFixture::sendManifest));
        HostileServer hub = tls(PUBLIC, HostileFixture::sendManifest);
        for (HostileServer server : List.of(cache, hub)) {
            Config.Registry registry =
                    TestConfig.registry(NAME, "endpoints = ['" + server.url() + "']", "ca = '" + own.ca() + "'");
            assertThat(origin(registry).resolve(repository(NAME), "v1").digest())
                    .isEqualTo(MANIFEST_DIGEST);
        }
    }

    @Test
    void aCertificateFromAnUnknownCaIsNotRetried(@TempDir Path folder) throws Exception {
        TestCertificates.Issued issued = TestCertificates.in(folder).issue("cache", "IP:" + PUBLIC);
        HostileServer server = closing(HostileServer.tls(PUBLIC, 0, issued, HostileFixture::sendManifest));

        assertThatThrownBy(() -> origin(registry(NAME, server.url())).resolve(repository(NAME), "v1"))
                .isInstanceOfSatisfying(
                        OriginException.Unreachable.class,
                        e -> assertThat(((OriginException.Unreachable) e.withMessage("other")).isUntrusted())
                                .isTrue());
        assertThat(pauses).isEmpty();
    }

    @Test
    void dockerIoMeansItsApiHost() throws Exception {
        assertThatThrownBy(() -> origin().resolve(repository("docker.io"), "v1"))
                .hasMessageContaining("registry-1.docker.io does not resolve");
    }

    @Test
    void oneConnectionServesOneRequestAfterTheOther() throws Exception {
        Set<Integer> ports = ConcurrentHashMap.newKeySet();
        LocalServer server = closing(LocalServer.start("/", exchange -> {
            ports.add(exchange.getRemoteAddress().getPort());
            if (exchange.getRequestURI().getPath().contains("/blobs/")) {
                LocalServer.send(exchange, 200, BYTES);
            } else {
                LocalServer.send(exchange, 404, "not found");
            }
        }));
        OciOrigin origin = origin(registry(NAME, server.url()));
        for (int i = 0; i < 3; i++) {
            try (OriginStream stream = origin.open(repository(NAME), ContentKind.BLOB, DIGEST, 0)) {
                assertThat(OriginContract.readAll(stream)).isEqualTo(BYTES);
            }
            assertThatThrownBy(() -> origin.open(repository(NAME), ContentKind.MANIFEST, DIGEST, 0))
                    .isInstanceOf(OriginException.NotFound.class);
        }
        assertThat(ports).hasSize(1);
    }
}
