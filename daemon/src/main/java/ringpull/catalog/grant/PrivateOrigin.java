package ringpull.catalog.grant;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.origin.ClientContent;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;

/**
 * The origin of private blobs: it asks their registry or model hub with the credentials of the clients that are waiting for them.
 * The credentials are dropped when those requests end. Thread-safe.
 */
public final class PrivateOrigin implements Origin {
    private final Function<Repository, ClientContent> contents;

    /** By internal name; the newest grant first. */
    private final Map<Digest, Deque<Grant>> waiting = new HashMap<>();

    /** @param contents finds the registry or hub of a repository */
    public PrivateOrigin(Function<Repository, ClientContent> contents) {
        this.contents = contents;
    }

    @Override
    public boolean serves(String registry) {
        return Repository.isPrivateSource(registry);
    }

    /** Makes this grant available for downloading the blob. */
    synchronized void lend(Digest name, Grant grant) {
        waiting.computeIfAbsent(name, _ -> new ArrayDeque<>()).addFirst(grant);
    }

    /** Ends {@link #lend}. */
    synchronized void takeBack(Digest name, Grant grant) {
        Deque<Grant> grants = waiting.get(name);
        if (grants != null && grants.removeFirstOccurrence(grant) && grants.isEmpty()) {
            waiting.remove(name);
        }
    }

    private synchronized List<Grant> grants(Digest name) {
        Deque<Grant> grants = waiting.get(name);
        return grants == null ? List.of() : List.copyOf(grants);
    }

    private interface Request {
        OriginStream send(ClientContent origin, Grant grant) throws OriginException, InterruptedException;
    }

    /** Tries each waiting client's credentials until the origin accepts one. */
    private OriginStream open(Digest name, Request request) throws OriginException, InterruptedException {
        OriginException.Denied denied = new OriginException.Denied("no client with access is waiting for it");
        for (Grant grant : grants(name)) {
            try {
                return checked(request.send(contents.apply(grant.repository()), grant), grant);
            } catch (OriginException.Denied e) {
                denied = e;
            }
        }
        throw denied;
    }

    private static OriginStream checked(OriginStream stream, Grant grant) throws OriginException.Malformed {
        TagAnswer granted = grant.content();
        if (stream.sizeBytes() != granted.sizeBytes()) {
            stream.close();
            throw new OriginException.Malformed(stream.endpoint() + " reported that " + granted.digest() + " has "
                    + granted.sizeBytes() + " bytes, and sends " + stream.sizeBytes());
        }
        return stream;
    }

    @Override
    public TagAnswer resolve(Repository repository, String tag) throws OriginException {
        throw new OriginException.NotFound("private blobs have no tags");
    }

    @Override
    public OriginStream open(Repository repository, ContentKind kind, Digest name, long offsetBytes)
            throws OriginException, InterruptedException {
        return open(
                name,
                (origin, grant) -> origin.open(
                        grant.repository(),
                        grant.kind(),
                        grant.content().digest(),
                        offsetBytes,
                        grant.authorization()));
    }

    @Override
    public OriginStream openRun(Repository repository, Digest name, ByteRange run)
            throws OriginException, InterruptedException {
        return open(
                name,
                (origin, grant) -> origin.openRun(
                        grant.repository(), grant.kind(), grant.content().digest(), run, grant.authorization()));
    }

    @Override
    public void close() {
        // the registries and hubs are closed by their owner
    }
}
