package ringpull.cluster.gateway;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.gateway.GatewaySearch.Found;
import ringpull.cluster.gateway.Routes.Route;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;
import ringpull.core.limits.Hedge;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Wait;
import ringpull.core.text.Remedy;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.PublicContent;
import ringpull.v1.GatewayRequest;
import ringpull.v1.GatewayRequest.Operation;

/**
 * An origin that this node reads by itself if it can reach it, and otherwise through a gateway. While one route is silent, the next
 * one is tried too. A route is not silent while it confirms that the origin responds to other requests. Thread-safe.
 *
 * <p>To the swarm, a read through a gateway is an ordinary read from the origin, so leases still keep it to one copy. A
 * gateway never asks another gateway, because their requests could loop.
 */
public final class RoutedOrigin implements Origin {

    private static final int SIZES_MAX = 16_384;

    private final Origin direct;
    private final GatewayRing ring;
    private final Settings settings;
    private final GatewaySearch search;
    private final Routes routes;
    private final Map<Digest, Long> sizes = Caches.map(SIZES_MAX);

    /**
     * @param mayUse whether a gateway may be asked for a source. Must be false for a source with a client's credentials
     * @param credentialId identifies this node's credentials for a source; empty if it has none
     * @param trusted whether a gateway's bytes count as the origin's, so that clients may get them before the blob is verified
     */
    public record Settings(Predicate<Source> mayUse, Function<Source, String> credentialId, boolean trusted) {}

    public RoutedOrigin(
            Origin direct, GatewayRing ring, GatewaySearch search, Settings settings, LongSupplier nanoTime) {
        this.direct = direct;
        this.ring = ring;
        this.settings = settings;
        this.search = search;
        this.routes = new Routes(direct, search, nanoTime, ring.timeouts());
    }

    /** See {@link GatewayPolicy#hasLostRoute}. */
    public boolean hasLostRoute(Source source) {
        return routes.to(source).isLost(source);
    }

    /** Whether this node reads a source through a gateway. Blocks while it checks a route that is not known. */
    public boolean usesGateway(Source source) throws InterruptedException {
        if (!settings.mayUse.test(source)) {
            return false;
        }
        Route route = routes.to(source);
        if (!route.isOpen() && route.gateways(source).isEmpty()) {
            var _ = Tasks.tryWithin(ring.timeouts().of(Wait.GATEWAY_FOUND), route.check(source));
        }
        return !route.gateways(source).isEmpty();
    }

    /** Makes anonymous lookups take the same routes. */
    public PublicContent routed(PublicContent own) {
        return subject -> ask(new Call<>(
                subject.repository(),
                () -> own.findPublic(subject),
                () -> request(Operation.FIND_PUBLIC, subject.repository(), subject.reference())
                        .setManifest(subject.kind() == ContentKind.MANIFEST)
                        .clearCredentialId(),
                stream -> {
                    try (stream) {
                        return stream.tag().digest();
                    }
                }));
    }

    private interface Own<T> {
        T ask() throws OriginException, InterruptedException;
    }

    /** One call, as this node makes it and as a gateway is asked for it. */
    private record Call<T>(
            Source source, Own<T> own, Supplier<GatewayRequest.Builder> request, Function<GatewayStream, T> result) {}

    @Override
    public TagAnswer resolve(Source source, String tag) throws OriginException, InterruptedException {
        return ask(new Call<>(
                source, () -> direct.resolve(source, tag), () -> request(Operation.RESOLVE, source, tag), stream -> {
                    try (stream) {
                        return stream.tag();
                    }
                }));
    }

    @Override
    public OriginStream open(Source source, ContentKind kind, Digest digest, long offsetBytes)
            throws OriginException, InterruptedException {
        return ask(new Call<OriginStream>(
                source,
                () -> direct.open(source, kind, digest, offsetBytes),
                () -> request(Operation.OPEN, source, kind, digest).setOffset(offsetBytes),
                stream -> stream));
    }

    @Override
    public OriginStream openRun(Source source, Digest digest, ByteRange run)
            throws OriginException, InterruptedException {
        return ask(new Call<OriginStream>(
                source,
                () -> direct.openRun(source, digest, run),
                () -> request(Operation.OPEN_RUN, source, ContentKind.BLOB, digest)
                        .setOffset(run.offset())
                        .setLength(run.length()),
                stream -> stream));
    }

    @Override
    public void probe(Source source, ContentKind kind, Digest digest) throws OriginException, InterruptedException {
        var _ = ask(new Call<>(
                source,
                () -> {
                    direct.probe(source, kind, digest);
                    return true;
                },
                () -> request(Operation.PROBE, source, kind, digest),
                stream -> {
                    stream.close();
                    return true;
                }));
    }

    @Override
    public void logInAhead(Source source, ContentKind kind, Digest digest)
            throws OriginException, InterruptedException {
        if (!settings.mayUse.test(source) || routes.to(source).gateways(source).isEmpty()) {
            direct.logInAhead(source, kind, digest);
        }
    }

    @Override
    public void expect(Digest digest, long sizeBytes) {
        sizes.put(digest, sizeBytes);
        direct.expect(digest, sizeBytes);
    }

    @Override
    public boolean markSuspect(Source source, Digest digest) {
        List<Member> gateways = settings.mayUse.test(source) ? routes.to(source).gateways(source) : List.of();
        if (gateways.isEmpty()) {
            return direct.markSuspect(source, digest);
        }
        GatewayRequest request =
                request(Operation.DOUBT, source, ContentKind.BLOB, digest).build();
        try (GatewayStream answer = GatewayStream.open(
                ring, gateways.getFirst(), false, request, ring.timeouts().of(Wait.GATEWAY_NOTICE))) {
            return answer.goOn();
        } catch (GatewayStream.Unavailable e) {
            return true; // the next attempt finds another gateway
        } catch (OriginException e) {
            return false;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    private GatewayRequest.Builder request(Operation operation, Source source, ContentKind kind, Digest digest) {
        return request(operation, source, digest.toString())
                .setManifest(kind == ContentKind.MANIFEST)
                .setExpectedBytes(sizes.getOrDefault(digest, 0L));
    }

    private GatewayRequest.Builder request(Operation operation, Source source, String reference) {
        GatewayRequest.Builder request = GatewayRequest.newBuilder();
        ResponseWatch.current().map(GatewayCodec::encode).ifPresent(request::setLookup);
        return request.setOperation(operation)
                .setName(new ImageName(source, reference).wireName())
                .setCredentialId(settings.credentialId.apply(source));
    }

    private <T> T ask(Call<T> call) throws OriginException, InterruptedException {
        if (!settings.mayUse.test(call.source)) {
            return call.own.ask();
        }
        return new Request<>(call).run();
    }

    private static void discard(Object answer) {
        if (answer instanceof OriginStream stream) {
            stream.close();
        }
    }

    /** One call, tried through the known gateways, then by this node, and then through the gateways that a search finds. */
    private final class Request<T> {
        private final Call<T> call;
        private final Route route;
        private final List<Member> asking = new CopyOnWriteArrayList<>();
        private final List<String> failures = new CopyOnWriteArrayList<>();
        private volatile OriginException.@Nullable Unreachable ownFailure;
        private volatile String refusal = "";

        Request(Call<T> call) {
            this.call = call;
            this.route = routes.to(call.source);
        }

        T run() throws OriginException, InterruptedException {
            List<Hedge.Attempt<T, OriginException>> attempts = through(route.gateways(call.source));
            attempts.add(Hedge.Attempt.pinged(this::isOwnRouteOpen, this::own));
            attempts.add(this::throughFound);
            Optional<T> answer = Hedge.first(attempts, OriginException.class, RoutedOrigin::discard, ring.timeouts());
            if (answer.isPresent()) {
                return answer.get();
            }
            OriginException.Unreachable failure = Objects.requireNonNull(ownFailure);
            String advice = Remedy.isIn(String.valueOf(failure.getMessage())) ? "" : refusal;
            String why = failures.isEmpty() ? advice : failures.getLast();
            throw why.isEmpty() ? failure : failure.withMessage(failure.getMessage() + "; " + why);
        }

        private Optional<T> own() throws OriginException, InterruptedException {
            try {
                T answer = call.own.ask();
                route.open(true);
                return Optional.of(answer);
            } catch (OriginException.Unreachable e) {
                if (e.status() != 0 && route.gateways(call.source).isEmpty()) {
                    throw e; // the origin has answered, so no gateway is needed
                }
                route.open(false);
                ownFailure = e;
                return Optional.empty();
            }
        }

        private boolean isOwnRouteOpen() throws InterruptedException {
            var _ = await(route.check(call.source));
            return route.isOpen();
        }

        private Optional<T> throughFound() throws OriginException, InterruptedException {
            List<Member> fresh = notAsked(route.gateways(call.source));
            if (fresh.isEmpty()) {
                Found found = await(route.check(call.source));
                refusal = found.refusal();
                fresh = notAsked(found.gateways());
            }
            return Hedge.first(through(fresh), OriginException.class, RoutedOrigin::discard, ring.timeouts());
        }

        private List<Member> notAsked(List<Member> gateways) {
            return gateways.stream()
                    .filter(gateway -> !asking.contains(gateway))
                    .toList();
        }

        /** Waits for a search while this node's own request runs, and for a limited time after that has failed. */
        private Found await(CompletableFuture<Found> check) throws InterruptedException {
            while (true) {
                boolean isLast = ownFailure != null;
                Optional<Found> found = Tasks.tryWithin(ring.timeouts().of(Wait.GATEWAY_FOUND), check);
                if (found.isPresent() || isLast || check.isDone()) {
                    return found.orElse(new Found(List.of(), ""));
                }
            }
        }

        private List<Hedge.Attempt<T, OriginException>> through(List<Member> gateways) {
            List<Hedge.Attempt<T, OriginException>> attempts = new ArrayList<>();
            gateways.forEach(gateway -> attempts.add(new Through(gateway)));
            return attempts;
        }

        private final class Through implements Hedge.Attempt<T, OriginException> {
            private final Member gateway;
            private volatile boolean hasDeclined;

            Through(Member gateway) {
                this.gateway = gateway;
            }

            @Override
            public Optional<T> call() throws OriginException, InterruptedException {
                GatewayRequest request = call.request.get().build();
                boolean isContent =
                        request.getOperation() == Operation.OPEN || request.getOperation() == Operation.OPEN_RUN;
                asking.add(gateway);
                try {
                    Member live = ring.trusted(gateway.id())
                            .orElseThrow(() -> new GatewayStream.Unavailable(gateway, "has left the ring"));
                    return Optional.of(call.result.apply(GatewayStream.open(
                            ring,
                            live,
                            settings.trusted,
                            request,
                            isContent
                                    ? ring.timeouts().of(Wait.GATEWAY_CONTENT)
                                    : ring.timeouts().of(Wait.GATEWAY_ANSWER))));
                } catch (GatewayStream.Unavailable e) {
                    if (e.isOfRequest()) {
                        failures.add(e.getMessage() + "; update it if it runs an earlier release");
                    } else {
                        route.drop(gateway);
                        failures.add(String.valueOf(e.getMessage()));
                    }
                    return Optional.empty();
                } finally {
                    asking.remove(gateway);
                }
            }

            @Override
            public boolean ping() {
                hasDeclined = !search.confirms(gateway, call.source);
                return !hasDeclined;
            }

            @Override
            public boolean isSilent(boolean timedOut) {
                boolean isSilent = timedOut || hasDeclined;
                if (isSilent) {
                    route.demote(gateway);
                }
                return isSilent;
            }
        }
    }

    @Override
    public void close() {
        direct.close();
    }
}
