package ringpull.catalog.publish.keep;

import com.google.common.collect.Comparators;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.catalog.publish.keep.NameSite.Copied;
import ringpull.catalog.publish.keep.NameWatch.Findings;
import ringpull.catalog.publish.keep.NameWatch.Shortage;
import ringpull.catalog.publish.keep.RingPicture.Presence;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.catalog.publish.record.RecordFiles;
import ringpull.catalog.publish.record.Witnesses;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;
import ringpull.core.limits.FoldedLog;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/**
 * Decides when each name is checked, and which copy is restored next. A name is checked when its record, its pins or one of its nodes
 * has changed, and otherwise once an hour. One thread calls {@link #due} and awaits the checks, and another calls {@link #repair}.
 */
public final class NameLoop {
    private static final FoldedLog log = FoldedLog.of(NameLoop.class);

    private static final Duration PERIOD = Duration.ofHours(1);

    /** While a name is not settled, the pause between its checks doubles within these limits. */
    private static final Duration PAUSE_MIN = Duration.ofSeconds(1);

    private static final Duration PAUSE_MAX = Duration.ofSeconds(30);

    private static final int DIGITS = 12;

    private final NameSite site;
    private final Set<String> woken;
    private final Map<String, Watched> watched = new ConcurrentHashMap<>();

    /** The witnesses of each name that keeps versions. If all of them go, any node that has the record looks after the name. */
    private final Map<String, List<Witnesses.Witness>> witnesses = Caches.map(RecordFiles.FILES_MAX);

    private Map<MemberId, State> states = Map.of();
    private List<Object> ringState = List.of();

    /** What matters about a member. */
    private record State(String name, long epoch, Presence presence, boolean isStaying) {}

    /** @param pause how long after its end the next one may begin */
    private record Repair(Copied result, Set<String> refusers, Duration ended, Duration pause) {}

    /** Times are uptimes. */
    private static final class Watched {
        final NameWatch watch;
        volatile Findings findings = new Findings(Optional.empty(), List.of(), Set.of(), false, Optional.empty(), true);
        volatile Duration dueAt = Duration.ZERO;
        volatile Duration pause = PAUSE_MIN;
        volatile List<MemberId> keepers = List.of();

        /** The last copy of each version that this node has ordered. */
        final Map<Digest, Repair> repairs = new ConcurrentHashMap<>();

        Watched(NameWatch watch) {
            this.watch = watch;
        }
    }

    /** @param woken a concurrent set. Adding a name to it is the same as {@link #wake} */
    public NameLoop(NameSite site, Set<String> woken) {
        this.woken = woken;
        this.site = site;
    }

    /** Has a name checked soon. Thread-safe, and does not block. */
    public void wake(String name) {
        woken.add(name);
    }

    /** Takes note of a record that this node has found or changed. Thread-safe, and does not block. */
    public void note(NameRecord record, MemberId self) {
        List<Witnesses.Witness> members =
                record.kept().isEmpty() ? List.of() : record.witnesses().members();
        witnesses.compute(record.name(), (_, _) -> members.isEmpty() ? null : members);
        if (record.witnesses().contains(self) || isWatching(record.name())) {
            wake(record.name());
        }
    }

    public boolean isWatching(String name) {
        return watched.containsKey(name);
    }

    /** The names that need a {@link #check} now. */
    public List<String> due() {
        if (woken.isEmpty() && watched.isEmpty() && witnesses.isEmpty()) {
            return List.of();
        }
        RingPicture ring = site.ring();
        wakeForChanges(ring);
        for (String name : List.copyOf(woken)) {
            woken.remove(name);
            Watched one = watched.computeIfAbsent(name, _ -> new Watched(new NameWatch(site, name)));
            one.dueAt = Duration.ZERO;
            one.pause = PAUSE_MIN;
        }
        return watched.entrySet().stream()
                .filter(entry -> entry.getValue().dueAt.compareTo(ring.uptime()) <= 0)
                .map(Map.Entry::getKey)
                .sorted()
                .toList();
    }

    private void wakeForChanges(RingPicture ring) {
        Map<MemberId, State> now = new HashMap<>();
        ring.nodes()
                .forEach((id, node) -> now.put(
                        id,
                        new State(
                                node.member().name(),
                                node.member().epoch(),
                                node.absence().presence(),
                                node.isStaying())));
        if (now.equals(states)) {
            return;
        }
        Set<String> changed = new HashSet<>();
        Stream.concat(now.keySet().stream(), states.keySet().stream())
                .filter(id -> !Objects.equals(now.get(id), states.get(id)))
                .forEach(id -> Stream.of(now, states)
                        .flatMap(map -> Stream.ofNullable(map.get(id)))
                        .forEach(state -> changed.add(state.name)));
        // In a small ring, every member is a witness or may become one.
        List<Object> nextRingState = List.of(
                ring.canHaveSecondCopy(),
                Math.min(
                        Witnesses.MAX,
                        now.values().stream().filter(State::isStaying).count()));
        boolean concernsAll = !nextRingState.equals(ringState);
        states = now;
        ringState = nextRingState;
        witnesses.forEach((name, members) -> {
            if (members.stream().noneMatch(witness -> ring.live(witness.id()).isPresent())) {
                wake(name);
            }
        });
        watched.forEach((name, one) -> {
            Findings findings = one.findings;
            if (concernsAll
                    || !findings.shortages().isEmpty()
                    || findings.doubt().isPresent()
                    || findings.nodes().stream().anyMatch(changed::contains)
                    || !one.keepers.equals(keepers(name))) {
                wake(name);
            }
        });
    }

    private List<MemberId> keepers(String name) {
        return site.keepers(name).stream().map(Member::id).toList();
    }

    /** Blocks on other members. Different names may be checked at the same time. */
    public void check(String name) throws InterruptedException {
        Watched one = watched.get(name);
        if (one == null) {
            return;
        }
        boolean isSettled = false;
        one.keepers = keepers(name);
        try {
            one.findings =
                    one.watch.check(one.repairs.values().stream().flatMap(repair -> repair.result.holders().stream()));
            isSettled = one.findings.isSettled();
        } catch (IOException e) {
            log.warn("cannot update the record or the pins of {}: {}", name, e.toString());
        }
        List<Shortage> shortages = one.findings.shortages();
        one.repairs
                .keySet()
                .removeIf(root ->
                        shortages.stream().noneMatch(shortage -> shortage.root().equals(root)));
        one.dueAt = site.ring().uptime().plus(isSettled ? one.findings.awaited().orElse(PERIOD) : one.pause);
        one.pause = Comparators.min(one.pause.multipliedBy(2), PAUSE_MAX);
        if (!one.findings.isNeeded()) {
            watched.remove(name);
        }
    }

    /** Has one missing copy made, and blocks until it is on disk. Current versions come first. Returns false if none was due. */
    public boolean repair() throws InterruptedException {
        if (shortages().noneMatch(Shortage::isDue)) {
            return false;
        }
        RingPicture ring = site.ring();
        Optional<Shortage> next = shortages()
                .filter(Shortage::isDue)
                .filter(shortage -> lastRepair(shortage)
                        .filter(last -> last.ended.plus(last.pause).compareTo(shortage.countedAt()) >= 0)
                        .isEmpty())
                .min(Comparator.comparing((Shortage shortage) -> !shortage.isCurrent())
                        .thenComparingInt(shortage -> shortage.copies().size())
                        .thenComparing(Shortage::name));
        if (next.isEmpty()) {
            return false;
        }
        Shortage shortage = next.get();
        // Every member gets its turn before one is asked again.
        Set<String> refusers =
                new HashSet<>(lastRepair(shortage).map(Repair::refusers).orElse(Set.of()));
        List<Member> takers = takers(shortage, refusers);
        if (takers.isEmpty()) {
            refusers.clear();
            takers = takers(shortage, refusers);
        }
        Copied copied = site.copy(shortage.order(), takers, 1);
        refusers.addAll(copied.refusers());
        Duration pause = copied.failure().isEmpty()
                ? Duration.ZERO
                : lastRepair(shortage)
                        .map(Repair::pause)
                        .orElse(Duration.ZERO)
                        .multipliedBy(2)
                        .plus(PAUSE_MAX);
        Repair repair = new Repair(copied, refusers, site.ring().uptime(), Comparators.min(pause, ring.patience()));
        Optional.ofNullable(watched.get(shortage.name())).ifPresent(one -> one.repairs.put(shortage.root(), repair));
        wake(shortage.name());
        return true;
    }

    private List<Member> takers(Shortage shortage, Set<String> except) {
        List<Member> all = site.takers(shortage.name()).stream()
                .filter(taker -> !except.contains(taker.name()))
                .toList();
        return Placement.choose(all, shortage.copies(), site.cachers(shortage.root()), 1);
    }

    private Optional<Repair> lastRepair(Shortage shortage) {
        return Optional.ofNullable(watched.get(shortage.name())).map(one -> one.repairs.get(shortage.root()));
    }

    private Stream<Shortage> shortages() {
        return watched.values().stream().flatMap(one -> one.findings.shortages().stream());
    }

    /** The number of kept versions without any copy, or else with too few. */
    public long count(boolean areLost) {
        return shortages().filter(shortage -> shortage.isLost() == areLost).count();
    }

    /** Never blocks. */
    public List<Problem> problems() {
        List<Problem> problems = new ArrayList<>();
        watched.entrySet().stream().sorted(Map.Entry.comparingByKey()).forEach(entry -> {
            String name = entry.getKey();
            Findings findings = entry.getValue().findings;
            findings.doubt()
                    .ifPresent(doubt -> problems.add(new Problem(
                            ProblemType.NAME_IN_DOUBT,
                            name,
                            (doubt.isRefused()
                                            ? "this node refuses " + name
                                            : "this node may give an old version of " + name)
                                    + ", because " + doubt.why())));
            List<Shortage> lost =
                    findings.shortages().stream().filter(Shortage::isLost).toList();
            List<Shortage> few = findings.shortages().stream()
                    .filter(shortage -> !shortage.isLost())
                    .toList();
            if (!lost.isEmpty()) {
                problems.add(new Problem(
                        ProblemType.VERSION_LOST,
                        name,
                        "no live node has a copy of " + name + " (" + describe(lost)
                                + "): start a node that has it, publish it again, or give it up with ringpull unpin"
                                + " --everywhere " + name + "@VERSION"));
            }
            if (!few.isEmpty()) {
                problems.add(new Problem(
                        ProblemType.COPIES_MISSING,
                        name,
                        name + " lacks copies (" + describe(few) + "): "
                                + few.stream()
                                        .flatMap(shortage ->
                                                lastRepair(shortage).flatMap(last -> last.result.failure()).stream())
                                        .findFirst()
                                        .map(why -> "restoring them has failed, and is tried again: " + why)
                                        .orElse("the ring replaces them ten minutes after their node has gone,"
                                                + " or at once after ringpull members --forget")));
            }
        });
        return problems;
    }

    private static String describe(List<Shortage> shortages) {
        return shortages.stream()
                        .limit(3)
                        .map(one -> (one.isCurrent() ? "the current version " : "version ")
                                + one.root().hex().substring(0, DIGITS)
                                + (one.isLost() ? "" : " has " + one.copies().size() + " of " + one.wanted()))
                        .collect(Collectors.joining(", "))
                + (shortages.size() > 3 ? ", ..." : "");
    }
}
