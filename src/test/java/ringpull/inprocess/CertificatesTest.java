package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.limits.Timeouts;
import ringpull.core.pki.Authority;
import ringpull.core.pki.PemFiles;
import ringpull.core.pki.RingSecret;
import ringpull.core.tls.Strangers;
import ringpull.core.tls.TestCertificates;
import ringpull.demo.NodeConfig;
import ringpull.transport.Await;

/** Which certificates let a daemon into a ring, and what happens when they change while it runs. */
class CertificatesTest extends LocalRingFixture {
    private TestCertificates authority;

    @BeforeEach
    void createAuthority() throws IOException {
        authority = new TestCertificates(temp, "ring");
    }

    private Config.Tls issued(String name) throws IOException {
        return authority.member(LocalRing.CLUSTER, name, Instant.now());
    }

    private NodeConfig node(String name, Config.Tls files, String... peer) {
        return ring.config(name, peer).certificates(files.cert(), files.key(), files.ca());
    }

    private static boolean reports(LocalNode node, String text) throws IOException {
        return node.view().problems().stream().anyMatch(problem -> problem.contains(text));
    }

    @Test
    void aRolloutOfAPrivateFileSaysThatItNeedsASecret() throws Exception {
        ring.useTimeouts(Timeouts.QUICK_RING);
        try (WebServer web = new WebServer()) {
            web.file = KnownBlob.random(1, 100_000).bytes();
            LocalNode first = ring.join(node("a", issued("a")).more("[[registry]]\nname = '" + web.host() + "'"));
            ring.join(node("b", issued("b")));
            String url = "http://" + web.host() + "/data.bin?signature=1";

            Ran ran = first.run(
                    "pull", "--everywhere", "--sha256", Digest.of(web.file).hex(), url);

            assertThat(ran.exitCode()).as(ran.toString()).isNotZero();
            assertThat(ran.toString()).contains("secret_file");
        }
    }

    @Test
    void aStrangerDoesNotGetInAndARevokedMemberLosesTheRing() throws Exception {
        Config.Tls lost = issued("b");
        Path revoked = Files.writeString(temp.resolve("revoked"), "");
        LocalNode first = ring.join(node("a", issued("a"), "revoked = '" + revoked + "'"));
        LocalNode second = ring.join(node("b", lost));
        Config.Tls foreign = new TestCertificates(temp, "theirs").member(LocalRing.CLUSTER, "c", Instant.now());

        LocalNode stranger = ring.start(node("c", foreign).joining(first.control()));

        Await.until("the stranger to report its seed", () -> reports(stranger, first.control()));
        assertThat(stranger.view().membersAlive()).isEqualTo(1);
        assertThat(first.view().membersAlive()).isEqualTo(2);

        Files.writeString(revoked, Strangers.fingerprint(lost) + "\n");

        Await.until("the revoked member to be gone", () -> first.view().membersAlive() == 1);
        Await.until("it to report the reason", () -> reports(second, "CERTIFICATE_REVOKED"));
    }

    @Test
    void reportsExpiryAndLoadsRenewedCertificateWithoutRestart() throws Exception {
        Authority longLived = Authority.create(LocalRing.CLUSTER, Instant.now(), Duration.ofDays(3650));
        longLived.write(temp.resolve("ring"), true);
        LocalNode node = ring.start(node("a", forAYear(longLived, Instant.now().minus(Duration.ofDays(362)))));
        assertThat(reports(node, "a.pem expires")).isTrue();
        assertThat(expiry(node)).isBetween(inDays(2), inDays(4));

        forAYear(longLived, Instant.now());

        Await.until("the new certificate to be used", () -> !reports(node, "a.pem"));
        assertThat(expiry(node)).isGreaterThan(inDays(360));
    }

    private static double inDays(int days) {
        return Instant.now().plus(Duration.ofDays(days)).getEpochSecond();
    }

    /** A new key for the same name, and so for the same member. */
    private Config.Tls forAYear(Authority issuer, Instant made) throws IOException {
        Authority.Request request = new Authority.Request(LocalRing.CLUSTER, "a", List.of());
        return authority.write(issuer.issue(request, made, Duration.ofDays(365)), "a");
    }

    private static double expiry(LocalNode node) throws IOException, InterruptedException {
        return node.metric("ringpull_certificate_expiry_timestamp_seconds", Map.of());
    }

    @Test
    void membersWithFilesAndWithTheSecretShareARing() throws Exception {
        RingSecret secret = RingSecret.create();
        secret.write(temp.resolve("secret"));
        Path both = Files.writeString(
                temp.resolve("both.pem"),
                Files.readString(authority.ca())
                        + PemFiles.text(secret.authority(LocalRing.CLUSTER).certificate()));

        LocalNode first = ring.join(trusting("a", both));
        LocalNode derived = ring.join(
                ring.config("b", "secret_file = '" + temp.resolve("secret") + "'", "ca = '" + authority.ca() + "'"));
        ring.start(trusting("c", both).joining(derived.control()));
        ring.awaitSettled();

        assertThat(first.view().membersAlive()).isEqualTo(3);
    }

    private NodeConfig trusting(String name, Path ca) throws IOException {
        Config.Tls files = issued(name);
        return ring.config(name).certificates(files.cert(), files.key(), ca);
    }

    @Test
    void aCertificateOfAnotherRingKeepsTheDaemonFromStarting() throws IOException {
        NodeConfig config = node("a", authority.member("other", "a", Instant.now()));

        assertThatThrownBy(() -> ring.start(config))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("the certificate is for the ring other")
                .hasMessageContaining("[ring] cluster is demo");
    }
}
