package ringpull.store;

import java.io.IOException;

/** There is not enough space for a blob. The message has the figures. */
public final class StoreFull extends Exception {
    public StoreFull(String message) {
        super(message);
    }

    /** Whether a write has failed for lack of space. Java and RocksDB report the error number only as text. */
    public static boolean isCause(IOException failure) {
        String text = String.valueOf(failure.getMessage());
        return text.contains("No space left") || text.contains("quota exceeded");
    }
}
