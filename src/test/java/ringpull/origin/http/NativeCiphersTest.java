package ringpull.origin.http;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.List;
import java.util.Optional;
import javax.crypto.Cipher;
import org.junit.jupiter.api.Test;
import ringpull.core.tls.NativeCryptoTest;

/** Who deciphers what registries send, in a JVM with and without the library. */
class NativeCiphersTest {
    /** Says whose ciphers a JVM has once it has a context for TLS. */
    static final class Program {
        private Program() {}

        public static void main(String[] arguments) throws GeneralSecurityException {
            Trust.context(List.of(), Optional.empty());
            for (String cipher : arguments) {
                System.out.print(Cipher.getInstance(cipher).getProvider().getName() + " ");
            }
        }
    }

    @Test
    void nativeCodeDeciphersWhereItLiesBesideTheDaemon() throws IOException, InterruptedException {
        assertThat(ciphers(NativeCryptoTest.libraries())).isEqualTo("AmazonCorrettoCryptoProvider SunJCE ");
    }

    @Test
    void javaDeciphersElsewhere() throws IOException, InterruptedException {
        assertThat(ciphers(Path.of("/nonexistent"))).isEqualTo("SunJCE SunJCE ");
    }

    private static String ciphers(Path libraries) throws IOException, InterruptedException {
        return NativeCryptoTest.run(libraries, Program.class, "AES/GCM/NoPadding", "AES/CBC/NoPadding");
    }
}
