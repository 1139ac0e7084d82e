package ringpull.hub;

import java.time.Duration;
import java.util.Optional;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubReply;
import ringpull.origin.hub.HubWrite;

/** What the mirror asks of a model hub. Blocks; for any thread. */
public interface Hub {
    /**
     * What the hub says to somebody without a token.
     *
     * @param path has a name among members
     */
    Said ask(HubPath path) throws HubFailed, InterruptedException;

    /** What the hub says to this client alone: neither kept nor told to anybody. */
    HubReply askFor(HubPath path, boolean head, Optional<String> authorization) throws HubFailed, InterruptedException;

    /** Passes a client's write on to the hub. */
    HubReply write(HubWrite write) throws HubFailed, InterruptedException;

    /** @param age since the hub said so, where it cannot be asked now */
    record Said(HubAnswer answer, Optional<Duration> age) {}
}
