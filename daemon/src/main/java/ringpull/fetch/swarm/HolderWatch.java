package ringpull.fetch.swarm;

import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import ringpull.cluster.ring.Holders.Holder;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Restriction;
import ringpull.cluster.swarm.HolderSet;
import ringpull.cluster.swarm.SwarmEvent;
import ringpull.core.limits.RunningTime;
import ringpull.core.limits.Wait;
import ringpull.fetch.verify.LadderVerifier;
import ringpull.store.PartialBlob;

/** Keeps the swarm informed of a blob's holders, including those that are announced during the download. Thread-safe. */
final class HolderWatch {
    private static final int UPDATES_PER_SEARCH_MAX = 32;

    private final SwarmEngine engine;
    private final Arrival arrival;
    private final PullEvents events;
    private final Map<MemberId, Member> members = new ConcurrentHashMap<>();
    private final AtomicBoolean isSearching = new AtomicBoolean();
    private final boolean startedWithHolders;
    private final Predicate<MemberId> hasDelivered;

    /** Holders that left the request for a ladder unanswered. They count as silent until they deliver. */
    private volatile Set<MemberId> silentAtStart = Set.of();

    private int updatesWithoutLadder;
    private HolderSet reported = HolderSet.NONE;

    HolderWatch(
            SwarmEngine engine,
            Arrival arrival,
            PullEvents events,
            List<Holder> holders,
            Predicate<MemberId> hasDelivered) {
        this.hasDelivered = hasDelivered;
        this.engine = engine;
        this.arrival = arrival;
        this.events = events;
        holders.forEach(holder -> members.put(holder.member().id(), holder.member()));
        startedWithHolders = !holders.isEmpty();
    }

    /** Returns a holder that the swarm was told about. */
    Member member(MemberId id) {
        return Objects.requireNonNull(members.get(id), "not a holder");
    }

    /** Whether a holder has a rate limit for uploads. */
    boolean areLimited() {
        return engine.ring().with(Restriction.LIMITED).stream().anyMatch(members::containsKey);
    }

    /**
     * The holders for the start of a pull, none of them marked as silent. The first report to the home must mention holders:
     * otherwise the home expects this node to read from finished pullers, and those include the silent holder.
     */
    HolderSet initial() {
        return withSilent(Set.of());
    }

    private HolderSet withSilent(Set<MemberId> silent) {
        Map<MemberId, Integer> distances = new HashMap<>();
        members.forEach((id, member) -> distances.put(id, engine.ring().distance(member)));
        return new HolderSet(distances, fingerprint(), silent);
    }

    private Set<MemberId> silent() {
        return members.values().stream()
                .filter(member -> engine.transport().isSilent(member.dataAddress())
                        || (silentAtStart.contains(member.id()) && !hasDelivered.test(member.id())))
                .map(Member::id)
                .collect(Collectors.toSet());
    }

    /** Whether every holder was silent at the last update. */
    synchronized boolean areSilent() {
        return !members.isEmpty() && reported.silent().size() == members.size();
    }

    /** Requests the ladder from the holders with which the download starts. Blocks. */
    void findFirstLadder(PartialBlob partial, List<Holder> holders) throws IOException, InterruptedException {
        RunningTime.Stopwatch watch = engine.timeouts().clock().start();
        arrival.findLadder(partial, holders.stream().map(Holder::member).toList(), false);
        if (arrival.ladder().isEmpty()
                && watch.elapsed().compareTo(engine.timeouts().of(Wait.SILENCE)) >= 0) {
            silentAtStart = Set.of(holders.getFirst().member().id());
        }
    }

    private long fingerprint() {
        return arrival.ladder()
                .filter(engine::mayRelayBy)
                .map(LadderVerifier::fingerprint)
                .orElse(0L);
    }

    /**
     * Adds the announced holders of this file's size. A download that began without holders uses them only with a ladder,
     * because it would otherwise stop passing chunks on. Used by the download thread.
     *
     * @return a search for the ladder that the caller must run in the background, if one is needed
     */
    Optional<SwarmPull.Blocking> update(PartialBlob partial, List<Holder> announced) throws InterruptedException {
        List<Member> holders = announced.stream()
                .filter(holder -> holder.sizeBytes() == partial.sizeBytes())
                .map(Holder::member)
                .toList();
        if (startedWithHolders || fingerprint() != 0) {
            holders.forEach(holder -> members.put(holder.id(), holder));
        }
        publish();
        if (fingerprint() != 0 || holders.isEmpty() || isSearching.get()) {
            return Optional.empty();
        }
        // The pauses between searches double up to a limit.
        int updates = ++updatesWithoutLadder;
        if (Integer.bitCount(updates) != 1 && updates % UPDATES_PER_SEARCH_MAX != 0) {
            return Optional.empty();
        }
        isSearching.set(true);
        return Optional.of(() -> {
            arrival.findLadder(partial, holders, engine.client().statements().areSigned());
            if (fingerprint() != 0) {
                holders.forEach(holder -> members.put(holder.id(), holder));
                publish();
            }
            isSearching.set(false);
        });
    }

    /** Tells the swarm if there are new holders, or the ladder or the silent holders have changed. */
    synchronized void publish() throws InterruptedException {
        if (members.size() != reported.distances().size()
                || fingerprint() != reported.ladder()
                || !silent().equals(reported.silent())) {
            reported = withSilent(silent());
            reported.silent().forEach(engine.client().homes()::noteSilent);
            events.post(new SwarmEvent.HoldersChanged(events.digest(), reported));
        }
    }
}
