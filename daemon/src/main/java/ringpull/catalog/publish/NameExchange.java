package ringpull.catalog.publish;

import com.google.protobuf.ByteString;
import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Collectors;
import ringpull.catalog.publish.keep.NameReply;
import ringpull.catalog.publish.keep.RingPicture.Absence;
import ringpull.catalog.publish.keep.RingPicture.Presence;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.catalog.publish.record.NameRecords;
import ringpull.catalog.publish.record.NameVersion;
import ringpull.catalog.publish.record.RecordCodec;
import ringpull.catalog.publish.record.Witnesses;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.cluster.swarm.wire.SwarmDecoder;
import ringpull.cluster.swarm.wire.SwarmEncoder;
import ringpull.core.blob.Digest;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Wait;
import ringpull.v1.MemberNamesGrpc;
import ringpull.v1.NameQuery;
import ringpull.v1.NameState;
import ringpull.v1.NameUpdate;

/** The calls to other members about names. The record in each reply is merged into this node's. Thread-safe. */
final class NameExchange implements AutoCloseable {
    private static final FoldedLog log = FoldedLog.of(NameExchange.class);

    /** How long a member holds a query that waits. */
    static final Duration HELD = Duration.ofSeconds(10);

    /** Waiting queries to one member. They share a connection with the ring's messages, which allows 64 calls. */
    private static final int WATCHES_MAX = 16;

    private final PublishedNames.Parts parts;
    private final RingNode ring;
    private final NameRecords records;
    private final ExecutorService threads =
            Executors.newThreadPerTaskExecutor(Thread.ofVirtual().name("names").factory());
    private final Set<Watch> watches = new HashSet<>();

    private record Watch(MemberId member, String name) {}

    private interface Call extends Function<MemberNamesGrpc.MemberNamesBlockingStub, NameState> {}

    NameExchange(PublishedNames.Parts parts, NameRecords records) {
        this.parts = parts;
        this.ring = parts.ring();
        this.records = records;
    }

    List<NameReply> ask(List<Member> members, String name, boolean listsPins) throws InterruptedException {
        NameRecord known = records.find(name);
        NameQuery query = query(known).setListsPins(listsPins).build();
        return callAll(members, known, stub -> stub.get(query));
    }

    List<NameReply> send(List<Member> members, NameRecord record) throws InterruptedException {
        NameUpdate update = NameUpdate.newBuilder()
                .setCluster(parts.cluster())
                .setSender(SwarmEncoder.bytes(ring.self().id()))
                .setVersion(RecordCodec.encode(record))
                .build();
        return callAll(members, record, stub -> stub.put(update));
    }

    /** Makes sure that a query waits at each of these members. A newer version then arrives in the records. */
    synchronized void watch(List<Member> members, String name) {
        for (Member member : members) {
            Watch watch = new Watch(member.id(), name);
            if (isOther(member) && watches.add(watch)) {
                boolean waits = watches.stream()
                                .filter(other -> other.member.equals(member.id()))
                                .count()
                        <= WATCHES_MAX;
                threads.execute(() -> {
                    try {
                        NameRecord known = records.find(name);
                        NameQuery query = query(known).setWait(waits).build();
                        var _ = call(member, known, waits ? HELD : Duration.ZERO, stub -> stub.get(query));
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

    private NameQuery.Builder query(NameRecord known) {
        return NameQuery.newBuilder()
                .setCluster(parts.cluster())
                .setSender(SwarmEncoder.bytes(ring.self().id()))
                .setName(known.name())
                .setStamp(known.stamp())
                .setFingerprint(RecordCodec.fingerprint(known));
    }

    private boolean isOther(Member member) {
        return !member.id().equals(ring.self().id()) && parts.isTrusted().test(member.id());
    }

    private List<NameReply> callAll(List<Member> members, NameRecord known, Call call) throws InterruptedException {
        List<Callable<Optional<NameReply>>> calls = members.stream()
                .filter(this::isOther)
                .<Callable<Optional<NameReply>>>map(member -> () -> call(member, known, Duration.ZERO, call))
                .toList();
        return threads.invokeAll(calls).stream()
                .filter(done -> done.state() == Future.State.SUCCESS)
                .flatMap(done -> done.resultNow().stream())
                .toList();
    }

    private Optional<NameReply> call(Member member, NameRecord known, Duration held, Call call) {
        Channel channel = ring.channel(member);
        try {
            NameState state = call.apply(MemberNamesGrpc.newBlockingStub(channel)
                    .withDeadlineAfter(
                            held.plus(ring.timeouts().of(Wait.NAME_CALL)).toMillis(), TimeUnit.MILLISECONDS));
            NameRecord theirs = state.getStamp() == known.stamp() ? known : NameRecord.unknown(known.name());
            if (state.getNewer().getName().equals(known.name())) {
                theirs = RecordCodec.decode(state.getNewer());
                var _ = records.learn(theirs);
            }
            return Optional.of(
                    state.getStanding() == NameState.Standing.UNKNOWN
                            ? guess(member, records.find(known.name()), state.getStamp())
                            : decode(member, theirs, state));
        } catch (IllegalArgumentException e) {
            log.warn("ignored what {} has sent for {}: {}", member.name(), known.name(), e.getMessage());
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() == Status.Code.UNAVAILABLE) {
                ring.discard(channel);
            } else if (e.getStatus().getCode() == Status.Code.INVALID_ARGUMENT) {
                log.warn(
                        "{} has refused {}: {}",
                        member.name(),
                        known.name(),
                        e.getStatus().getDescription());
            }
        }
        return Optional.empty();
    }

    /**
     * A member of 0.9.0 tells only its newest stamp. Its inventory stands in for its pins, so that no further copy is made, but no node
     * releases its own for it.
     */
    private NameReply guess(Member member, NameRecord own, long stamp) {
        boolean hasCopies = parts.shared().announcers(VersionPins.key(own.name())).stream()
                .anyMatch(other -> other.id().equals(member.id()));
        Set<Digest> held = own.kept().stream()
                .filter(version -> hasCopies || version.publisher().equals(member.name()))
                .map(NameVersion::root)
                .filter(root -> ring.holders(root).stream()
                        .anyMatch(holder -> holder.member().id().equals(member.id())))
                .collect(Collectors.toSet());
        NameRecord theirs = stamp == own.stamp() ? own : NameRecord.unknown(own.name());
        return new NameReply(member, theirs, true, NameState.Standing.UNKNOWN, held, held, Map.of());
    }

    private static NameReply decode(Member member, NameRecord record, NameState state) {
        Map<MemberId, Absence> sightings = new HashMap<>();
        state.getSightingsList().stream()
                .limit(Witnesses.MAX)
                .forEach(seen -> sightings.put(
                        SwarmDecoder.member(seen.getId()),
                        new Absence(
                                seen.getHasStopped() ? Presence.STOPPED : Presence.VANISHED,
                                Duration.ofMillis(seen.getAgoMs()))));
        return new NameReply(
                member,
                record,
                !state.getIsUnsaved(),
                state.getStanding(),
                roots(state.getPinnedRootsList()),
                roots(state.getBorrowedRootsList()),
                sightings);
    }

    private static Set<Digest> roots(List<String> sent) {
        return sent.stream().limit(NameRecord.VERSIONS_MAX).map(Digest::parse).collect(Collectors.toSet());
    }

    /** @param fingerprint of the sender's record; empty if it has told only the stamp */
    static NameState encode(NameReply reply, long stamp, ByteString fingerprint) {
        NameRecord record = reply.record();
        NameState.Builder state = NameState.newBuilder()
                .setStamp(record.stamp())
                .setStanding(reply.standing())
                .setIsUnsaved(!reply.isSaved());
        if (record.isKnown()
                && (fingerprint.isEmpty()
                        ? record.stamp() > stamp
                        : !fingerprint.equals(RecordCodec.fingerprint(record)))) {
            state.setNewer(RecordCodec.encode(record));
        }
        reply.pinned().forEach(root -> state.addPinnedRoots(root.toString()));
        reply.borrowed().forEach(root -> state.addBorrowedRoots(root.toString()));
        reply.sightings()
                .forEach((id, seen) -> state.addSightingsBuilder()
                        .setId(SwarmEncoder.bytes(id))
                        .setHasStopped(seen.presence() == Presence.STOPPED)
                        .setAgoMs(seen.lasted().toMillis()));
        return state.build();
    }

    @Override
    public void close() {
        threads.shutdownNow();
    }
}
