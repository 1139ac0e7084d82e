package ringpull.core.tls;

import com.amazon.corretto.crypto.provider.AmazonCorrettoCryptoProvider;
import java.security.GeneralSecurityException;
import java.security.Key;
import java.security.KeyFactory;
import java.security.Provider;
import java.security.Signature;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Provides ciphers and signatures from a native library. On first use, the library is loaded and runs its self-tests on
 * a platform thread. Virtual threads would pin their carriers while doing so, and could deadlock on class loading.
 */
public final class NativeCrypto {
    private static final Logger log = LoggerFactory.getLogger(NativeCrypto.class);
    private static final CompletableFuture<Optional<Provider>> LOADED = new CompletableFuture<>();
    private static final AtomicBoolean IS_ASKED_FOR = new AtomicBoolean();

    private NativeCrypto() {}

    /** Starts loading the library in the background, so that the first caller does not have to wait. */
    public static void prepare() {
        if (!IS_ASKED_FOR.getAndSet(true)) {
            var _ = LOADED.completeAsync(
                    NativeCrypto::load, Thread.ofPlatform().daemon().name("native-crypto")::start);
        }
    }

    /** Waits until the library is loaded. Returns empty if it is unavailable, for example on this architecture. */
    public static Optional<Provider> provider() {
        prepare();
        return LOADED.join();
    }

    /**
     * Converts the key to the library's own representation, which avoids a conversion for each signature. Returns the
     * key unchanged if the library does not support it.
     */
    static <K extends Key> K kept(K key, Class<K> kind) {
        try {
            Optional<Provider> library = provider();
            boolean isTaken = library.isPresent() && List.of("EC", "RSA").contains(key.getAlgorithm());
            return isTaken
                    ? kind.cast(KeyFactory.getInstance(key.getAlgorithm(), library.get())
                            .translateKey(key))
                    : key;
        } catch (GeneralSecurityException e) {
            return key;
        }
    }

    /** Returns the library's signature implementation for a key that {@link #kept} converted, otherwise Java's. */
    static Signature signature(Key key) throws GeneralSecurityException {
        String algorithm = MemberKeys.algorithm(key);
        Optional<Provider> library = provider();
        boolean isKept = library.isPresent()
                && key.getClass()
                        .getPackageName()
                        .equals(library.get().getClass().getPackageName());
        return isKept ? Signature.getInstance(algorithm, library.get()) : Signature.getInstance(algorithm);
    }

    private static Optional<Provider> load() {
        if ("riscv64".equals(System.getProperty("os.arch"))) {
            log.info("decryption and signature checks run in Java, because there is no native library for riscv64");
            return Optional.empty();
        }
        // The library is installed with the other native code, so it does not have to be extracted from the jar.
        System.setProperty("com.amazon.corretto.crypto.provider.useExternalLib", "true");
        Throwable problem;
        try {
            problem = AmazonCorrettoCryptoProvider.INSTANCE.getLoadingError();
            if (problem == null) {
                AmazonCorrettoCryptoProvider.INSTANCE.assertHealthy(); // or each early caller runs the self-tests
            }
        } catch (RuntimeException | LinkageError e) {
            problem = e;
        }
        if (problem == null) {
            return Optional.of(AmazonCorrettoCryptoProvider.INSTANCE);
        }
        log.warn(
                "pulls with TLS are slow, because decryption and signature checks run in Java instead of native code:"
                        + " {}. Start the daemon with RINGPULL_JAVA_OPTS=-XX:TieredStopAtLevel=4 until that is fixed",
                problem.toString());
        return Optional.empty();
    }
}
