package ringpull.cluster.gateway;

import com.google.protobuf.ByteString;
import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.StreamObserver;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import ringpull.cluster.ring.Member;
import ringpull.cluster.swarm.wire.Ping;
import ringpull.cluster.swarm.wire.SwarmDecoder;
import ringpull.cluster.swarm.wire.SwarmEncoder;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;
import ringpull.core.limits.Hedge;
import ringpull.core.limits.SingleFlight;
import ringpull.core.limits.Wait;
import ringpull.v1.GatewayGrpc;
import ringpull.v1.GatewayOffers;
import ringpull.v1.GatewayQuestion;

/**
 * Finds the members that reach an origin. The home of the origin's host name asks the members, once for the whole ring: if
 * each member did, an outage of a registry would make every member connect to every other. Thread-safe.
 */
public final class GatewaySearch {
    /** The number of gateways that a member learns for one origin. */
    private static final int GATEWAYS_MAX = 8;

    private static final int HOMES_TRIED = 3;
    private static final int HOSTS_MAX = 256;
    private static final int SEARCHES_MAX = 8;

    /** Members are asked in waves that grow, so that few are asked if most have a route. */
    private static final int FIRST_WAVE = 8;

    private static final int WAVE_MAX = 256;

    /** How long a result is reused: this, and without a gateway also the time below for each member that was asked. */
    private static final Duration LASTS = Duration.ofSeconds(2);

    private static final Duration LASTS_PER_MEMBER = Duration.ofMillis(60);

    private final GatewayRing ring;
    private final LongSupplier nanoTime;
    private final Map<String, Result> results = Caches.map(HOSTS_MAX);
    private final SingleFlight<String, Result, RuntimeException> searching = new SingleFlight<>(RuntimeException.class);
    private final Semaphore searches = new Semaphore(SEARCHES_MAX);

    /** Offers that arrive after the search has returned are still added. */
    private static final class Result {
        final Set<ByteString> members = new CopyOnWriteArraySet<>();
        volatile String refusal = "";
        volatile long untilNanos;
    }

    public GatewaySearch(GatewayRing ring, LongSupplier nanoTime) {
        this.ring = ring;
        this.nanoTime = nanoTime;
    }

    /**
     * The result of a search.
     *
     * @param gateways in the order in which this node uses them, which differs between nodes
     * @param refusal why a member's settings rule out the origin; may be empty
     */
    record Found(List<Member> gateways, String refusal) {}

    Found find(Source source) throws InterruptedException {
        GatewayOffers offers = askHome(source);
        List<Member> gateways = offers.getMembersList().stream()
                .limit(GATEWAYS_MAX)
                .flatMap(id -> member(id).stream())
                .filter(member -> !member.id().equals(ring.self().id()))
                .sorted(Comparator.comparing(member ->
                        key(ring.self().id().hex() + member.id().hex()).hex()))
                .toList();
        return new Found(gateways, GatewayCodec.text(offers.getRefusal()));
    }

    private Optional<Member> member(ByteString id) {
        try {
            return ring.trusted(SwarmDecoder.member(id));
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    private static Digest key(String text) {
        return Digest.of(("gateway " + text).getBytes(StandardCharsets.UTF_8));
    }

    private static GatewayQuestion question(Source source) {
        return GatewayQuestion.newBuilder().setSource(source.wireName()).build();
    }

    private GatewayOffers askHome(Source source) throws InterruptedException {
        List<Hedge.Attempt<GatewayOffers, RuntimeException>> attempts = new ArrayList<>();
        ring.order(key(source.wireHost()), HOMES_TRIED).stream()
                .takeWhile(home -> !home.id().equals(ring.self().id()))
                .filter(home -> ring.trusted(home.id()).isPresent())
                .forEach(home -> attempts.add(Hedge.Attempt.pinged(
                        () -> Ping.isAnswered(ring.channel(home), ring.timeouts()), () -> searchAt(home, source))));
        attempts.add(() -> Optional.of(search(source)));
        return Hedge.first(attempts, ring.timeouts()).orElseThrow();
    }

    private Optional<GatewayOffers> searchAt(Member home, Source source) {
        Channel channel = ring.channel(home);
        try {
            return Optional.of(GatewayGrpc.newBlockingStub(channel)
                    .withDeadlineAfter(ring.timeouts().of(Wait.GATEWAY_SEARCH))
                    .search(question(source)));
        } catch (StatusRuntimeException e) {
            failed(channel, e);
            return Optional.empty();
        }
    }

    /** Whether a gateway confirms that it reaches the origin, or responds that it is too busy to check. */
    boolean confirms(Member gateway, Source source) {
        try {
            GatewayOffers offer = GatewayGrpc.newBlockingStub(ring.channel(gateway))
                    .withDeadlineAfter(ring.timeouts().of(Wait.GATEWAY_OFFER))
                    .offer(question(source).toBuilder().setWaiting(true).build());
            return offer.getMembersCount() > 0;
        } catch (StatusRuntimeException e) {
            return e.getStatus().getCode() == Status.Code.RESOURCE_EXHAUSTED;
        }
    }

    private void failed(Channel channel, Throwable why) {
        if (Status.fromThrowable(why).getCode() == Status.Code.UNAVAILABLE) {
            ring.discard(channel);
        }
    }

    /** Searches as the home. */
    GatewayOffers search(Source source) throws InterruptedException {
        String host = source.wireHost();
        Result result = searching.run(host, () -> {
            Result last = results.get(host);
            if (last != null && nanoTime.getAsLong() - last.untilNanos < 0) {
                return last;
            }
            if (!searches.tryAcquire()) {
                return Objects.requireNonNullElseGet(last, Result::new);
            }
            try {
                Result fresh = sweep(source, last == null ? Set.of() : last.members);
                results.put(host, fresh);
                return fresh;
            } finally {
                searches.release();
            }
        });
        return GatewayOffers.newBuilder()
                .addAllMembers(result.members.stream().limit(GATEWAYS_MAX).toList())
                .setRefusal(result.refusal)
                .build();
    }

    /** @param known the gateways that the last search found, which are asked first */
    private Result sweep(Source source, Set<ByteString> known) throws InterruptedException {
        List<Member> members = ring.order(key(source.wireHost()), Integer.MAX_VALUE).stream()
                .filter(member -> ring.trusted(member.id()).isPresent())
                .sorted(Comparator.comparing(member -> !known.contains(SwarmEncoder.bytes(member.id()))))
                .toList();
        Result result = new Result();
        Semaphore answers = new Semaphore(0);
        int asked = 0;
        int open = 0;
        for (int wave = FIRST_WAVE;
                result.members.isEmpty() && (asked < members.size() || open > 0);
                wave = Math.min(WAVE_MAX, 4 * wave)) {
            for (int end = Math.min(members.size(), asked + wave); asked < end; asked++, open++) {
                ask(members.get(asked), source, result, answers);
            }
            if (answers.tryAcquire(open, ring.timeouts().nanos(Wait.GATEWAY_WAVE), TimeUnit.NANOSECONDS)) {
                open = 0;
            }
        }
        result.untilNanos = nanoTime.getAsLong()
                + LASTS.plus(LASTS_PER_MEMBER.multipliedBy(result.members.isEmpty() ? asked : 0))
                        .toNanos();
        return result;
    }

    private void ask(Member member, Source source, Result result, Semaphore answers) {
        Channel channel = ring.channel(member);
        GatewayGrpc.newStub(channel)
                .withDeadlineAfter(ring.timeouts().of(Wait.GATEWAY_OFFER))
                .offer(question(source), new StreamObserver<>() {
                    @Override
                    public void onNext(GatewayOffers offer) {
                        if (offer.getMembersCount() > 0) {
                            result.members.add(SwarmEncoder.bytes(member.id())); // a member speaks only for itself
                        } else if (!offer.getRefusal().isEmpty()) {
                            result.refusal = GatewayCodec.text(offer.getRefusal());
                        }
                    }

                    @Override
                    public void onError(Throwable why) {
                        failed(channel, why);
                        answers.release();
                    }

                    @Override
                    public void onCompleted() {
                        answers.release();
                    }
                });
    }
}
