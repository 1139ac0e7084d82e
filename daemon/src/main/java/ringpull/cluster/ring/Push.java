package ringpull.cluster.ring;

import ringpull.core.limits.Wait;

/** Sends pending gossip promptly, instead of waiting for the next probe to carry it. */
final class Push {
    /** Number of members that each push goes to. */
    static final int TARGETS_PER_PUSH = 2;

    /** One in this many messages goes to a random member instead of a neighbour. */
    static final int NTH_TO_ANYONE = 10;

    private final Time time;
    private final Peers peers;
    private final GossipQueue news;
    private final Exchanges exchanges;
    private final Prober prober;
    private final Contacts contacts;
    private long dueAtNanos = Time.NEVER;
    private long pushedAtNanos = -Time.NEVER;
    private long targetCount;

    Push(Time time, Peers peers, GossipQueue news, Exchanges exchanges, Prober prober, Contacts contacts) {
        this.time = time;
        this.peers = peers;
        this.news = news;
        this.exchanges = exchanges;
        this.prober = prober;
        this.contacts = contacts;
    }

    long wakeAtNanos() {
        return dueAtNanos;
    }

    /** Schedules a push if gossip is pending. Called after every event. */
    void schedule() {
        if (news.isEmpty()) {
            dueAtNanos = Time.NEVER;
        } else if (dueAtNanos > time.nowNanos() + time.pushIntervalNanos(true)) {
            dueAtNanos = Math.min(
                    dueAtNanos,
                    Math.max(
                            time.nowNanos() + time.pushDelayNanos(),
                            pushedAtNanos + time.pushIntervalNanos(news.hasRefutation())));
        }
    }

    void tick() {
        if (time.nowNanos() >= dueAtNanos && !news.isEmpty()) {
            pushedAtNanos = time.nowNanos();
            dueAtNanos = Time.NEVER;
            for (int i = 0; i < TARGETS_PER_PUSH; i++) {
                int member = target();
                if (member != MemberNumbers.NONE
                        && peers.table().isKnown(member)
                        && peers.table().counts(member)) {
                    exchanges.ask(
                            member, new MessageBody.Ping(), time.timeouts().nanos(Wait.PROBE), pushTo(member));
                }
            }
        }
    }

    private int target() {
        int contact = contacts.anyForNews(time.nowNanos());
        if (contact != MemberNumbers.NONE
                && peers.table().isKnown(contact)
                && peers.table().status(contact) == Membership.Status.ALIVE) {
            return contact;
        }
        return ++targetCount % NTH_TO_ANYONE == 0
                ? peers.randomMembers().any()
                : peers.neighbours().any();
    }

    /** Returns a callback that schedules a probe of the member if the push fails. */
    private Exchanges.Reply pushTo(int member) {
        return new Exchanges.Reply() {
            @Override
            public void answered(GossipMessage message) {}

            @Override
            public void failed(String reason) {
                prober.probeSoon(member);
            }
        };
    }
}
