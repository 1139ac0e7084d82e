package ringpull.hub;

import java.util.Optional;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubReply;
import ringpull.origin.hub.HubWrite;

/** Says what a test wants it to say. */
public final class ScriptedHub implements Hub {
    private volatile Answer answer = _ -> {
        throw new HubFailed("unreachable", "this test has no hub");
    };

    private volatile ClientAnswer clientAnswer = (_, _) -> {
        throw new IllegalStateException("no client of this test has a token");
    };

    /** What it says of a path. */
    public interface Answer {
        Said to(HubPath path) throws HubFailed;
    }

    /** What it says to a client with a token. */
    public interface ClientAnswer {
        HubReply to(HubPath path, String authorization) throws HubFailed, InterruptedException;
    }

    public void says(Answer said) {
        answer = said;
    }

    public void saysToClients(ClientAnswer said) {
        clientAnswer = said;
    }

    @Override
    public Said ask(HubPath path) throws HubFailed {
        return answer.to(path);
    }

    @Override
    public HubReply askFor(HubPath path, boolean head, Optional<String> authorization)
            throws HubFailed, InterruptedException {
        return clientAnswer.to(path, authorization.orElse(""));
    }

    @Override
    public HubReply write(HubWrite write) throws HubFailed {
        throw new HubFailed("unreachable", "this test has no hub");
    }
}
