package ringpull.cluster.ring;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.Membership.Status;

/** Tracks pending requests to other members, and builds the responses to their requests. */
final class Exchanges {
    /** Maximum number of pending calls. Further calls fail immediately. */
    static final int CALLS_MAX = 1_024;

    /** Extra time after the timeout for the driver to report a call's result. After that, the call counts as failed. */
    private static final long GRACE_NANOS = 5 * Time.SECONDS;

    private static final long SWEEP_INTERVAL_NANOS = Time.SECONDS;

    private final Map<Long, Waiting> waiting = new LinkedHashMap<>();
    private final String cluster;
    private final Time time;
    private final Outbox outbox;
    private final Peers peers;
    private final GossipQueue news;
    private long lastCallId;
    private long sweepDueAtNanos;

    Exchanges(String cluster, Time time, Outbox outbox, Peers peers, GossipQueue news) {
        this.cluster = cluster;
        this.time = time;
        this.outbox = outbox;
        this.peers = peers;
        this.news = news;
    }

    /** Receives the result of a call. Exactly one of the two methods is called, once. */
    interface Reply {
        void answered(GossipMessage message);

        /** @param reason a phrase to follow the member's name, such as "does not answer in time" */
        void failed(String reason);
    }

    static final Reply IGNORED = new Reply() {
        @Override
        public void answered(GossipMessage message) {}

        @Override
        public void failed(String reason) {}
    };

    private record Waiting(Reply reply, long untilNanos) {}

    /** Sends a request with piggybacked gossip. A suspect is told that it is suspected (Lifeguard's buddy system). */
    void ask(int member, MessageBody body, long timeoutNanos, Reply reply) {
        Bundle bundle = news.takeFor(peers.table().member(member));
        if (peers.table().status(member) != Status.ALIVE) {
            bundle.addFirst(peers.claim(member));
        }
        ask(Rumor.controlAddresses(peers.table().member(member)), body, bundle, timeoutNanos, reply);
    }

    void ask(List<Address> to, MessageBody body, Bundle bundle, long timeoutNanos, Reply reply) {
        if (waiting.size() >= CALLS_MAX) {
            reply.failed("was not contacted: too many calls are pending");
            return;
        }
        long call = ++lastCallId;
        waiting.put(call, new Waiting(reply, time.nowNanos() + timeoutNanos + GRACE_NANOS));
        outbox.add(new RingEffect.Call(call, to, message(body, bundle), timeoutNanos));
    }

    /** Removes a pending call and returns its callback for the caller to invoke, or null if the call has ended. */
    @Nullable
    Reply takeReply(long call) {
        Waiting ended = waiting.remove(call);
        return ended == null ? null : ended.reply;
    }

    void failed(long call, String reason) {
        Reply reply = takeReply(call);
        if (reply != null) {
            reply.failed(reason);
        }
    }

    long wakeAtNanos() {
        return waiting.isEmpty() ? Time.NEVER : sweepDueAtNanos;
    }

    void tick() {
        if (time.nowNanos() < sweepDueAtNanos) {
            return;
        }
        sweepDueAtNanos = time.nowNanos() + SWEEP_INTERVAL_NANOS;
        List<Long> overdue = new ArrayList<>();
        waiting.forEach((call, entry) -> {
            if (time.nowNanos() >= entry.untilNanos) {
                overdue.add(call);
            }
        });
        overdue.forEach(call -> failed(call, "does not answer"));
    }

    /** Sends a response with piggybacked gossip. Newer state about the requester itself goes first. */
    void answer(long exchange, Rumor asker, MessageBody body) {
        answer(exchange, asker, body, news.takeFor(asker.member()));
    }

    void answer(long exchange, Rumor asker, MessageBody body, Bundle bundle) {
        int known = peers.table().find(asker.id());
        if (known != MemberNumbers.NONE && peers.rumor(known).newerThan(asker)) {
            if (peers.rumor(known).epoch() == asker.epoch()) {
                bundle.addFirst(peers.claim(known));
            } else {
                bundle.addFirst(peers.rumor(known));
            }
        }
        outbox.add(new RingEffect.Answer(exchange, message(body, bundle)));
    }

    void refuse(long exchange, String reason) {
        outbox.add(new RingEffect.Refuse(exchange, reason));
    }

    GossipMessage message(MessageBody body, Bundle bundle) {
        return new GossipMessage(
                cluster,
                GossipMessage.PROTOCOL,
                0,
                peers.self(),
                peers.health().score(),
                bundle.rumors(),
                bundle.claims(),
                bundle.deaths(),
                bundle.deltas(),
                body);
    }
}
