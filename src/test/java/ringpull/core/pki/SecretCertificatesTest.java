package ringpull.core.pki;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.tls.CertificateSet;
import ringpull.core.tls.PeerTls;
import ringpull.core.tls.Pem;

/** What a member makes of the ring's secret and of its own state directory. */
class SecretCertificatesTest {
    @TempDir
    Path folder;

    private Path secrets;
    private Path machineId;

    @BeforeEach
    void files() throws IOException {
        secrets = folder.resolve("secret");
        write(RingSecret.create());
        machineId = Files.writeString(folder.resolve("machine-id"), "4c1d\n");
    }

    private void write(RingSecret... all) throws IOException {
        StringBuilder text = new StringBuilder();
        for (RingSecret secret : all) {
            text.append(secret.text()).append('\n');
        }
        Files.writeString(secrets, text);
        Files.setPosixFilePermissions(secrets, PosixFilePermissions.fromString("rw-------"));
    }

    private CertificateSet start(String cluster, String node) throws IOException {
        return new SecretCertificates(secrets, Optional.empty(), cluster, MemberKey.load(folder, machineId, node))
                .read(Instant.now());
    }

    @Test
    void aMemberIsTheSameAtEachStart() throws IOException {
        CertificateSet first = start("lab", "gpu-1");
        CertificateSet second = start("lab", "gpu-1");

        assertThat(second).isEqualTo(first);
        assertThat(first.identity().text()).matches("ringpull://lab/gpu-1\\.[0-9a-f]{16}");
        assertThat(first.identity().cluster()).contains("lab");
        assertThat(Pem.certificates(folder.resolve("member.pem"))).isEqualTo(first.chain());
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(folder.resolve("member.pem"))))
                .isEqualTo("rw-------");
    }

    @Test
    void aClonedOrDamagedDiskMakesAnotherMember() throws IOException {
        CertificateSet original = start("lab", "gpu-1");
        Files.writeString(machineId, "77aa\n");
        CertificateSet clone = start("lab", "gpu-1");
        assertThat(clone.identity()).isNotEqualTo(original.identity());
        assertThat(start("lab", "gpu-1")).isEqualTo(clone);

        String text = Files.readString(folder.resolve("member.pem"));
        Files.writeString(folder.resolve("member.pem"), text.substring(0, text.length() / 2));
        assertThat(start("lab", "gpu-1").identity()).isNotEqualTo(clone.identity());
    }

    @Test
    void anotherSecretChangesTheCertificateAndNotTheMember() throws IOException {
        CertificateSet former = start("lab", "gpu-1");
        write(RingSecret.create());
        CertificateSet next = start("lab", "gpu-1");

        assertThat(next.identity()).isEqualTo(former.identity());
        assertThat(next.chain()).isNotEqualTo(former.chain());
        assertThat(next.key()).isEqualTo(former.key());
    }

    @Test
    void namesThatAreOddOrLongWillDo() throws IOException {
        assertThat(start("lab", "a".repeat(253)).identity().text()).matches("ringpull://lab/a{47}\\.[0-9a-f]{16}");
        assertThat(start("lab_2", "0.a_b-").identity().text()).matches("ringpull://lab_2/0\\.a_b-\\.[0-9a-f]{16}");
        assertThatThrownBy(() -> start("lab.", "a"))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("[ring] cluster: ");
    }

    @Test
    void theClockDoesNotMatter() throws IOException {
        PeerTls tls = PeerTls.of(
                SecretCertificates.of(secrets, Optional.empty(), "lab", folder, "a"),
                Optional.empty(),
                InstantSource.fixed(Instant.EPOCH));
        assertThat(tls.problems(Instant.EPOCH)).isEmpty();
        assertThat(tls.problems(Instant.parse("2200-01-01T00:00:00Z"))).isEmpty();
    }
}
