package ringpull.cluster.ring.wire;

import com.google.common.collect.Comparators;
import io.grpc.Status;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.RingLimits;
import ringpull.cluster.ring.Rumor;
import ringpull.core.blob.Digest;
import ringpull.core.files.WholeFile;
import ringpull.core.limits.FoldedLog;
import ringpull.v1.RosterEntries;
import ringpull.v1.RosterEntries.Departure;

/**
 * The members as operators see them. Gossip forgets absent members in a restart, and tells a new node nothing about them. The roster
 * keeps them in a file, and knows which ones are not expected back. Downloads never use it. Thread-safe.
 */
public final class Roster implements Membership {
    private static final FoldedLog log = FoldedLog.of(Roster.class);

    /** So many entries fit into a message. */
    private static final int SHARED_MAX = 2_048;

    /** The file also says until when the live members were seen. */
    private static final Duration SAVED_AGAIN = Duration.ofHours(1);

    private final RingNode ring;
    private final Path file;
    private final String settings;
    private final InstantSource clock;

    /** Changed under the monitor, which also guards the following fields. */
    private final Map<MemberId, Entry> entries = new ConcurrentHashMap<>();

    private boolean isChanged;
    private Instant savedAt = Instant.EPOCH;

    /**
     * @param status the last known one; a suspect counts as alive
     * @param seen when the member was last in the ring
     */
    private record Entry(Member member, Status status, Instant seen, Departure departure, int serial) {
        Entry with(Departure next) {
            return next == departure ? this : new Entry(member, status, seen, next, serial + 1);
        }

        Entry at(Status now, Instant time) {
            return new Entry(member, now, time, departure, serial);
        }
    }

    /** @param settings identify the ring. A file that was written with others is ignored */
    public Roster(RingNode ring, Path file, String settings, InstantSource clock) {
        this.ring = ring;
        this.file = file;
        this.settings = Digest.of(settings.getBytes(StandardCharsets.UTF_8)).hex();
        this.clock = clock;
        try {
            RosterEntries stored = RosterEntries.parseFrom(Files.readAllBytes(file));
            if (stored.getRing().equals(this.settings)) {
                merge(stored, Comparators.min(Instant.ofEpochMilli(stored.getSavedMs()), clock.instant()));
            }
        } catch (NoSuchFileException e) {
            // This is the first start.
        } catch (IOException | IllegalArgumentException e) {
            log.warn("cannot read {}, so only other nodes can tell which nodes are absent: {}", file, e.toString());
        }
    }

    @Override
    public Member self() {
        return ring.self();
    }

    @Override
    public Optional<String> checkPorts() throws InterruptedException {
        return ring.checkPorts();
    }

    @Override
    public List<MemberState> members() {
        List<MemberState> all = new ArrayList<>(ring.members());
        if (hasJoined(all)) {
            all.addAll(unseen(all));
        }
        all.removeIf(state -> !state.status().counts() && departure(state.member()) == Departure.FORGOTTEN);
        all.replaceAll(state -> state.status() == Status.DEAD && hasRetired(state.member())
                ? new MemberState(state.member(), Status.LEFT, "", 0, state.lastHeard())
                : state);
        return all;
    }

    /** The remembered members that are not among those which gossip knows, including the forgotten ones. */
    public List<MemberState> unseen(List<MemberState> known) {
        // A node that was installed again has a new id.
        Set<String> names = known.stream().map(state -> state.member().name()).collect(Collectors.toSet());
        Set<MemberId> ids = ids(known);
        return entries.values().stream()
                .filter(entry ->
                        !ids.contains(entry.member.id()) && !names.contains(entry.member.name()) && !isExpired(entry))
                .map(entry -> new MemberState(
                        entry.member, entry.status.counts() ? Status.DEAD : entry.status, "", 0, age(entry)))
                .toList();
    }

    /** Whether this node has had the time to meet all live members. */
    public boolean hasJoined() {
        return hasJoined(ring.members());
    }

    private boolean hasJoined(List<MemberState> known) {
        return ring.isDrained()
                || ring.hasSteppedDown()
                || known.stream()
                        .anyMatch(
                                state -> state.eligible() && state.member().id().equals(self().id()));
    }

    @Override
    public boolean hasRetired(Member member) {
        return departure(member) == Departure.DRAINED;
    }

    /** Whether a member is absent, and is not expected back. */
    public boolean isGone(MemberState state) {
        return !state.status().counts() && departure(state.member()) != Departure.NONE;
    }

    private Departure departure(Member member) {
        Entry entry = entries.get(member.id());
        return entry != null && entry.member.epoch() >= member.epoch() ? entry.departure : Departure.NONE;
    }

    private static Set<MemberId> ids(List<MemberState> states) {
        return states.stream().map(state -> state.member().id()).collect(Collectors.toSet());
    }

    private Duration age(Entry entry) {
        return Comparators.max(Duration.ZERO, Duration.between(entry.seen, clock.instant()));
    }

    private boolean isExpired(Entry entry) {
        return age(entry).compareTo(ABSENT_REMEMBERED) >= 0;
    }

    /** Copies the ring's view into the entries, and returns the ids in that view. */
    private Set<MemberId> observe() {
        Instant now = clock.instant();
        List<MemberState> states = ring.members();
        for (MemberState state : states) {
            Entry entry = entries.get(state.member().id());
            if (entry == null || entry.member.epoch() < state.member().epoch()) {
                entry = new Entry(state.member(), Status.ALIVE, now, Departure.NONE, 0);
            }
            if (state.status().counts()) {
                boolean hasReturned = entry.departure == Departure.FORGOTTEN && !entry.status.counts();
                put((hasReturned ? entry.with(Departure.NONE) : entry).at(Status.ALIVE, now));
            } else if (entry.status != state.status()) {
                put(entry.at(state.status(), now.minus(state.lastHeard())));
            }
        }
        Set<MemberId> inRing = ids(states);
        entries.values().removeIf(entry -> isExpired(entry) && !inRing.contains(entry.member.id()));
        return inRing;
    }

    private void put(Entry entry) {
        Entry before = entries.put(entry.member.id(), entry);
        isChanged |= before == null || !before.at(before.status, entry.seen).equals(entry);
    }

    /** Sets whether this node has finished a drain. Returns the notice for other members, if that is news. */
    public synchronized Optional<RosterEntries> setRetired(boolean isRetired) {
        var _ = observe();
        Entry own = Objects.requireNonNull(entries.get(self().id()));
        Entry next = own.with(isRetired ? Departure.DRAINED : Departure.NONE);
        put(next);
        RosterEntries notice = encode(Stream.of(next)).setIsNotice(true).build();
        return next.equals(own) ? Optional.empty() : Optional.of(notice);
    }

    /** Declares the absent members with these names as gone. If a name has none, it changes nothing, and returns those names. */
    public synchronized List<String> forget(Set<String> names) {
        Set<MemberId> inRing = observe();
        List<Entry> absent = entries.values().stream()
                .filter(entry -> names.contains(entry.member.name()) && isAbsent(entry, inRing))
                .toList();
        Set<String> others = new TreeSet<>(names);
        absent.forEach(entry -> others.remove(entry.member.name()));
        if (others.isEmpty()) {
            absent.forEach(entry -> put(entry.with(Departure.FORGOTTEN)
                    .at(entry.status.counts() ? Status.DEAD : entry.status, entry.seen)));
        }
        return List.copyOf(others);
    }

    private static boolean isAbsent(Entry entry, Set<MemberId> inRing) {
        return !entry.status.counts() || !inRing.contains(entry.member.id());
    }

    /** What gossip does not tell other members. */
    public synchronized RosterEntries shared() {
        Set<MemberId> inRing = observe();
        return encode(entries.values().stream()
                        .filter(entry -> entry.serial > 0 || isAbsent(entry, inRing))
                        .sorted(Comparator.comparing(Entry::seen).reversed())
                        .limit(SHARED_MAX))
                .build();
    }

    /** Adds what another member knows. Throws {@link IllegalArgumentException} if that is malformed. */
    public void merge(RosterEntries theirs) {
        RingCodec.atMost(theirs.getEntriesCount(), SHARED_MAX);
        merge(theirs, clock.instant());
    }

    private synchronized void merge(RosterEntries theirs, Instant written) {
        Set<MemberId> inRing = observe();
        for (RosterEntries.Entry sent : theirs.getEntriesList()) {
            Rumor rumor = RingCodec.decode(sent.getMember());
            Entry other = new Entry(
                    rumor.member(),
                    rumor.status(),
                    written.minusMillis(Math.clamp(sent.getAgeMs(), 0, ABSENT_REMEMBERED.toMillis())),
                    sent.getDeparture() == Departure.UNRECOGNIZED ? Departure.NONE : sent.getDeparture(),
                    Math.clamp(sent.getSerial(), 0, Integer.MAX_VALUE / 2));
            Entry own = entries.get(other.member.id());
            if (own == null ? entries.size() < RingLimits.MEMBERS : own.member.epoch() < other.member.epoch()) {
                if (!isExpired(other)) {
                    put(other);
                }
            } else if (own != null && own.member.epoch() == other.member.epoch()) {
                Entry witness = !inRing.contains(own.member.id()) && own.status.counts() && !other.status.counts()
                        ? other
                        : own;
                int order = Comparator.comparingInt(Entry::serial)
                        .thenComparing(Entry::departure)
                        .compare(own, other);
                put((order >= 0 ? own : other).at(witness.status, witness.seen));
            }
        }
    }

    private RosterEntries.Builder encode(Stream<Entry> some) {
        RosterEntries.Builder all = RosterEntries.newBuilder();
        some.forEach(entry -> all.addEntriesBuilder()
                .setMember(RingCodec.encode(new Rumor(entry.member, 0, entry.status)))
                .setAgeMs(age(entry).toMillis())
                .setDeparture(entry.departure)
                .setSerial(entry.serial));
        return all;
    }

    /** Returns when the entries are on disk. A node that knows no other writes nothing. */
    public synchronized void save() throws IOException {
        var _ = observe();
        Instant now = clock.instant();
        if (entries.size() > 1
                && (isChanged || Duration.between(savedAt, now).abs().compareTo(SAVED_AGAIN) > 0)) {
            RosterEntries all = encode(entries.values().stream()
                            .filter(entry -> !entry.member.id().equals(self().id())))
                    .setRing(settings)
                    .setSavedMs(now.toEpochMilli())
                    .build();
            WholeFile.write(file, file.resolveSibling(file.getFileName() + ".new"), all.toByteArray());
            isChanged = false;
            savedAt = now;
        }
    }

    /** Like {@link #save}, but only logs a failure. */
    public void trySave() {
        try {
            save();
        } catch (IOException e) {
            log.warn("cannot save {}, so a restart may forget absent nodes: {}", file, e.toString());
        }
    }
}
