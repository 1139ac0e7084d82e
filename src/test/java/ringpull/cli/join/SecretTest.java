package ringpull.cli.join;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.api.client.ExitCode;
import ringpull.cli.Ran;
import ringpull.core.pki.RingSecret;
import ringpull.core.tls.Pem;

/** {@code ringpull secret}. */
class SecretTest {
    @TempDir
    Path folder;

    @Test
    void eachSecretIsNewAndTheOnlyThingPrinted() {
        Ran one = Ran.of("secret");
        Ran two = Ran.of("secret");

        assertThat(one.exitCode()).as(one.err()).isZero();
        assertThat(one.out()).matches("[0-9a-f]{64}\\R");
        assertThat(two.out()).matches("[0-9a-f]{64}\\R").isNotEqualTo(one.out());
    }

    @Test
    void aFileIsClosedToOthersAndNeverReplaced() throws IOException {
        Path file = folder.resolve("secret");
        Ran written = Ran.of("secret", "--file", file.toString());
        assertThat(written.exitCode()).as(written.err()).isZero();
        String text = Files.readString(file);
        assertThat(written.out()).contains("wrote " + file).doesNotContain(text.strip());
        assertThat(RingSecret.read(file)).hasSize(1);
        assertThat(Files.getPosixFilePermissions(file))
                .containsOnly(PosixFilePermission.OWNER_READ, PosixFilePermission.OWNER_WRITE);

        Ran again = Ran.of("secret", "--file", file.toString());

        assertThat(again.exitCode()).isEqualTo(ExitCode.FAILED);
        assertThat(again.err()).contains(file + " exists already");
        assertThat(Files.readString(file)).isEqualTo(text);
    }

    @Test
    void theAuthorityIsPrintedAsMembersMakeIt() throws IOException {
        Path file = folder.resolve("secret");
        Ran.of("secret", "--file", file.toString());
        Files.writeString(file, Files.readString(file) + RingSecret.create().text());

        Ran ran = Ran.of("secret", "--ca", "--file", file.toString(), "--cluster", "lab");

        assertThat(ran.exitCode()).as(ran.err()).isZero();
        assertThat(Pem.certificates(Files.writeString(folder.resolve("ca.pem"), ran.out())))
                .isEqualTo(RingSecret.read(file).stream()
                        .map(secret -> secret.authority("lab").certificate())
                        .toList());
    }

    @Test
    void whatMakesNoSenseIsWrongUsage() {
        assertThat(Ran.of("secret", "--cluster", "lab").exitCode()).isEqualTo(ExitCode.WRONG_USAGE);
        Ran absent = Ran.of("secret", "--ca", "--file", folder.resolve("none").toString());
        assertThat(absent.exitCode()).isEqualTo(ExitCode.FAILED);
        assertThat(absent.err()).contains("/none ");
    }
}
