package ringpull.cluster.home;

import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import ringpull.cluster.home.HomeAnswers.Notice;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.ImageName;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Periodic;
import ringpull.core.limits.Tasks;
import ringpull.v1.SwarmGrpc;
import ringpull.v1.SwarmNotice;

/**
 * Sends notices, and repeats them for the members that have not acknowledged them. An unreachable member costs one call per round,
 * however many notices it has missed. A late notice cannot undo a newer verdict, because its age includes the delay. Thread-safe.
 */
final class Notices implements AutoCloseable {
    private static final FoldedLog log = FoldedLog.of(Notices.class);

    /** Members that are sent a notice at the same time. */
    static final int AT_ONCE = 16;

    static final Duration RETRY_PERIOD = Duration.ofSeconds(5);

    /** After this time a member rechecks its access with the origin anyway. */
    static final Duration RETRIED_FOR = Duration.ofMinutes(15);

    /** Notices that wait for a retry. The oldest is dropped first, but a broadcast only if there is no other. */
    static final int WAITING_MAX = 256;

    interface Sender {
        /** Returns false if the notice must be sent again. It has been waiting since {@code sinceNanos}. */
        boolean send(MemberId member, Notice notice, long sinceNanos) throws InterruptedException;
    }

    private record Key(ImageName name, String credential, boolean broadcast) {}

    private record Delivery(Notice notice, long sinceNanos, Set<MemberId> missing) {}

    private final Sender sender;
    private final LongSupplier nanoClock;
    private final SequencedMap<Key, Delivery> waiting = new LinkedHashMap<>();
    private final Periodic timer = Periodic.virtual("notices");

    Notices(Sender sender, LongSupplier nanoClock, Duration retryPeriod) {
        this.sender = sender;
        this.nanoClock = nanoClock;
        timer.start(retryPeriod, this::retry);
    }

    /** Returns false instead of failing if the member rejects the notice, because a retry would not help. */
    static boolean announce(SwarmGrpc.SwarmBlockingStub member, SwarmNotice notice) {
        try {
            var _ = member.announce(notice);
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() != Status.Code.INVALID_ARGUMENT) {
                throw e;
            }
            return false;
        }
        return true;
    }

    /** Blocks for the first attempt only. */
    void send(Notice notice, Collection<MemberId> receivers) throws InterruptedException {
        Delivery delivery = new Delivery(notice, nanoClock.getAsLong(), ConcurrentHashMap.newKeySet());
        delivery.missing.addAll(receivers);
        deliver(List.of(delivery), receivers);
        keep(delivery);
    }

    private synchronized void keep(Delivery delivery) {
        Notice notice = delivery.notice;
        Key key = new Key(notice.name(), notice.reader().credential(), notice.broadcast());
        Delivery old = waiting.get(key);
        if (old == null || delivery.sinceNanos - old.sinceNanos >= 0) {
            waiting.putLast(key, delivery);
        }
        if (unfinished().size() > WAITING_MAX) {
            Key dropped = waiting.keySet().stream()
                    .filter(other -> !other.broadcast)
                    .findFirst()
                    .orElseGet(waiting.sequencedKeySet()::getFirst);
            waiting.remove(dropped);
            log.warn(
                    "some nodes may miss that access to {} changed: too many notices wait for a retry",
                    dropped.name.source());
        }
    }

    private synchronized List<Delivery> unfinished() {
        long nowNanos = nanoClock.getAsLong();
        waiting.values()
                .removeIf(delivery ->
                        delivery.missing.isEmpty() || nowNanos - delivery.sinceNanos >= RETRIED_FOR.toNanos());
        return List.copyOf(waiting.values());
    }

    void retry() throws InterruptedException {
        List<Delivery> deliveries = unfinished();
        if (!deliveries.isEmpty()) {
            deliver(
                    deliveries,
                    deliveries.stream()
                            .flatMap(delivery -> delivery.missing.stream())
                            .collect(Collectors.toSet()));
        }
    }

    private void deliver(List<Delivery> deliveries, Collection<MemberId> members) throws InterruptedException {
        var _ = Tasks.inParallel("notice", AT_ONCE, members, member -> () -> {
            for (Delivery delivery : deliveries) {
                if (delivery.missing.contains(member) && !sender.send(member, delivery.notice, delivery.sinceNanos)) {
                    return false;
                }
                delivery.missing.remove(member);
            }
            return true;
        });
    }

    @Override
    public void close() {
        timer.close();
    }
}
