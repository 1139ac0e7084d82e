package ringpull.catalog.hub;

import java.time.Duration;
import java.util.Optional;
import java.util.TreeMap;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.limits.Retry;
import ringpull.core.manifest.ContentPart;
import ringpull.origin.hub.CommitFiles;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubRead;
import ringpull.origin.hub.HubReply;
import ringpull.origin.hub.HubRepository;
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
        Response to(HubPath path) throws HubFailed;
    }

    /** What it says to a client with a token. */
    public interface ClientAnswer {
        HubReply to(HubPath path, String authorization) throws HubFailed, InterruptedException;
    }

    public void answers(Answer scripted) {
        answer = scripted;
    }

    public void answersClients(ClientAnswer scripted) {
        clientAnswer = scripted;
    }

    /** Replaces the script. */
    public void delegateTo(Hub hub) {
        real = Optional.of(hub);
    }

    @Override
    public Response ask(HubPath path) throws HubFailed, InterruptedException {
        return real.isPresent() ? real.get().ask(path) : answer.to(path);
    }

    @Override
    public boolean isAllowed(HubPath path) throws InterruptedException {
        return real.isEmpty() || real.get().isAllowed(path);
    }

    @Override
    public Duration pause(HubPath path) {
        return real.map(hub -> hub.pause(path)).orElse(Duration.ZERO);
    }

    @Override
    public Optional<Response> recall(HubPath path) throws InterruptedException {
        return real.isPresent() ? real.get().recall(path) : Optional.empty();
    }

    @Override
    public <T> T withRetries(Retry.Call<T, HubFailed> request) throws HubFailed, InterruptedException {
        return request.run();
    }

    @Override
    public Commits commits() {
        return real.map(Hub::commits).orElseGet(NoCommits::new);
    }

    @Override
    public Optional<CommitFiles> membersList(HubRepository repository, String commit) throws InterruptedException {
        return real.isPresent() ? real.get().membersList(repository, commit) : Optional.empty();
    }

    @Override
    public boolean isHeld(Digest file) {
        return real.isPresent() && real.get().isHeld(file);
    }

    private static final class NoCommits implements Commits {
        @Override
        public Optional<CommitFiles> find(HubRepository repository, String commit, Optional<String> authorization) {
            return Optional.empty();
        }

        @Override
        public Optional<Known> granted(HubRepository repository, String revision, String authorization) {
            return Optional.empty();
        }

        @Override
        public Optional<ContentPart> keep(
                HubRepository repository, String revision, CommitFiles files, Optional<String> authorization) {
            return Optional.empty();
        }
    }

    @Override
    public HubAnswer describe(HubPath file, String authorization) throws HubFailed, InterruptedException {
        if (real.isPresent()) {
            return real.get().describe(file, authorization);
        }
        try (HubReply reply = clientAnswer.to(file, authorization)) {
            return reply.file()
                    .orElseGet(() -> new HubAnswer(reply.status(), new TreeMap<>(), Optional.empty(), new byte[0]));
        }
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

    @Override
    public Optional<String> hashedSince(Digest file, long startNanos) {
        return Optional.empty();
    }

    @Override
    public boolean wasJustWritten(HubPath path) {
        return real.isPresent() && real.get().wasJustWritten(path);
    }

    @Override
    public boolean awaitFile(HubRead read) throws HubFailed, InterruptedException {
        return real.isPresent() && real.get().awaitFile(read);
    }
}
