package ringpull.core.pki;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.interfaces.ECPublicKey;
import java.security.spec.ECPoint;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.tls.Certificates;

class RingSecretTest {
    private static final String ONE = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f";
    private static final String TWO = "ff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f";

    @TempDir
    Path folder;

    private Path file(String text) throws IOException {
        Path file = Files.writeString(folder.resolve("secret"), text);
        return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r-----"));
    }

    private static List<String> texts(List<RingSecret> secrets) {
        return secrets.stream().map(RingSecret::text).toList();
    }

    /** Computed by a program of its own in Python, whose HKDF agrees with that of OpenSSL. */
    @ParameterizedTest
    @CsvSource({
        "default, 4df387de258d71aee71f116d682daf1151714d75a858caa27ddac9db842d0dd6,"
                + " 8df47116dac21eaa2e6dec114d93b38ca75883ce6925162b052233950ecec2e9",
        "lab, 60994e520ca5429ab4caebbdbe9eca93b5cf98a73d6416ccb79dbd3a59c78f7f,"
                + " 0cae4c556740a0c4646f549a4d20c83c1458fb5c82b0b5a529fd096fbca6a82a"
    })
    void theAuthoritysKeyFollowsFromSecretAndCluster(String cluster, String x, String y) throws IOException {
        Authority authority = RingSecret.parse("text", ONE).getFirst().authority(cluster);

        ECPoint point = ((ECPublicKey) authority.certificate().getPublicKey()).getW();
        assertThat(point).isEqualTo(new ECPoint(new BigInteger(x, 16), new BigInteger(y, 16)));
        assertThat(Certificates.matches(authority.key(), authority.certificate()))
                .isTrue();
    }

    @Test
    void everyNodeMakesTheSameCertificateForEver() throws Exception {
        RingSecret secret = RingSecret.create();
        Authority here = secret.authority("lab");
        Authority there = RingSecret.read(file(secret.text())).getFirst().authority("lab");

        assertThat(here.certificate()).isEqualTo(there.certificate());
        here.certificate().verify(here.certificate().getPublicKey());
        assertThat(here.certificate().getNotBefore()).isEqualTo(Instant.EPOCH);
        assertThat(here.certificate().getNotAfter()).isEqualTo(Instant.parse("9999-12-31T23:59:59Z"));
        assertThat(here.cluster()).contains("lab");
        assertThat(RingSecret.create().authority("lab").certificate().getPublicKey())
                .isNotEqualTo(here.certificate().getPublicKey());
    }

    @Test
    void aFileIsReadAsEditorsWriteIt() throws IOException {
        assertThat(texts(RingSecret.read(file(ONE)))).containsExactly(ONE);
        assertThat(texts(RingSecret.read(
                        file("# the ring's\r\n\r\n  " + ONE.toUpperCase(Locale.ROOT) + " # new\r\n" + TWO))))
                .containsExactly(ONE, TWO);
        assertThat(texts(RingSecret.read(file("\uFEFF" + TWO + "\n" + ONE + "\n" + TWO + "\n"))))
                .containsExactly(TWO, ONE);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "password",
                "000a0b",
                ONE + "00",
                "0x" + ONE,
                ONE + " " + TWO,
                ONE + "\nhunter2",
                "-----BEGIN PRIVATE KEY-----"
            })
    void anythingElseIsRefusedAndNotRepeated(String text) throws IOException {
        Path file = file(text);
        String last = text.lines().toList().getLast();

        assertThatThrownBy(() -> RingSecret.read(file))
                .isInstanceOf(IOException.class)
                .hasMessageContaining(file + ":" + text.lines().count() + " is not a secret, which is 64 hex digits")
                .hasMessageContaining("ringpull secret")
                .message()
                .doesNotContain(last);
    }

    @Test
    void aFileWithoutASecretSaysHowToMakeOne() throws IOException {
        Path file = file("# to come\n");
        assertThatThrownBy(() -> RingSecret.read(file))
                .hasMessage(file + " contains no secret: generate one with ringpull secret, and use it on all nodes");
        Files.delete(file);
        assertThatThrownBy(() -> RingSecret.read(file))
                .isInstanceOf(IOException.class)
                .hasMessageStartingWith(file + " ");
    }

    @Test
    void aFileThatOthersCanReadIsAccepted() throws IOException {
        Path file = Files.setPosixFilePermissions(file(ONE), PosixFilePermissions.fromString("rw-r--r--"));

        assertThat(RingSecret.read(file)).hasSize(1);
    }
}
