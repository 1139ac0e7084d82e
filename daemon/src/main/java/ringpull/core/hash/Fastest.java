package ringpull.core.hash;

import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Loads libringpull once, and falls back to the Java implementation if it is unavailable. */
final class Fastest {
    private static final Logger log = LoggerFactory.getLogger(Fastest.class);

    static final Sha256 INSTANCE = of(NativeSha256::load);

    private Fastest() {}

    /** Loads the native library, or throws an exception that explains why it is unavailable. */
    @FunctionalInterface
    interface Library {
        Sha256 load() throws NativeSha256.Unavailable;
    }

    /** Falls back to Java on any failure of the library, because a daemon that cannot hash would stall every pull. */
    static Sha256 of(Library library) {
        try {
            return library.load();
        } catch (NativeSha256.Unavailable e) {
            log.warn("using the Java implementation of SHA-256, which is several times slower: {}", e.getMessage());
        } catch (RuntimeException | LinkageError e) {
            log.warn(
                    "using the Java implementation of SHA-256, which is several times slower: libringpull failed to"
                            + " initialize",
                    e);
        }
        return new JavaSha256();
    }
}
