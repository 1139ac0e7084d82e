package ringpull.cluster.gateway;

import com.google.common.base.Throwables;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import ringpull.cluster.gateway.GatewaySearch.Found;
import ringpull.cluster.gateway.Routes.Route;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.v1.GatewayRequest;
import ringpull.v1.GatewayRequest.Operation;

/** An origin that this node reads by itself if it can reach it, and otherwise through a gateway. Thread-safe. */
public final class RoutedOrigin implements Origin {
    /** If an origin that has not answered before takes this long, the route is checked while the request goes on. */
    private static final Duration FIRST_ANSWER = Duration.ofSeconds(1);

    /** How long a request that has failed waits for a search. Later requests use a later result. */
    private static final Duration SEARCH_WAIT = Duration.ofSeconds(6);

    /** Timeouts for a gateway's response. A cache may download a whole blob before it sends the first byte. */
    private static final Duration ANSWER_WAIT = Duration.ofMinutes(1);

    private static final Duration CONTENT_WAIT = Duration.ofMinutes(16);
    private static final Duration DOUBT_WAIT = Duration.ofSeconds(2);

    private static final int SIZES_MAX = 16_384;

    private final Origin direct;
    private final GatewayRing ring;
    private final Settings settings;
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
        this.routes = new Routes(direct, search, nanoTime);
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
    public void expect(Digest digest, long sizeBytes) {
        sizes.put(digest, sizeBytes);
        direct.expect(digest, sizeBytes);
    }

    @Override
    public boolean doubt(Source source, Digest digest) {
        List<Member> gateways = settings.mayUse.test(source) ? routes.to(source).gateways(source) : List.of();
        if (gateways.isEmpty()) {
            return direct.doubt(source, digest);
        }
        GatewayRequest request =
                request(Operation.DOUBT, source, ContentKind.BLOB, digest).build();
        try (GatewayStream answer = GatewayStream.open(ring, gateways.getFirst(), false, request, DOUBT_WAIT)) {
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
        return GatewayRequest.newBuilder()
                .setOperation(operation)
                .setName(new ImageName(source, reference).wireName())
                .setCredentialId(settings.credentialId.apply(source));
    }

    private <T> T ask(Call<T> call) throws OriginException, InterruptedException {
        if (!settings.mayUse.test(call.source)) {
            return call.own.ask();
        }
        Route route = routes.to(call.source);
        List<String> failures = new ArrayList<>();
        Optional<T> answer = through(route.gateways(call.source), route, call, failures);
        if (answer.isPresent()) {
            return answer.get();
        }
        try {
            answer = route.isOpen() ? Optional.of(own(route, call)) : ownUnlessCutOff(route, call);
            if (answer.isPresent()) {
                return answer.get();
            }
            throw new OriginException.Unreachable("the origin does not answer this node (timeout)");
        } catch (OriginException.Unreachable e) {
            List<Member> known = route.gateways(call.source);
            Found found = known.isEmpty() ? await(route.check(call.source)) : new Found(known, "");
            answer = through(found.gateways(), route, call, failures);
            if (answer.isPresent()) {
                return answer.get();
            }
            String why = failures.isEmpty() ? found.refusal() : failures.getLast();
            throw why.isEmpty() ? e : e.withMessage(e.getMessage() + "; " + why);
        }
    }

    private static Found await(CompletableFuture<Found> search) throws InterruptedException {
        try {
            return search.get(SEARCH_WAIT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            return new Found(List.of(), "");
        }
    }

    private static <T> T own(Route route, Call<T> call) throws OriginException, InterruptedException {
        try {
            T answer = call.own.ask();
            route.open(true);
            return answer;
        } catch (OriginException.Unreachable e) {
            route.open(false);
            throw e;
        }
    }

    /**
     * Makes the call, but gives up and returns nothing once it is known that this node has no route and a gateway has one. Behind a
     * firewall that drops packets, the call's own timeouts would outlast the client's.
     */
    private static <T> Optional<T> ownUnlessCutOff(Route route, Call<T> call)
            throws OriginException, InterruptedException {
        CompletableFuture<Optional<T>> outcome = new CompletableFuture<>();
        Runnable attempt = () -> {
            try {
                T answer = own(route, call);
                if (!outcome.complete(Optional.of(answer))) {
                    discard(answer);
                }
            } catch (OriginException | InterruptedException | RuntimeException | Error e) {
                outcome.completeExceptionally(e);
            }
        };
        Thread thread = Thread.ofVirtual().name("origin").start(attempt);
        try {
            try {
                return outcome.get(FIRST_ANSWER.toMillis(), TimeUnit.MILLISECONDS);
            } catch (TimeoutException e) {
                var _ = route.check(call.source).thenAccept(found -> {
                    if (!found.gateways().isEmpty()) {
                        outcome.complete(Optional.empty());
                    }
                });
                return outcome.get();
            }
        } catch (InterruptedException e) {
            outcome.complete(Optional.empty());
            var _ = outcome.thenAccept(late -> late.ifPresent(RoutedOrigin::discard));
            throw e;
        } catch (ExecutionException e) {
            Throwable cause = Objects.requireNonNullElse(e.getCause(), e);
            Throwables.throwIfInstanceOf(cause, OriginException.class);
            Throwables.throwIfUnchecked(cause);
            throw new IllegalStateException(cause);
        } finally {
            thread.interrupt();
        }
    }

    private static void discard(Object answer) {
        if (answer instanceof OriginStream stream) {
            stream.close();
        }
    }

    /** Returns nothing if no gateway is available, and adds the reasons to the list. */
    private <T> Optional<T> through(List<Member> gateways, Route route, Call<T> call, List<String> failures)
            throws OriginException, InterruptedException {
        for (Member known : gateways) {
            GatewayRequest request = call.request.get().build();
            boolean isContent =
                    request.getOperation() == Operation.OPEN || request.getOperation() == Operation.OPEN_RUN;
            try {
                Member gateway = ring.trusted(known.id())
                        .orElseThrow(() -> new GatewayStream.Unavailable(known, "has left the ring"));
                return Optional.of(call.result.apply(GatewayStream.open(
                        ring, gateway, settings.trusted, request, isContent ? CONTENT_WAIT : ANSWER_WAIT)));
            } catch (GatewayStream.Unavailable e) {
                route.drop(known);
                failures.add(String.valueOf(e.getMessage()));
            }
        }
        return Optional.empty();
    }

    @Override
    public void close() {
        direct.close();
    }
}
