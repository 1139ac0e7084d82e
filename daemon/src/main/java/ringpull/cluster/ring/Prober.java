package ringpull.cluster.ring;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import ringpull.cluster.ring.Membership.Status;
import ringpull.core.limits.Wait;

/**
 * SWIM's failure detector. Probes one member per interval, first directly and then through other members, and suspects
 * it if it does not respond. Probes go to neighbours, except that one in {@value #NTH_TO_ANYONE} goes to a random
 * member. The interval and the probe timeouts scale with the local health.
 */
final class Prober {

    /** Number of members asked to probe indirectly. */
    static final int HELPERS = 5;

    /** If this many helpers respond, this node considers itself healthy. */
    private static final int HELPERS_CONFIRMING_HEALTH = 3;

    static final int NTH_TO_ANYONE = 10;

    /** Maximum number of queued out-of-turn probes, and the minimum interval between them. */
    static final int URGENT_MAX = 16;

    private static final long URGENT_INTERVAL_NANOS = 300 * Time.MILLIS;

    /** Rate and burst limit for the suspicions that this node starts or confirms. */
    static final int ACCUSATIONS_PER_SECOND = 1;

    static final int ACCUSATIONS_AT_ONCE = 8;

    /** Time after startup from which this node accuses members even if it is still joining. */
    private static final long ACCUSES_AFTER_NANOS = 10 * Time.SECONDS;

    /** The same delay in a ring of more than {@link Differences#LARGE_RING_MEMBERS} members. */
    private static final long ACCUSES_AFTER_IN_LARGE_RING_NANOS = 60 * Time.SECONDS;

    private final Map<Integer, Probe> probes = new LinkedHashMap<>();
    private final TokenBucket accusations = new TokenBucket(ACCUSATIONS_PER_SECOND, ACCUSATIONS_AT_ONCE);
    private final CharQueue urgent = new CharQueue();
    private final Time time;
    private final Peers peers;
    private final GossipQueue news;
    private final Exchanges exchanges;
    private final Contacts contacts;
    private long dueAtNanos;
    private long urgentDueAtNanos;
    private long probeCount;

    Prober(Time time, Peers peers, GossipQueue news, Exchanges exchanges, Contacts contacts) {
        this.time = time;
        this.peers = peers;
        this.news = news;
        this.exchanges = exchanges;
        this.contacts = contacts;
    }

    /** A probe in progress. */
    private final class Probe implements Exchanges.Reply {
        private final int target;
        private final Rumor targetBefore;
        private final boolean accuses = mayAccuse();
        private final long indirectAtNanos =
                time.nowNanos() + peers.health().stretch(time.timeouts().nanos(Wait.PROBE_DIRECT));
        private final long timeoutAtNanos =
                time.nowNanos() + peers.health().stretch(time.timeouts().nanos(Wait.PROBE));
        private boolean hasAskedOthers;
        private int helpers;
        private int nacks;
        private int inVain;
        private int openQuestions = 1;

        private Probe(int target) {
            this.target = target;
            targetBefore = peers.rumor(target);
        }

        @Override
        public void answered(GossipMessage message) {
            openQuestions--;
            boolean itself = message.sender().id().equals(targetBefore.id());
            if (itself || (message.body() instanceof MessageBody.Probed probed && probed.reached())) {
                if (probes.remove(target, this)) {
                    peers.health().better();
                }
                return;
            }
            if (message.body() instanceof MessageBody.Probed probed) {
                nacks++;
                inVain += probed.inVain() ? 1 : 0;
            }
            wentWrong();
        }

        @Override
        public void failed(String reason) {
            openQuestions--;
            wentWrong();
        }

        private void wentWrong() {
            if (probes.get(target) == this) {
                askOthers();
                boolean nobodyReachesIt = helpers >= HELPERS_CONFIRMING_HEALTH && nacks == helpers;
                if (openQuestions == 0 || nobodyReachesIt) {
                    accuse();
                }
            }
        }

        private void askOthers() {
            if (hasAskedOthers) {
                return;
            }
            hasAskedOthers = true;
            List<Integer> helping = isAccused() || !accuses ? List.of() : helpers();
            helpers = helping.size();
            openQuestions += helpers;
            for (int helper : helping) {
                exchanges.ask(helper, new MessageBody.Probe(targetBefore.id()), timeoutAtNanos - indirectAtNanos, this);
            }
        }

        /** Whether this node has already accused the target, in which case there is nothing more to find out. */
        private boolean isAccused() {
            return peers.suspicions().accusers(target).contains(peers.selfOrdinal());
        }

        /**
         * Picks helpers, preferring neighbours. Any other member needs a handshake, which is the main cost when many
         * members fail at once.
         */
        private List<Integer> helpers() {
            List<Integer> helping = new ArrayList<>();
            int count = peers.neighbours().count();
            int start = count == 0 ? 0 : peers.randomMembers().below(count);
            for (int i = 0; i < count && helping.size() < HELPERS; i++) {
                int neighbour = peers.neighbours().at((start + i) % count);
                if (canHelp(neighbour)) {
                    helping.add(neighbour);
                }
            }
            helping.addAll(peers.randomMembers()
                    .pick(HELPERS - helping.size(), peer -> canHelp(peer) && !helping.contains(peer)));
            return helping;
        }

        private boolean canHelp(int member) {
            return member != target && peers.table().status(member) == Status.ALIVE;
        }

        private void accuse() {
            if (!probes.remove(target, this) || isAccused() || !accuses) {
                return;
            }
            peers.health().worse(helpers > 0 ? Math.max(0, Math.min(helpers, HELPERS_CONFIRMING_HEALTH) - nacks) : 1);
            boolean unchanged = peers.table().isKnown(target)
                    && peers.table().counts(target)
                    && peers.table().member(target).equals(targetBefore.member())
                    && peers.table().incarnation(target) == targetBefore.incarnation();
            if (unchanged && accusations.available(time.nowNanos()) > 0) {
                accusations.spend(1);
                if (peers.accuse(target, peers.selfOrdinal())) {
                    peers.suspicions().calledInVain(target, inVain);
                    news.changed(target, false);
                }
            }
        }
    }

    /**
     * Whether this node may accuse members. When thousands of nodes join at once, all of them respond late. If each
     * then asked five helpers to probe, the new connections alone would keep them slow. A joining node, which has no
     * neighbours to monitor yet, therefore accuses nobody until it has joined or a fixed delay has passed.
     */
    private boolean mayAccuse() {
        boolean large = peers.table().liveCount() > Differences.LARGE_RING_MEMBERS;
        return !contacts.isJoining()
                || time.nowNanos() >= (large ? ACCUSES_AFTER_IN_LARGE_RING_NANOS : ACCUSES_AFTER_NANOS);
    }

    /** Queues an out-of-turn probe of a member that is suspected or failed to answer a call. */
    void probeSoon(int member) {
        if (mayAccuse() && urgent.size() < URGENT_MAX && !probes.containsKey(member)) {
            urgent.add(member);
        }
    }

    /** Handles a suspicion raised by a peer. If the suspect is a neighbour, this node probes it too. */
    void suspected(int member) {
        if (peers.neighbours().contains(member)) {
            probeSoon(member);
        }
    }

    long wakeAtNanos() {
        long at = urgent.size() == 0 ? dueAtNanos : Math.min(dueAtNanos, urgentDueAtNanos);
        for (Probe probe : probes.values()) {
            at = Math.min(at, probe.hasAskedOthers ? probe.timeoutAtNanos : probe.indirectAtNanos);
        }
        return at;
    }

    void tick() {
        if (!probes.isEmpty()) {
            for (Probe probe : List.copyOf(probes.values())) {
                if (time.nowNanos() >= probe.timeoutAtNanos) {
                    probe.accuse();
                } else if (time.nowNanos() >= probe.indirectAtNanos) {
                    probe.askOthers();
                }
            }
        }
        if (urgent.size() > 0 && time.nowNanos() >= urgentDueAtNanos) {
            urgentDueAtNanos = time.nowNanos() + URGENT_INTERVAL_NANOS;
            start(urgent.peek());
            urgent.remove();
        }
        if (time.nowNanos() >= dueAtNanos) {
            long intervalNanos = peers.health().stretch(time.timeouts().nanos(Wait.PROBE_INTERVAL));
            dueAtNanos = Math.max(dueAtNanos, time.nowNanos() - intervalNanos) + intervalNanos;
            start(next());
        }
    }

    private int next() {
        probeCount++;
        int contact = mayAccuse() ? MemberNumbers.NONE : contacts.any();
        if (contact != MemberNumbers.NONE) {
            return contact;
        }
        return probeCount % NTH_TO_ANYONE == 0
                ? peers.randomMembers().any()
                : peers.neighbours().nextToProbe();
    }

    private void start(int member) {
        boolean live = member != MemberNumbers.NONE
                && peers.table().isKnown(member)
                && peers.table().counts(member);
        if (!live || probes.containsKey(member)) {
            return;
        }
        Probe probe = new Probe(member);
        probes.put(member, probe);
        exchanges.ask(
                member,
                new MessageBody.Ping(),
                peers.health().stretch(time.timeouts().nanos(Wait.PROBE)),
                probe);
    }

    /** Probes the target on behalf of a member that could not reach it. */
    void probeForOther(long exchange, Rumor asker, MemberId id) {
        int target = peers.table().find(id);
        if (target == MemberNumbers.NONE
                || target == peers.selfOrdinal()
                || !peers.table().counts(target)) {
            exchanges.answer(exchange, asker, new MessageBody.Probed(peers.isSelf(id), false));
            return;
        }
        exchanges.ask(
                target, new MessageBody.Ping(), time.timeouts().nanos(Wait.PROBE_FOR_OTHER), new Exchanges.Reply() {
                    @Override
                    public void answered(GossipMessage message) {
                        exchanges.answer(
                                exchange,
                                asker,
                                new MessageBody.Probed(message.sender().id().equals(id), false));
                    }

                    @Override
                    public void failed(String reason) {
                        exchanges.answer(exchange, asker, new MessageBody.Probed(false, true));
                    }
                });
    }
}
