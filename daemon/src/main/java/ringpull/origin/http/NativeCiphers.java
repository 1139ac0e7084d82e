package ringpull.origin.http;

import java.security.Provider;
import java.security.Security;
import org.jspecify.annotations.Nullable;
import ringpull.core.tls.NativeCrypto;

/**
 * AES-GCM, the cipher of nearly every TLS connection, in native code. Java's implementation is a hundred times slower until the
 * JIT has fully compiled it. The rest of TLS stays in Java. The library is loaded on first use; without one for this processor,
 * Java's cipher is used.
 */
final class NativeCiphers extends Provider {
    private static final String CIPHER = "AES/GCM/NoPadding";

    private NativeCiphers() {
        super("Ringpull", "1", CIPHER + " in native code");
    }

    /** Installs the provider for the whole JVM. Repeated calls have no effect. */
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
