package ringpull.api.diagnose;

import io.grpc.Status;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import ringpull.cluster.peer.PeerTransports;
import ringpull.cluster.ring.Holders;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.Restriction;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.store.BlobStore;
import ringpull.transport.Transport;
import ringpull.v1.SpeedReply;

/**
 * Runs {@code doctor --speed}: measures each step of a download from another member, one after the other.
 *
 * @param download this node's rate limit, which the test itself ignores
 * @param isCertified whether the ring has a secret or certificates
 */
public record SpeedCheckup(
        Membership ring,
        Holders restrictions,
        Transport transports,
        RateLimiter download,
        BlobStore store,
        boolean isCertified,
        Timeouts timeouts) {
    private static final Duration TRANSPORT_PERIOD = Duration.ofSeconds(2);
    private static final Duration LOCAL_PERIOD = Duration.ofSeconds(1);

    SpeedReply run(Member holder) throws InterruptedException {
        String node = holder.name();
        boolean usesTls = isCertified && !PeerTransports.isPlain(holder);
        List<SpeedReply.Stage.Builder> stages = new ArrayList<>();
        boolean isLimited = restrictions.with(Restriction.LIMITED).contains(holder.id());
        for (Transport transport : transports.parts()) {
            if (isLimited && !transport.name().equals("tcp")) {
                stages.add(SpeedReply.Stage.newBuilder()
                        .setName(transport.name())
                        .setNote("not used, because " + node + " has [limits] upload"));
            } else if (PeerTransports.serves(holder, transport.name())) {
                SpeedReply.Stage.Builder stage =
                        new TransportSpeed(transport, holder).measure(TRANSPORT_PERIOD, timeouts.of(Wait.ADMIN_CALL));
                boolean isEncrypted = usesTls && transport.name().equals("tcp");
                stages.add(
                        stage.getFailed() ? stage : stage.setNote("from " + node + (isEncrypted ? ", with TLS" : "")));
            } else {
                stages.add(SpeedReply.Stage.newBuilder()
                        .setName(transport.name())
                        .setNote(node + " does not offer it: run ringpull doctor there"));
            }
        }
        LocalSpeed local = new LocalSpeed(LOCAL_PERIOD);
        stages.add(LocalSpeed.link(ring.self().dataAddress().getAddress()));
        if (usesTls) {
            stages.add(local.cipher());
        }
        stages.add(local.hashing());
        stages.add(local.disk(store));
        if (download.isLimited()) {
            stages.add(SpeedReply.Stage.newBuilder()
                    .setName("download_limit")
                    .setBytesPerSecond(4L * download.piece(Integer.MAX_VALUE)) // a piece takes a quarter of a second
                    .setNote("[limits] download"));
        }
        return SpeedLimit.of(
                ring.self().name(),
                node,
                stages.stream().map(SpeedReply.Stage.Builder::build).toList(),
                isLimited);
    }

    Member member(String name) {
        if (name.equals(ring.self().name())) {
            throw Status.INVALID_ARGUMENT
                    .withDescription(name + " is this node: name another one from ringpull members")
                    .asRuntimeException();
        }
        return holder(member -> member.name().equals(name), "no live node is named " + name);
    }

    Member caller(String id) {
        return holder(member -> member.id().hex().equals(id), "it does not know this node as a live member");
    }

    private Member holder(Predicate<Member> isWanted, String ifAbsent) {
        Member member = ring.members().stream()
                .filter(state -> state.status().counts() && isWanted.test(state.member()))
                .map(Membership.MemberState::member)
                .findFirst()
                .orElseThrow(() -> Status.NOT_FOUND
                        .withDescription(ifAbsent + ": see ringpull members")
                        .asRuntimeException());
        if (restrictions.with(Restriction.PAUSED).contains(member.id())) {
            throw Status.FAILED_PRECONDITION
                    .withDescription(member.name() + " is paused, and the test would load it: use another node, or run"
                            + " ringpull resume there")
                    .asRuntimeException();
        }
        return member;
    }
}
