package ringpull.core.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.BesideOthers;
import ringpull.core.config.Config;
import ringpull.core.pki.Authority;
import ringpull.core.pki.CertificateReport;
import ringpull.core.pki.MemberFiles;
import ringpull.e2e.NeedsPrograms;

/** A member's key either makes connections, or is refused before anybody depends on it. */
@NeedsPrograms("openssl")
@BesideOthers
class MemberKeyTypesTest {
    private static final String P256 = "ec -pkeyopt ec_paramgen_curve:prime256v1";

    @TempDir
    Path folder;

    private Config.Tls member(String name, String key) throws Exception {
        OpenSsl openssl = new OpenSsl(folder);
        openssl.issue(name, "-newkey " + key, "ca");
        return openssl.files(name + ".pem", name + ".key", "ca.pem");
    }

    private static CertificateReport inspect(Config.Tls files) throws IOException {
        return CertificateReport.of(files.cert(), Optional.of(files.key()), Optional.of(files.ca()), Instant.now());
    }

    @ParameterizedTest
    @ValueSource(strings = {"rsa:2048", P256, "ec -pkeyopt ec_paramgen_curve:secp384r1"})
    void keysThatWork(String key) throws Exception {
        new OpenSsl(folder).authority("ca", "-newkey " + P256);
        Config.Tls files = member("one", key);
        PeerTls one = PeerTls.of(files, InstantSource.system());
        PeerTls other = PeerTls.of(member("other", P256), InstantSource.system());
        TlsConnection.open(one, other).close();
        TlsConnection.open(other, one).close();
        assertThat(inspect(files).problems()).noneMatch(problem -> problem.contains("key"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"ed25519", "ed448", "ec -pkeyopt ec_paramgen_curve:secp521r1", "rsa-pss"})
    void keysThatAreRefused(String key) throws Exception {
        new OpenSsl(folder).authority("ca", "-newkey " + P256);
        Config.Tls files = member("one", key);
        assertThatThrownBy(() -> PeerTls.of(files, InstantSource.system()))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("[peer] cert: " + files.cert())
                .hasMessageContaining("use RSA, or EC on the curve P-256 or P-384");
        assertThat(inspect(files).problems())
                .anyMatch(problem -> problem.contains("use RSA, or EC on the curve P-256 or P-384"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"ed25519", "ec -pkeyopt ec_paramgen_curve:secp521r1"})
    void anAuthorityMayHaveThem(String key) throws Exception {
        OpenSsl openssl = new OpenSsl(folder);
        openssl.authority("ca", "-newkey " + key);
        Authority authority = Authority.load(folder);
        for (String name : List.of("one", "other")) {
            MemberFiles.of(folder, name)
                    .issue(authority, Optional.of("ring"), List.of(), Instant.now(), Duration.ofDays(1), false);
        }
        PeerTls one = PeerTls.of(openssl.files("one.pem", "one.key", "ca.pem"), InstantSource.system());
        PeerTls other = PeerTls.of(openssl.files("other.pem", "other.key", "ca.pem"), InstantSource.system());
        TlsConnection.open(one, other).close();
    }
}
