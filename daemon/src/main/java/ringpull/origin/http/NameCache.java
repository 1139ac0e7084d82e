package ringpull.origin.http;

import java.security.Security;

/** Configures the JVM's cache of DNS answers. */
public final class NameCache {
    private NameCache() {}

    /**
     * Caches a failed lookup for one second instead of ten, so that an origin is found as soon as its name resolves again. Has
     * no effect after the JVM's first lookup.
     */
    public static void forgetFailuresSoon() {
        Security.setProperty("networkaddress.cache.negative.ttl", "1");
    }
}
