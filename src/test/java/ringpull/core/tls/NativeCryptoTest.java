package ringpull.core.tls;

import static org.assertj.core.api.Assertions.assertThat;

import com.amazon.corretto.crypto.provider.AmazonCorrettoCryptoProvider;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Signatures in a JVM that has the library. Members without it sign and check in Java. */
public class NativeCryptoTest {
    /** Says for each kind of key who signs, whether Java and the library believe each other, and whether nonsense is believed. */
    static final class Program {
        private Program() {}

        public static void main(String[] kinds) throws GeneralSecurityException {
            for (String kind : kinds) {
                KeyPair plain = KeyPairGenerator.getInstance(kind).generateKeyPair();
                PrivateKey own = NativeCrypto.kept(plain.getPrivate(), PrivateKey.class);
                PublicKey known = NativeCrypto.kept(plain.getPublic(), PublicKey.class);
                byte[] signed = sign(plain.getPrivate());
                boolean right = holds(known, signed) && holds(plain.getPublic(), sign(own));
                boolean wrong = holds(known, new byte[0]) || holds(known, Arrays.copyOf(signed, 9));
                for (int i = 0; i < signed.length; i++) {
                    byte[] changed = signed.clone();
                    changed[i] ^= 0x40;
                    wrong |= holds(known, changed);
                }
                System.out.println(NativeCrypto.signature(own).getProvider().getName() + " " + right + " " + wrong);
            }
        }

        private static byte[] sign(PrivateKey key) throws GeneralSecurityException {
            Signature signature = NativeCrypto.signature(key);
            signature.initSign(key);
            signature.update(new byte[100]);
            return signature.sign();
        }

        private static boolean holds(PublicKey key, byte[] signed) {
            return MemberKeys.verifies(key, new byte[100], signed);
        }
    }

    /** Asks for the library on a virtual thread; says whether its carrier was free meanwhile, and how the self-tests stand. */
    static final class FirstUse {
        private FirstUse() {}

        public static void main(String[] none) throws InterruptedException {
            System.setProperty("jdk.virtualThreadScheduler.parallelism", "1");
            Thread.startVirtualThread(() -> {
                        Thread other = Thread.startVirtualThread(() -> {});
                        var library = (AmazonCorrettoCryptoProvider)
                                NativeCrypto.provider().orElseThrow();
                        System.out.print((other.isAlive() ? "held " : "free ") + library.getSelfTestStatus());
                    })
                    .join();
        }
    }

    @Test
    void noVirtualThreadLoadsOrTestsTheLibrary() throws IOException, InterruptedException {
        assertThat(run(libraries(), FirstUse.class)).isEqualTo("free PASSED");
    }

    @Test
    void bothBelieveTheSameSignatures() throws IOException, InterruptedException {
        assertThat(run(libraries(), Program.class, "EC", "RSA", "Ed25519").lines())
                .containsExactly(
                        "AmazonCorrettoCryptoProvider true false",
                        "AmazonCorrettoCryptoProvider true false",
                        "SunEC true false");
    }

    /** Those beside the daemon. */
    public static Path libraries() {
        return Path.of(
                System.getProperty("ringpull.root", "."), "daemon", "target", "native", System.getProperty("os.arch"));
    }

    /** What a program prints in a JVM of its own. */
    public static String run(Path libraries, Class<?> main, String... arguments)
            throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Djava.library.path=" + libraries,
                "--enable-native-access=ALL-UNNAMED",
                "-cp",
                System.getProperty("java.class.path"),
                main.getName()));
        command.addAll(List.of(arguments));
        Process program = new ProcessBuilder(command).start();
        Thread.ofPlatform().start(() -> program.errorReader().lines().forEach(System.err::println));
        String output = new String(program.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(program.waitFor()).isZero();
        return output;
    }
}
