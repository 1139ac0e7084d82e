package ringpull.tls;

import com.amazon.corretto.crypto.provider.AmazonCorrettoCryptoProvider;
import java.security.GeneralSecurityException;
import java.security.Key;
import java.security.KeyFactory;
import java.security.Provider;
import java.security.Signature;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Ciphers and signatures in native code. The library is loaded at its first use. */
public final class NativeCrypto {
    private static final Logger log = LoggerFactory.getLogger(NativeCrypto.class);
    private static final Optional<Provider> PROVIDER = load();

    private NativeCrypto() {}

    /** Empty where there is no library for this processor. */
    public static Optional<Provider> provider() {
        return PROVIDER;
    }

    /** The same key as the library keeps it, if it takes it; else it would be converted for each signature. */
    static <K extends Key> K kept(K key, Class<K> kind) {
        try {
            boolean isTaken = PROVIDER.isPresent() && List.of("EC", "RSA").contains(key.getAlgorithm());
            return isTaken
                    ? kind.cast(KeyFactory.getInstance(key.getAlgorithm(), PROVIDER.get())
                            .translateKey(key))
                    : key;
        } catch (GeneralSecurityException e) {
            return key;
        }
    }

    /** The library's for a key that it keeps, else Java's. */
    static Signature signature(Key key) throws GeneralSecurityException {
        String algorithm = MemberKeys.algorithm(key);
        boolean isKept = PROVIDER.isPresent()
                && key.getClass()
                        .getPackageName()
                        .equals(PROVIDER.get().getClass().getPackageName());
        return isKept ? Signature.getInstance(algorithm, PROVIDER.get()) : Signature.getInstance(algorithm);
    }

    private static Optional<Provider> load() {
        // It lies beside the other native code, and need not be unpacked.
        System.setProperty("com.amazon.corretto.crypto.provider.useExternalLib", "true");
        Throwable problem;
        try {
            problem = AmazonCorrettoCryptoProvider.INSTANCE.getLoadingError();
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
