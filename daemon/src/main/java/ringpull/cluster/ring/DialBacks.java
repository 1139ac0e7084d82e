package ringpull.cluster.ring;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import ringpull.core.limits.Wait;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/**
 * Checks that members are reachable. A joining node asks its seed to dial both of its ports, and retries periodically
 * until the check succeeds. The first node of a ring asks a member that has joined it.
 */
final class DialBacks {

    /** Retry interval after a failed check. */
    static final long RETRY_NANOS = 30 * Time.SECONDS;

    /** Maximum number of members that this node dials back concurrently. */
    static final int DIALS_AT_ONCE = 16;

    private final Map<Long, Dial> dials = new HashMap<>();
    private final Time time;
    private final Outbox outbox;
    private final Peers peers;
    private final Exchanges exchanges;
    private List<Address> checker = List.of();
    private long dueAtNanos = Time.NEVER;
    private String problem = "";
    private long lastDialId;
    private boolean isChecking;
    private boolean isAwaited;

    DialBacks(Time time, Outbox outbox, Peers peers, Exchanges exchanges) {
        this.time = time;
        this.outbox = outbox;
        this.peers = peers;
        this.exchanges = exchanges;
    }

    private record Dial(long exchange, Rumor asker, long untilNanos) {}

    /** Returns why peers cannot connect to this node, or an empty string. */
    String problem() {
        return problem;
    }

    /** Schedules a dial-back check through this seed, if it is the first one that responded. */
    void joinedThrough(List<Address> seed) {
        if (checker.isEmpty()) {
            checker = seed;
            dueAtNanos = time.nowNanos();
        }
    }

    private int find(Rumor asker) {
        int member = peers.table().find(asker.id());
        boolean counts = member != MemberNumbers.NONE
                && peers.table().counts(member)
                && peers.table().member(member).epoch() == asker.epoch();
        return counts ? member : MemberNumbers.NONE;
    }

    long wakeAtNanos() {
        long at = dueAtNanos;
        for (Dial dial : dials.values()) {
            at = Math.min(at, dial.untilNanos);
        }
        return at;
    }

    void tick() {
        dials.values().removeIf(dial -> time.nowNanos() >= dial.untilNanos);
        if (checker.isEmpty() && peers.self().eligible() && pickChecker()) {
            dueAtNanos = time.nowNanos();
        }
        if (time.nowNanos() >= dueAtNanos) {
            check();
        }
    }

    /** Starts a check unless one is running, and reports its result. */
    void checkNow() {
        isAwaited = true;
        if (checker.isEmpty() && !pickChecker()) {
            ended(Optional.empty());
        } else if (!isChecking) {
            check();
        }
    }

    private boolean pickChecker() {
        if (peers.table().liveCount() > 0) {
            peers.randomMembers()
                    .pick(1, peer -> true)
                    .forEach(peer ->
                            checker = Rumor.controlAddresses(peers.table().member(peer)));
        }
        return !checker.isEmpty();
    }

    private void check() {
        isChecking = true;
        dueAtNanos = time.nowNanos() + RETRY_NANOS;
        exchanges.ask(
                checker,
                new MessageBody.Check(),
                Bundle.empty(),
                time.timeouts().nanos(Wait.DIAL_BACK_RESULT),
                new Exchanges.Reply() {
                    @Override
                    public void answered(GossipMessage message) {
                        if (message.body() instanceof MessageBody.Checked checked) {
                            problem = checked.problem();
                            dueAtNanos = problem.isEmpty() ? Time.NEVER : dueAtNanos;
                            ended(Optional.of(problem));
                        } else {
                            ended(Optional.empty());
                        }
                    }

                    @Override
                    public void failed(String reason) {
                        pickChecker(); // the checking member may be gone
                        ended(Optional.empty());
                    }
                });
    }

    private void ended(Optional<String> result) {
        isChecking = false;
        if (isAwaited) {
            isAwaited = false;
            outbox.add(new RingEffect.PortsChecked(result));
        }
    }

    /** Handles a peer's request to have its ports dialled. */
    void dial(long exchange, Rumor asker) {
        boolean known = find(asker) != MemberNumbers.NONE;
        boolean busy = dials.size() >= DIALS_AT_ONCE
                || dials.values().stream().anyMatch(dial -> dial.asker.id().equals(asker.id()));
        if (!known || busy) {
            exchanges.refuse(exchange, busy ? "too many reachability checks are running" : "not a member");
            return;
        }
        long dial = ++lastDialId;
        dials.put(
                dial,
                new Dial(exchange, asker, time.nowNanos() + time.timeouts().nanos(Wait.DIAL_BACK_RESULT)));
        GossipMessage ping = exchanges.message(new MessageBody.Ping(), Bundle.empty());
        outbox.add(new RingEffect.DialBack(dial, asker.member(), ping));
    }

    void dialled(RingEvent.Dialled found) {
        Dial dial = dials.remove(found.dial());
        if (dial == null) {
            return;
        }
        String text = RingLimits.sanitized(found.problem());
        int asker = find(dial.asker);
        if (asker != MemberNumbers.NONE) {
            peers.known()
                    .problem(
                            asker,
                            new Problem(
                                    found.isDataPortClosed()
                                            ? ProblemType.DATA_PORT_UNREACHABLE
                                            : ProblemType.PORT_UNREACHABLE,
                                    text));
        }
        exchanges.answer(dial.exchange, dial.asker, new MessageBody.Checked(text));
    }
}
