package ringpull.api.mirror;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** The client disconnected, or stopped reading for longer than the timeout. */
final class ClientGone extends IOException {
    ClientGone(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
