package ringpull.tls;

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
 * Ciphers and signatures in native code. The library is loaded at its first use, and tests itself, on a platform thread. Virtual
 * threads that did so would keep their carriers meanwhile, and can wait for each other's classes for ever.
 */
public final class NativeCrypto {
    private static final Logger log = LoggerFactory.getLogger(NativeCrypto.class);
    private static final CompletableFuture<Optional<Provider>> LOADED = new CompletableFuture<>();
    private static final AtomicBoolean IS_ASKED_FOR = new AtomicBoolean();

    private NativeCrypto() {}

    /** Begins to load the library, so that its first user need not wait. */
    public static void prepare() {
        if (!IS_ASKED_FOR.getAndSet(true)) {
            var _ = LOADED.completeAsync(
                    NativeCrypto::load, Thread.ofPlatform().daemon().name("native-crypto")::start);
        }
    }

    /** Waits until it is loaded; empty where there is no library for this processor. */
    public static Optional<Provider> provider() {
        prepare();
        return LOADED.join();
    }

    /** The same key as the library keeps it, if it takes it; else it would be converted for each signature. */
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

    /** The library's for a key that it keeps, else Java's. */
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
        // It lies beside the other native code, and need not be unpacked.
        System.setProperty("com.amazon.corretto.crypto.provider.useExternalLib", "true");
        Throwable problem;
        try {
            problem = AmazonCorrettoCryptoProvider.INSTANCE.getLoadingError();
            if (problem == null) {
                AmazonCorrettoCryptoProvider.INSTANCE.assertHealthy(); // else each of its first users runs the tests
            }
        } catch (RuntimeException | LinkageError e) {
            problem = e;
        }
        if (problem == null) {
            return Optional.of(AmazonCorrettoCryptoProvider.INSTANCE);
        }
        log.warn(
                "pulls with TLS are slow, as Java has to decipher them and to check signatures: {}. Start the daemon"
                        + " with RINGPULL_JAVA_OPTS=-XX:TieredStopAtLevel=4 until that is mended",
                problem.toString());
        return Optional.empty();
    }
}
