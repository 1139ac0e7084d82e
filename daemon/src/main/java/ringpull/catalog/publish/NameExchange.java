package ringpull.catalog.publish;

import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import ringpull.cluster.records.SharedRecords;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.cluster.swarm.wire.SwarmEncoder;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.v1.MemberNamesGrpc;
import ringpull.v1.NameQuery;
import ringpull.v1.NameState;
import ringpull.v1.NameUpdate;
import ringpull.v1.PublishedVersion;

/**
 * Exchanges the records of names with other members. The first members in a name's rendezvous order keep its record. They change as
 * the ring does, so nodes that have used the name announce it as a shared record, and some of those are asked too. Every lookup updates
 * the members that were behind. Thread-safe.
 */
final class NameExchange implements AutoCloseable {
    private static final FoldedLog log = FoldedLog.of(NameExchange.class);

    /** How long a member holds a query that waits. */
    static final Duration HELD = Duration.ofSeconds(10);

    private static final Duration RETRY_PAUSE = Duration.ofMillis(200);
    private static final int KEEPERS = 5;
    private static final int USERS = 4;
    private static final int COPIES_MAX = 64;

    /** Waiting queries to one member. They share a connection with the ring's messages, which allows 64 calls. */
    private static final int WATCHES_MAX = 16;

    private final RingNode ring;
    private final Timeouts timeouts;
    private final String cluster;
    private final Predicate<MemberId> isTrusted;
    private final NameRecords records;
    private final SharedRecords shared;
    private final Solitude solitude;
    private final ExecutorService threads =
            Executors.newThreadPerTaskExecutor(Thread.ofVirtual().name("names").factory());
    private final Set<Watch> watches = new HashSet<>();

    private record Watch(MemberId member, String name) {}

    private record Answer(Member member, long stamp) {}

    NameExchange(PublishedNames.Parts parts, NameRecords records) {
        this.timeouts = parts.ring().timeouts();
        this.ring = parts.ring();
        this.cluster = parts.cluster();
        this.isTrusted = parts.isTrusted();
        this.shared = parts.shared();
        this.solitude = parts.solitude();
        this.records = records;
    }

    /** Brings this node's record up to date. False if no other member has answered, unless this node is the whole ring. */
    boolean refresh(String name) throws InterruptedException {
        long endNanos = System.nanoTime() + timeouts.nanos(Wait.NAME_CALL);
        List<Member> members = members(name);
        List<Answer> answers = callAll(members, member -> get(member, name, false));
        // The others refuse a node that has just started, until they have heard of it.
        while (answers.isEmpty() && !solitude.isWholeRing() && endNanos - System.nanoTime() > 0) {
            Thread.sleep(RETRY_PAUSE);
            members = members(name);
            answers = callAll(members, member -> get(member, name, false));
        }
        PublishedVersion newest = records.find(name);
        answers.stream()
                .filter(answer -> answer.stamp < newest.getStamp())
                .forEach(answer -> threads.execute(() -> put(answer.member, newest)));
        return !answers.isEmpty() || solitude.isWholeRing();
    }

    /** Sends a version to other members. False if none has recorded it, unless this node is the whole ring. */
    boolean announce(PublishedVersion version) throws InterruptedException {
        String name = version.getName();
        Stream<Member> copies =
                shared.announcers(CopiedVersions.key(name)).stream().limit(COPIES_MAX);
        return put(others(Stream.concat(members(name).stream(), copies)), version) || solitude.isWholeRing();
    }

    /** Sends a version to the name's keepers, among which no member is drained. False if none has recorded it. */
    boolean handOver(PublishedVersion version) throws InterruptedException {
        return put(others(keepers(version.getName())), version);
    }

    private boolean put(List<Member> members, PublishedVersion version) throws InterruptedException {
        return !callAll(members, member -> put(member, version)).isEmpty();
    }

    /** Makes sure that a query waits at each keeper. A newer version then arrives in the records. */
    synchronized void watch(String name) {
        for (Member member : others(keepers(name))) {
            Watch watch = new Watch(member.id(), name);
            if (watches.add(watch)) {
                boolean waits = watches.stream()
                                .filter(other -> other.member.equals(member.id()))
                                .count()
                        <= WATCHES_MAX;
                threads.execute(() -> {
                    try {
                        var _ = get(member, name, waits);
                    } finally {
                        ended(watch);
                    }
                });
            }
        }
    }

    private synchronized void ended(Watch watch) {
        watches.remove(watch);
    }

    private Stream<Member> keepers(String name) {
        return ring.orderOfEquals(Digest.of(name.getBytes(StandardCharsets.UTF_8)), KEEPERS).stream();
    }

    private List<Member> members(String name) {
        return others(Stream.concat(
                keepers(name), shared.announcers(ImageName.parse(name)).stream().limit(USERS)));
    }

    private List<Member> others(Stream<Member> members) {
        Set<MemberId> seen = new HashSet<>(Set.of(ring.self().id()));
        return members.filter(member -> seen.add(member.id()) && isTrusted.test(member.id()))
                .toList();
    }

    private List<Answer> callAll(List<Member> members, Function<Member, Optional<Answer>> call)
            throws InterruptedException {
        List<Callable<Optional<Answer>>> calls = new ArrayList<>();
        members.forEach(member -> calls.add(() -> call.apply(member)));
        return threads.invokeAll(calls).stream()
                .filter(done -> done.state() == Future.State.SUCCESS)
                .flatMap(done -> done.resultNow().stream())
                .toList();
    }

    private Optional<Answer> get(Member member, String name, boolean waits) {
        NameQuery query = NameQuery.newBuilder()
                .setCluster(cluster)
                .setSender(SwarmEncoder.bytes(ring.self().id()))
                .setName(name)
                .setStamp(records.find(name).getStamp())
                .setWait(waits)
                .build();
        return call(
                member,
                name,
                waits ? HELD.plus(timeouts.of(Wait.NAME_CALL)) : timeouts.of(Wait.NAME_CALL),
                stub -> stub.get(query));
    }

    private Optional<Answer> put(Member member, PublishedVersion version) {
        NameUpdate update = NameUpdate.newBuilder()
                .setCluster(cluster)
                .setSender(SwarmEncoder.bytes(ring.self().id()))
                .setVersion(version)
                .build();
        return call(member, version.getName(), timeouts.of(Wait.NAME_CALL), stub -> stub.put(update));
    }

    private Optional<Answer> call(
            Member member,
            String name,
            Duration timeout,
            Function<MemberNamesGrpc.MemberNamesBlockingStub, NameState> call) {
        Channel channel = ring.channel(member);
        try {
            NameState state = call.apply(MemberNamesGrpc.newBlockingStub(channel)
                    .withDeadlineAfter(timeout.toMillis(), TimeUnit.MILLISECONDS));
            if (state.getNewer().getName().equals(name)) {
                var _ = records.learn(state.getNewer());
            }
            solitude.record(true);
            return Optional.of(new Answer(member, state.getStamp()));
        } catch (IllegalArgumentException e) {
            log.warn("ignored what {} has sent for {}: {}", member.name(), name, e.getMessage());
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() == Status.Code.UNAVAILABLE) {
                ring.discard(channel);
            } else if (e.getStatus().getCode() == Status.Code.INVALID_ARGUMENT) {
                log.warn(
                        "{} has refused {}: {}",
                        member.name(),
                        name,
                        e.getStatus().getDescription());
            }
        }
        return Optional.empty();
    }

    @Override
    public void close() {
        threads.shutdownNow();
    }
}
