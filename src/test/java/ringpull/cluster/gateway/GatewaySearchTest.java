package ringpull.cluster.gateway;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.swarm.wire.SwarmEncoder;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.config.RegistryHosts;
import ringpull.core.limits.Timeouts;
import ringpull.origin.OriginException;
import ringpull.origin.PublicContent;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.oci.OciOrigin;
import ringpull.v1.GatewayGrpc;
import ringpull.v1.GatewayOffers;

/** The cost of a search in a ring of 1,000, in which this node is the home. */
class GatewaySearchTest implements GatewayRing {
    private static final Repository SOURCE = new Repository("registry.test", "team/app");

    private final List<Member> members = IntStream.range(0, 1_000)
            .mapToObj(n -> new Member(
                    new MemberId("%032x".formatted(n + 1)),
                    1,
                    "n" + n,
                    List.of("127.0.0.1"),
                    1,
                    2,
                    "",
                    "",
                    List.of("tcp")))
            .toList();
    private final Map<MemberId, Member> byId = members.stream().collect(Collectors.toMap(Member::id, member -> member));
    private final AtomicInteger asked = new AtomicInteger();
    private final AtomicLong nowNanos = new AtomicLong();
    private final GatewaySearch search = new GatewaySearch(this, nowNanos::get);
    private Predicate<Member> hasRoute = _ -> false;

    @Override
    public Timeouts timeouts() {
        return Timeouts.STRETCHED;
    }

    @Override
    public Member self() {
        return members.getFirst();
    }

    @Override
    public Optional<Member> trusted(MemberId id) {
        return Optional.ofNullable(byId.get(id));
    }

    @Override
    public List<Member> order(Digest key, int limit) {
        return members.stream().limit(limit).toList();
    }

    @Override
    public void discard(Channel channel) {}

    @Override
    public Channel channel(Member member) {
        return new Channel() {
            @Override
            public String authority() {
                return "ringpull";
            }

            @Override
            public <Q, A> ClientCall<Q, A> newCall(MethodDescriptor<Q, A> method, CallOptions options) {
                return call(member, method.equals(GatewayGrpc.getFetchMethod()));
            }
        };
    }

    /** Members make offers, and know no operation. */
    private <Q, A> ClientCall<Q, A> call(Member member, boolean isFetch) {
        return new ClientCall<>() {
            @Override
            @SuppressWarnings("unchecked")
            public void start(Listener<A> listener, Metadata headers) {
                if (isFetch) {
                    listener.onClose(Status.INVALID_ARGUMENT, new Metadata());
                    return;
                }
                asked.incrementAndGet();
                GatewayOffers.Builder offer = GatewayOffers.newBuilder();
                if (hasRoute.test(member)) {
                    offer.addMembers(SwarmEncoder.bytes(member.id()));
                }
                listener.onMessage((A) offer.build());
                listener.onClose(Status.OK, new Metadata());
            }

            @Override
            public void request(int messages) {}

            @Override
            public void cancel(@Nullable String message, @Nullable Throwable cause) {}

            @Override
            public void halfClose() {}

            @Override
            public void sendMessage(Q message) {}
        };
    }

    private List<Member> findAfter(int seconds) throws InterruptedException {
        nowNanos.addAndGet(TimeUnit.SECONDS.toNanos(seconds));
        asked.set(0);
        return search.find(SOURCE).gateways();
    }

    @Test
    void findsTheOnlyGatewayAndAsksItFirstNextTime() throws InterruptedException {
        hasRoute = members.getLast()::equals;
        assertThat(findAfter(0)).containsExactly(members.getLast());
        assertThat(findAfter(30)).containsExactly(members.getLast());
        assertThat(asked).hasValue(8);

        hasRoute = members.get(500)::equals;
        assertThat(findAfter(30)).containsExactly(members.get(500));
    }

    @Test
    void aGatewayThatLacksAnOperationStaysInUse() throws IOException {
        hasRoute = members.get(1)::equals;
        OciOrigin noRoute = new OciOrigin(
                List.of(), new OciOrigin.Site(false, _ -> true, _ -> RegistryHosts.NONE), HttpEnvironment.real());
        try (RoutedOrigin origin = new RoutedOrigin(
                noRoute, this, search, new RoutedOrigin.Settings(_ -> true, _ -> "", true), nowNanos::get)) {
            PublicContent routed = origin.routed(_ -> {
                throw new OriginException.Unreachable("no route");
            });

            assertThatThrownBy(() -> routed.findPublic(new PublicContent.Subject(SOURCE, ContentKind.MANIFEST, "v1")))
                    .hasMessageContaining("earlier release");

            assertThat(origin.hasLostRoute(SOURCE)).as("it still has a gateway").isTrue();
        }
    }

    @Test
    void asksFewIfAllHaveARoute() throws InterruptedException {
        hasRoute = _ -> true;
        assertThat(findAfter(0)).isNotEmpty().doesNotContain(self());
        assertThat(asked).hasValue(8);
    }

    @Test
    void anOutageCostsOneQuestionPerMemberAndMinute() throws InterruptedException {
        assertThat(findAfter(0)).isEmpty();
        assertThat(asked).hasValue(members.size());
        assertThat(findAfter(59)).isEmpty();
        assertThat(asked).hasValue(0);

        hasRoute = members.getLast()::equals;
        assertThat(findAfter(10)).hasSize(1);
    }
}
