package ringpull.catalog.publish.keep;

import com.google.common.collect.Comparators;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import ringpull.catalog.publish.keep.RingPicture.Absence;
import ringpull.catalog.publish.keep.RingPicture.Presence;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.catalog.publish.record.NameVersion;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.v1.NameState.Standing;

/** A node of a {@link NameWorld}. Its disk, its failure detector and its calls are simulated, and the rules are the daemon's. */
final class NameNode implements NameSite {
    static final String NAME = "ring://model";

    final NameWorld world;
    Member member;
    NameLoop loop = new NameLoop(this, new HashSet<>());
    boolean isUp;
    boolean isDrained;

    /** Whether its last process has ended cleanly. */
    boolean hasStopped;

    /** Nodes on different sides cannot reach each other. */
    int side;

    Duration clockError = Duration.ZERO;

    /** What survives a restart. */
    NameRecord stored = NameRecord.unknown(NAME);

    final Map<Digest, VersionPin> pins = new LinkedHashMap<>();
    final Set<Digest> files = new HashSet<>();
    final Set<NameNode> gone = new HashSet<>();
    private final Map<NameNode, Sight> sights = new LinkedHashMap<>();

    private Duration startedAt = Duration.ZERO;
    private @Nullable RingPicture picture;

    private record Sight(Member member, Presence presence, Duration since) {}

    NameNode(NameWorld world, Member member) {
        this.world = world;
        this.member = member;
    }

    void start() {
        member = new Member(
                member.id(),
                now().toEpochMilli(),
                member.name(),
                member.addresses(),
                1,
                2,
                member.rack(),
                member.zone(),
                List.of("tcp"));
        isUp = true;
        hasStopped = false;
        startedAt = world.time;
        sights.replaceAll((_, sight) -> new Sight(sight.member, Presence.UNSEEN, world.time));
        loop = new NameLoop(this, new HashSet<>());
        loop.note(stored, member.id());
        if (!pins.isEmpty()) {
            loop.wake(NAME);
        }
        look();
    }

    /** Runs the failure detector. Between two calls, the node's view is outdated. */
    void look() {
        for (NameNode other : world.nodes) {
            Sight last = sights.get(other);
            if (reaches(other)) {
                sights.put(other, new Sight(other.member, Presence.LIVE, world.time));
                gone.remove(other);
                other.gone.stream().filter(one -> !reaches(one)).forEach(gone::add);
            } else if (last != null && last.presence == Presence.LIVE) {
                boolean wasTold = other.hasStopped && other.side == side;
                sights.put(other, new Sight(last.member, wasTold ? Presence.STOPPED : Presence.VANISHED, world.time));
                if (wasTold && other.isDrained) {
                    gone.add(other);
                }
            }
        }
        picture = null;
    }

    boolean reaches(NameNode other) {
        return other.isUp && other.side == side;
    }

    /** Like {@code members --forget}. */
    void forget(Set<NameNode> absent) {
        absent.forEach(other -> sights.putIfAbsent(other, new Sight(other.member, Presence.UNSEEN, world.time)));
        gone.addAll(absent);
        picture = null;
    }

    void tick() throws InterruptedException {
        for (String name : loop.due()) {
            loop.check(name);
        }
        var _ = loop.repair();
    }

    void pin(Digest root) {
        boolean isKept = record(NAME).find(root).filter(NameVersion::isKept).isPresent();
        files.add(root);
        pins.put(
                root,
                new VersionPin(
                        "",
                        root,
                        now(),
                        isKept
                                ? OptionalLong.empty()
                                : OptionalLong.of(record(NAME).stamp()),
                        false));
        loop.wake(NAME);
    }

    @Override
    public Instant now() {
        return NameWorld.START.plus(world.time).plus(clockError);
    }

    @Override
    public RingPicture ring() {
        Duration uptime = world.time.minus(startedAt);
        if (picture == null || !picture.uptime().equals(uptime)) {
            Map<MemberId, RingPicture.Node> nodes = new HashMap<>();
            sights.forEach((other, sight) -> {
                boolean isLive = sight.presence == Presence.LIVE;
                Absence absence = isLive
                        ? Absence.NONE
                        : new Absence(
                                gone.contains(other) ? Presence.GONE : sight.presence, world.time.minus(sight.since));
                nodes.put(
                        sight.member.id(),
                        new RingPicture.Node(
                                sight.member,
                                absence,
                                isLive && !other.isDrained,
                                other.equals(world.nodes.getFirst())));
            });
            picture = new RingPicture(
                    member, nodes, uptime, NameWorld.PATIENCE, sights.size() == 1 && world.nodes.size() > 1, true);
        }
        return picture;
    }

    private Stream<NameNode> live() {
        return sights.entrySet().stream()
                .filter(entry -> entry.getValue().presence == Presence.LIVE)
                .map(Map.Entry::getKey);
    }

    private List<Member> live(Predicate<NameNode> matches, int limit) {
        return live().filter(matches)
                .map(node -> node.member)
                .collect(Comparators.least(limit, Comparator.comparing(Member::id)));
    }

    @Override
    public List<Member> keepers(String name) {
        return live(node -> !node.isDrained, 5);
    }

    @Override
    public List<Member> users(String name) {
        return live(
                node -> node.stored
                        .current()
                        .filter(current -> node.files.contains(current.root()))
                        .isPresent(),
                4);
    }

    @Override
    public List<Member> announcedHolders(String name) {
        return live(node -> !node.pins.isEmpty(), 64);
    }

    @Override
    public List<Member> takers(String name) {
        return live(node -> !node.isDrained, 1_000);
    }

    @Override
    public Set<MemberId> cachers(Digest root) {
        return live().filter(node -> node.files.contains(root))
                .map(node -> node.member.id())
                .collect(Collectors.toSet());
    }

    @Override
    public NameRecord record(String name) {
        return stored.tooLate(now()).isPresent() ? NameRecord.unknown(NAME) : stored;
    }

    @Override
    public NameRecord change(String name, UnaryOperator<NameRecord> change) {
        NameRecord before = stored.backdated(now());
        NameRecord next = before.merge(change.apply(before));
        world.changed(before.witnesses(), next.witnesses());
        store(next);
        return next;
    }

    private void store(NameRecord next) {
        if (!next.equals(stored)) {
            loop.note(next, member.id());
        }
        stored = next;
    }

    private boolean learn(NameRecord sent) {
        if (sent.tooLate(now()).isPresent()) {
            return false;
        }
        if (sent.isKnown() && !sent.equals(stored)) {
            store(stored.backdated(now()).merge(sent));
        }
        return true;
    }

    private boolean receive(NameRecord sent) {
        try {
            if (!learn(sent)) {
                return false;
            }
            Retention.releasePins(this, NAME, false);
        } catch (IOException e) {
            throw new AssertionError(e);
        }
        if (loop.isWatching(NAME)) {
            loop.wake(NAME);
        }
        return true;
    }

    private List<NameReply> call(List<Member> members, Predicate<NameNode> accepts, boolean listsPins) {
        List<NameReply> replies = new ArrayList<>();
        for (Member one : members) {
            NameNode other = world.node(one.id());
            if (reaches(other) && !world.losesCall() && accepts.test(other)) {
                NameReply reply = other.reply(NAME, listsPins);
                if (!world.losesCall() && learn(reply.record())) {
                    replies.add(reply);
                }
            }
        }
        return replies;
    }

    @Override
    public List<NameReply> ask(List<Member> members, String name, boolean listsPins) {
        return call(members, _ -> true, listsPins);
    }

    @Override
    public List<NameReply> send(List<Member> members, NameRecord record) {
        world.interleave();
        return call(members, other -> other.receive(record), true);
    }

    @Override
    public NameReply reply(String name, boolean listsPins) {
        NameRecord record = record(name);
        return new NameReply(
                member,
                record,
                true,
                isDrained ? Standing.DRAINED : Standing.STAYING,
                listsPins ? Set.copyOf(pins.keySet()) : Set.of(),
                Set.of(),
                ring().sightings(record));
    }

    @Override
    public List<VersionPin> pins(String name) {
        return List.copyOf(pins.values());
    }

    /** The store is full, so the files go too. */
    @Override
    public void release(VersionPin pin) {
        if (pins.remove(pin.root(), pin)) {
            files.remove(pin.root());
            loop.wake(NAME);
            world.released(this, pin.root());
        }
    }

    @Override
    public Copied copy(CopyOrder order, List<Member> takers, int count) {
        List<String> holders = new ArrayList<>();
        boolean hasSource = world.nodes.stream().anyMatch(node -> reaches(node) && node.files.contains(order.root()));
        for (Member one : takers) {
            NameNode taker = world.node(one.id());
            if (holders.size() < count
                    && hasSource
                    && reaches(taker)
                    && !taker.isDrained
                    && taker.receive(record(NAME))) {
                world.transfers += taker.files.contains(order.root()) ? 0 : 1;
                taker.pin(order.root());
                holders.add(one.name());
            }
        }
        world.interleave();
        return new Copied(holders, List.of(), Optional.of("too few takers").filter(_ -> holders.size() < count));
    }

    @Override
    public String toString() {
        return member.name();
    }
}
