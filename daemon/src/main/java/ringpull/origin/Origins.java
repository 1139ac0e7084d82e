package ringpull.origin;

import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.PrivateSource;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;

/** All origins as one: each call goes to the origin for the type of its source. */
public final class Origins implements Origin {
    private final Origin registries;
    private final Origin hub;
    private final Origin web;
    private final Consumer<Grant> refused;

    /** @param refused called with each grant whose credential an origin refuses */
    public Origins(Origin registries, Origin hub, Origin web, Consumer<Grant> refused) {
        this.registries = registries;
        this.hub = hub;
        this.web = web;
        this.refused = refused;
    }

    @Override
    public TagAnswer resolve(Source source, String tag) throws OriginException, InterruptedException {
        return of(source).resolve(source, tag);
    }

    @Override
    public OriginStream open(Source source, ContentKind kind, Digest digest, long offsetBytes)
            throws OriginException, InterruptedException {
        return source instanceof PrivateSource waiting
                ? withAny(waiting, grant -> of(grant).open(grant, grant.kind(), grant.digest(), offsetBytes))
                : of(source).open(source, kind, digest, offsetBytes);
    }

    @Override
    public OriginStream openRun(Source source, Digest digest, ByteRange run)
            throws OriginException, InterruptedException {
        return source instanceof PrivateSource waiting
                ? withAny(waiting, grant -> of(grant).openRun(grant, grant.digest(), run))
                : of(source).openRun(source, digest, run);
    }

    private interface Request {
        OriginStream send(Grant grant) throws OriginException, InterruptedException;
    }

    /** Tries each waiting client's credentials until the origin accepts one. */
    private OriginStream withAny(PrivateSource waiting, Request request) throws OriginException, InterruptedException {
        OriginException failure = new OriginException.Denied("no client with access is waiting for it");
        for (Grant grant : waiting.grants()) {
            try {
                return checked(request.send(grant), grant);
            } catch (OriginException.Denied e) {
                refused.accept(grant);
                failure = failure instanceof OriginException.Denied ? e : failure;
            } catch (OriginException e) {
                if (e.status() == 0 && !(e instanceof OriginException.Busy)) {
                    throw e;
                }
                failure = e; // the pause may be that of this client alone
            }
        }
        throw failure;
    }

    private static OriginStream checked(OriginStream stream, Grant grant) throws OriginException.Malformed {
        if (stream.sizeBytes() != grant.sizeBytes()) {
            stream.close();
            throw new OriginException.Malformed(stream.endpoint() + " reported that " + grant.digest() + " has "
                    + grant.sizeBytes() + " bytes, and sends " + stream.sizeBytes());
        }
        return stream;
    }

    @Override
    public void probe(Source source, ContentKind kind, Digest digest) throws OriginException, InterruptedException {
        of(source).probe(source, kind, digest);
    }

    @Override
    public void logInAhead(Source source, ContentKind kind, Digest digest)
            throws OriginException, InterruptedException {
        of(source).logInAhead(source, kind, digest);
    }

    @Override
    public void expect(Digest digest, long sizeBytes) {
        List.of(registries, hub, web).forEach(origin -> origin.expect(digest, sizeBytes));
    }

    @Override
    public boolean markSuspect(Source source, Digest digest) {
        return find(source).filter(origin -> origin.markSuspect(source, digest)).isPresent();
    }

    private Origin of(Source source) throws OriginException.NotFound {
        return find(source).orElseThrow(() -> new OriginException.NotFound("no origin serves " + source));
    }

    private Optional<Origin> find(Source source) {
        return switch (source) {
            case Repository _ -> Optional.of(registries);
            case Source.Hub _ -> Optional.of(hub);
            case Source.Url _ -> Optional.of(web);
            case Grant grant -> find(grant.from());
            case PrivateSource _, Source.RingOnly _ -> Optional.empty();
        };
    }

    @Override
    public void close() {
        List.of(registries, hub, web).forEach(Origin::close);
    }
}
