package ringpull.grant;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Optional;
import ringpull.blob.ContentKind;
import ringpull.blob.Repository;
import ringpull.hub.Hub;
import ringpull.hub.HubFailed;
import ringpull.origin.Origin;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubReply;
import ringpull.origin.hub.HubWrite;

/**
 * What a model hub says to one client. What it shows to nobody without a token, it is asked for with the client's own, file by
 * file. That it gave a file counts for some minutes. Tokens are remembered as hashes. For any thread.
 */
public final class HubGrants {
    /** What {@code main} means may be as old as this. */
    private static final Duration FRESH = Duration.ofSeconds(3);

    private static final int FILES_MAX = 16_384;

    private final Hub hub;
    private final InstantSource clock;
    private final Recent<String, Boolean> forClients;
    private final Recent<Credential, Given> files;

    private record Given(HubAnswer answer, Instant at) {}

    /** What it says. */
    public sealed interface Answer {
        /** To everybody. */
        record Open(Hub.Said said) implements Answer {}

        /** To this client alone, which gets it as it is. */
        record Relayed(HubReply reply) implements Answer {}

        /**
         * To this client alone, about a file that the ring can bring.
         *
         * @param age since the hub said so, where it cannot be asked now
         */
        record Granted(HubAnswer answer, Grant grant, Optional<Duration> age) implements Answer {}

        record Failed(HubFailed why) implements Answer {}
    }

    public HubGrants(Hub hub, InstantSource clock) {
        this.hub = hub;
        this.clock = clock;
        this.forClients = new Recent<>(Grants.REPOSITORIES_MAX, Grants.REFUSED, clock);
        this.files = new Recent<>(FILES_MAX, Grants.LASTS, clock);
    }

    /** Blocks. */
    public Answer ask(HubPath path, boolean head, Optional<String> authorization) throws InterruptedException {
        try {
            return answer(path, head, authorization);
        } catch (HubFailed e) {
            return new Answer.Failed(e);
        }
    }

    /** Blocks. The hub alone decides who may write. */
    public HubReply write(HubWrite write) throws HubFailed, InterruptedException {
        return hub.write(write);
    }

    private Answer answer(HubPath path, boolean head, Optional<String> authorization)
            throws HubFailed, InterruptedException {
        Optional<Repository> name = path.repository();
        // A path that is too long for a name among members is one for the hub alone.
        if (!path.isSharable() || name.isEmpty()) {
            return new Answer.Relayed(hub.askFor(path, head, authorization));
        }
        if (authorization.isEmpty()) {
            return new Answer.Open(hub.ask(path));
        }
        Credential credential = Credential.of(name.get(), authorization.get());
        Optional<Given> known = files.find(credential);
        if (known.isEmpty() && forClients.find(path.folder()).isEmpty()) {
            Hub.Said said = hub.ask(path);
            if (!said.answer().isRefusal()) {
                return new Answer.Open(said);
            }
            forClients.put(path.folder(), Boolean.TRUE);
        }
        return askFor(path, head, credential, known, authorization.get());
    }

    private Answer askFor(
            HubPath path, boolean head, Credential credential, Optional<Given> known, String authorization)
            throws HubFailed, InterruptedException {
        if (known.isPresent() && (path.isFixed() || age(known.get()).compareTo(FRESH) < 0)) {
            return granted(path, known.get().answer, authorization, Optional.empty());
        }
        try {
            HubReply reply = hub.askFor(path, head, Optional.of(authorization));
            if (reply.file().isEmpty()) {
                files.forget(credential);
                return new Answer.Relayed(reply);
            }
            files.put(credential, new Given(reply.file().get(), clock.instant()));
            return granted(path, reply.file().get(), authorization, Optional.empty());
        } catch (HubFailed e) {
            return earlier(path, authorization).orElseThrow(() -> e);
        }
    }

    private Duration age(Given given) {
        Duration age = Duration.between(given.at, clock.instant());
        return age.isNegative() ? Duration.ZERO : age; // the wall clock went back
    }

    private static Answer granted(HubPath path, HubAnswer answer, String authorization, Optional<Duration> age) {
        HubAnswer.HubFile file = answer.file().orElseThrow();
        Origin.TagAnswer content = new Origin.TagAnswer(file.digest(), "", file.sizeBytes());
        Repository commit = answer.repository(path).orElseThrow();
        return new Answer.Granted(answer, new Grant(commit, ContentKind.BLOB, content, authorization), age);
    }

    /** What it gave to this client lately, in case that it does not answer now. */
    public Optional<Answer> earlier(HubPath path, String authorization) {
        return path.repository()
                .flatMap(name -> files.find(Credential.of(name, authorization)))
                .map(known -> granted(path, known.answer, authorization, Optional.of(age(known))));
    }

    /** The hub has taken back what it gave to this client. */
    public void forget(HubPath path, Grant grant) {
        path.repository().ifPresent(name -> files.forget(Credential.of(name, grant.authorization())));
    }
}
