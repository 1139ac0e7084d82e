package ringpull.catalog.hub;

import java.time.Duration;
import java.util.Optional;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubRead;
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

    /** Whether the hub's last answer for this part of the repository, without a token, was a refusal. Rechecks it when due. */
    boolean isRefused(HubPath path) throws InterruptedException;

    /** What the hub says to this client alone: neither kept nor told to anybody. The caller closes the reply. */
    HubReply askFor(HubRead read) throws HubFailed, InterruptedException;

    /** Passes a client's write on to the hub. The caller closes the reply. */
    HubReply write(HubWrite write) throws HubFailed, InterruptedException;

    /** @param age since the hub said so, where it cannot be asked now */
    record Said(HubAnswer answer, Optional<Duration> age) {}
}
