package ringpull.catalog.hub;

import java.util.Optional;
import ringpull.core.blob.Reason;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubRead;
import ringpull.origin.hub.HubReply;
import ringpull.origin.hub.HubWrite;

/** Says what a test wants it to say. */
public final class ScriptedHub implements Hub {
    private volatile Answer answer = _ -> {
        throw new HubFailed(Reason.UNREACHABLE, "this test has no hub");
    };

    private volatile ClientAnswer clientAnswer = (_, _) -> {
        throw new IllegalStateException("no client of this test has a token");
    };

    private volatile Optional<Hub> real = Optional.empty();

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

    /** Replaces the script. */
    public void delegateTo(Hub hub) {
        real = Optional.of(hub);
    }

    @Override
    public Said ask(HubPath path) throws HubFailed, InterruptedException {
        return real.isPresent() ? real.get().ask(path) : answer.to(path);
    }

    @Override
    public boolean isRefused(HubPath path) throws InterruptedException {
        return real.isPresent() && real.get().isRefused(path);
    }

    @Override
    public HubReply askFor(HubRead read) throws HubFailed, InterruptedException {
        return real.isPresent()
                ? real.get().askFor(read)
                : clientAnswer.to(read.path(), read.authorization().orElse(""));
    }

    @Override
    public HubReply write(HubWrite write) throws HubFailed, InterruptedException {
        return real.orElseThrow(() -> new HubFailed(Reason.UNREACHABLE, "this test has no hub"))
                .write(write);
    }
}
