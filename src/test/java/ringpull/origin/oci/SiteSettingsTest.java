package ringpull.origin.oci;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsParameters;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import javax.net.ssl.SSLParameters;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.ContentKind;
import ringpull.core.config.Config;
import ringpull.core.config.TestConfig;
import ringpull.core.tls.Pem;
import ringpull.core.tls.TestCertificates;
import ringpull.demo.LocalServer;
import ringpull.host.setup.CertsDirectories;
import ringpull.origin.OriginContract;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.http.HostileServer;
import ringpull.origin.http.Trust;

/** Registries that are set up in containerd's certs.d, with a CA that this host does not otherwise trust. */
class SiteSettingsTest extends HostileFixture {
    private static final String NAME = "registry.test";

    private Path root;
    private TestCertificates site;
    private TestCertificates.Issued issued;

    @BeforeEach
    void create(@TempDir Path temp) throws IOException {
        root = Files.createDirectory(temp.resolve("certs.d"));
        site = new TestCertificates(temp, "site");
        issued = site.issue("server", "DNS:*.test", "IP:127.0.0.1");
        names.put(NAME, "127.0.0.1");
    }

    private OciOrigin node(String... lines) throws IOException {
        Config config = TestConfig.of("mirror.certs_dirs = ['" + root + "']", String.join("\n", lines));
        OciOrigin.Site settings = new OciOrigin.Site(
                true, config.mirror()::excludes, new CertsDirectories(config.mirror(), clock)::hosts);
        return closing(new OciOrigin(config.registries(), settings, httpEnvironment()));
    }

    private HostileServer server(HostileServer.Handler handler) throws Exception {
        return closing(HostileServer.tls("127.0.0.1", 0, issued, handler));
    }

    private void write(String directory, String file, String text) throws IOException {
        Files.writeString(Files.createDirectories(root.resolve(directory)).resolve(file), text);
    }

    private static void assertResolves(OciOrigin origin, String registry) throws Exception {
        assertThat(origin.resolve(repository(registry), "v1").digest()).isEqualTo(MANIFEST_DIGEST);
    }

    @ParameterizedTest
    @ValueSource(strings = {"registry.test:%d", "registry.test_%d_"})
    void aCaFileIsEnoughAndNeedsNoRestart(String directory) throws Exception {
        int port = server(HostileFixture::sendManifest).port();
        OciOrigin origin = node();
        assertThatThrownBy(() -> assertResolves(origin, NAME + ":" + port))
                .isInstanceOf(OriginException.Forbidden.class);

        write(directory.replace("%d", "" + port), "ca.crt", Files.readString(site.ca()));
        now = now.plusSeconds(3);

        assertResolves(origin, NAME + ":" + port);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "server = 'URL'\nca = 'site.pem'",
                "server = 'URL'\nca = ['site.pem']\n[host.'http://127.0.0.1:7745']",
                "server = 'URL'\n[host.'URL']\nca = 'site.pem'"
            })
    void theServerAndItsCaComeFromHostsToml(String text) throws Exception {
        HostileServer server = server(HostileFixture::sendManifest);
        write(NAME, "site.pem", Files.readString(site.ca()));
        write(NAME, "hosts.toml", text.replace("URL", server.url().toString()));

        OciOrigin origin = node();

        assertResolves(origin, NAME);
        assertThat(origin.find(repository(NAME), ContentKind.MANIFEST, "v1", "Bearer ours")
                        .digest())
                .isEqualTo(MANIFEST_DIGEST);
        assertThat(new CertsDirectories(
                                TestConfig.of("mirror.certs_dirs = ['" + root + "']")
                                        .mirror(),
                                clock)
                        .hosts(NAME)
                        .mirrors())
                .isEmpty();
    }

    @Test
    void mirrorsAreAskedInOrderForWhatTheyMayServeAndGetNoPassword() throws Exception {
        HostileServer first = plain((_, out) -> HostileServer.send(out, 401, "WWW-Authenticate: Basic realm=\"x\""));
        HostileServer second = plain((_, out) -> HostileServer.send(out, 200, BYTES));
        HostileServer server = plain(HostileFixture::sendManifest);
        write(
                NAME,
                "hosts.toml",
                "server = '" + server.url() + "'\n[host.'" + first.url() + "/v2/proxy']\noverride_path = true\n[host.'"
                        + second.url() + "/cache']\ncapabilities = ['pull']\n");
        OciOrigin origin = node("[[registry]]", "name = '" + NAME + "'", "username = 'u'", "password = 'p'");

        assertResolves(origin, NAME);
        origin.open(repository(NAME), ContentKind.BLOB, DIGEST, 0).close();

        assertThat(first.requests().getFirst().target()).isEqualTo("/v2/proxy/team/image/manifests/v1?ns=" + NAME);
        assertThat(first.requests())
                .allSatisfy(request -> assertThat(request.headers())
                        .doesNotContainKey("authorization")
                        .containsKey("ringpull-forwarded"));
        assertThat(second.requests())
                .extracting(HostileServer.Request::target)
                .containsExactly("/cache/v2/team/image/blobs/" + DIGEST + "?ns=" + NAME);
        assertThat(server.requests()).hasSize(1);
    }

    @Test
    void defaultNamesMirrorsButDoesNotOpenLoopback() throws Exception {
        HostileServer mirror = plain((request, out) -> {
            if (request.target().endsWith("ns=other.test")) {
                sendManifest(request, out);
            } else {
                HostileServer.send(out, 404);
            }
        });
        HostileServer inside = server(HostileFixture::sendManifest);
        write("_default", "hosts.toml", "ca = '" + site.ca() + "'\n[host.'" + mirror.url() + "']\n");
        OciOrigin origin = node();

        assertResolves(origin, "other.test");
        assertThatThrownBy(() -> assertResolves(origin, NAME + ":" + inside.port()))
                .isInstanceOf(OriginException.Forbidden.class);
        assertThat(inside.requests()).isEmpty();
    }

    @Test
    void skipVerifyAcceptsAnyCertificateButItsBytesAreNotAuthentic() throws Exception {
        HostileServer server = server((_, out) -> HostileServer.send(out, 200, BYTES));
        names.put("another.name.example", "127.0.0.1");
        write(NAME, "hosts.toml", "server = '" + server.url("another.name.example") + "'\nskip_verify = true\n");

        try (OriginStream stream = node().open(repository(NAME), ContentKind.BLOB, DIGEST, 0)) {
            assertThat(stream.authentic()).isFalse();
            assertThat(OriginContract.readAll(stream)).isEqualTo(BYTES);
        }
    }

    @Test
    void aClientCertificateIsUsedOnlyByOptIn() throws Exception {
        Config.Tls member = site.member("node");
        Trust.ClientCertificate own =
                RegistryPools.Tls.read(new Config.ClientCertificate(issued.certificate(), issued.key()));
        HttpsConfigurator tls = new HttpsConfigurator(Trust.context(Pem.certificates(site.ca()), Optional.of(own))) {
            @Override
            public void configure(HttpsParameters parameters) {
                SSLParameters required = getSSLContext().getDefaultSSLParameters();
                required.setNeedClientAuth(true);
                parameters.setSSLParameters(required);
            }
        };
        LocalServer server = closing(LocalServer.start(
                LocalServer.LOOPBACK, Optional.of(tls), "/", exchange -> LocalServer.send(exchange, 200, BYTES)));
        String name = NAME + ":" + server.address().getPort();
        write(name, "ca.crt", Files.readString(site.ca()));
        write(name, "client.cert", Files.readString(member.cert()));
        write(name, "client.key", Files.readString(member.key()));
        OciOrigin without = node();

        assertThatThrownBy(() -> without.open(repository(name), ContentKind.BLOB, DIGEST, 0))
                .isInstanceOf(OriginException.Unreachable.class);
        assertThat(without.unused(name).orElseThrow()).contains("inherit_credentials = true");
        node("[[registry]]", "name = '" + name + "'", "inherit_credentials = true")
                .open(repository(name), ContentKind.BLOB, DIGEST, 0)
                .close();
    }

    @Test
    void headersAreSentOnlyByOptInAndNotToStorage() throws Exception {
        HostileServer storage = plain((_, out) -> HostileServer.send(out, 200, BYTES));
        HostileServer server = plain((_, out) -> HostileServer.send(out, 307, "Location: " + storage.url() + "/blob"));
        write(NAME, "hosts.toml", "server = '" + server.url() + "'\n[header]\nX-Key = 'secret'\n");

        node().open(repository(NAME), ContentKind.BLOB, DIGEST, 0).close();
        node("[[registry]]", "name = '" + NAME + "'", "inherit_credentials = true")
                .open(repository(NAME), ContentKind.BLOB, DIGEST, 0)
                .close();

        assertThat(server.requests())
                .extracting(request -> request.header("x-key"))
                .containsExactly(Optional.empty(), Optional.of("secret"));
        assertThat(storage.requests())
                .hasSize(2)
                .noneMatch(request -> request.header("x-key").isPresent());
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "server = 'https://a.test",
                "server = 5",
                "server = 'ftp://a.test'",
                "[host]\na = 1",
                "ca = 'missing.pem'"
            })
    void aBrokenFileIsNamed(String text) throws Exception {
        String name = NAME + ":" + server(HostileFixture::sendManifest).port();
        write(name, "hosts.toml", text);
        OciOrigin origin = node();

        assertThatThrownBy(() -> assertResolves(origin, name)).isInstanceOf(OriginException.Unreachable.class);
        assertThat(origin.unused(name).orElseThrow())
                .contains(root.resolve(name).toString());
    }

    @Test
    void aWildcardGivesItsSettingsButNotLoopback() throws Exception {
        HostileServer server = plain((request, out) -> {
            if (request.header("authorization").equals(Optional.of(BASIC))) {
                sendManifest(request, out);
            } else {
                HostileServer.send(out, 401, "WWW-Authenticate: Basic realm=\"x\"");
            }
        });
        write("a.corp.test", "hosts.toml", "server = '" + server.url() + "'");
        names.put("b.corp.test", "127.0.0.1");
        OciOrigin origin = node(
                "[[registry]]",
                "name = '*.corp.test'",
                "username = 'puller'",
                "password = 's3cret'",
                "[[registry]]",
                "name = '*.corp.test:" + server.port() + "'");

        assertResolves(origin, "a.corp.test");
        assertThatThrownBy(() -> assertResolves(origin, "b.corp.test:" + server.port()))
                .isInstanceOf(OriginException.Forbidden.class);
    }

    @Test
    void anExcludedRegistryIsNotContacted() throws Exception {
        HostileServer server = plain(HostileFixture::sendManifest);
        write(NAME, "hosts.toml", "server = '" + server.url() + "'");

        assertThatThrownBy(() -> assertResolves(node("mirror.exclude = ['" + NAME + "']"), NAME))
                .hasMessageContaining("[mirror] exclude");
        assertThat(server.requests()).isEmpty();
    }

    @Test
    void aServerThatIsThisDaemonStandsForTheRegistry() throws Exception {
        String name = NAME + ":" + server(HostileFixture::sendManifest).port();
        HostileServer daemon = plain((_, out) -> HostileServer.send(out, 404));
        write("_default", "hosts.toml", "server = 'http://127.0.0.1:" + daemon.port() + "'\n");

        assertResolves(
                node(
                        "mirror.port = " + daemon.port(),
                        "[[registry]]",
                        "name = '" + name + "'",
                        "ca = '" + site.ca() + "'"),
                name);
        assertThat(daemon.requests()).isEmpty();
    }
}
