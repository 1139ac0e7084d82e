package ringpull.origin.http;

import java.security.Provider;
import java.security.Security;
import org.jspecify.annotations.Nullable;
import ringpull.core.tls.NativeCrypto;

/**
 * The cipher of nearly every TLS connection, in native code: Java's own is as fast only once the JVM has compiled it at length,
 * and a hundred times slower until then. All else of Java's TLS stays Java's. The library is loaded when the first bytes are to
 * be deciphered; where there is none for this processor, Java deciphers.
 */
final class NativeCiphers extends Provider {
    private static final String CIPHER = "AES/GCM/NoPadding";

    private NativeCiphers() {
        super("Ringpull", "1", CIPHER + " in native code");
    }

    /** For all of this JVM; once is enough. */
    static void install() {
        Security.insertProviderAt(new NativeCiphers(), 1);
    }

    @Override
    public @Nullable Service getService(String type, String algorithm) {
        return type.equals("Cipher") && algorithm.equals(CIPHER)
                ? NativeCrypto.provider()
                        .map(provider -> provider.getService(type, algorithm))
                        .orElse(null)
                : null;
    }
}
