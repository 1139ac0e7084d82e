package ringpull.cluster.health;

import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import ringpull.cluster.blame.Fault;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.ring.Holders;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.MemberVersion;
import ringpull.cluster.ring.Membership;
import ringpull.core.blob.Digest;
import ringpull.core.text.ProblemType;

/** The view of a ring of 1,000 members in three zones, without a network. Members are numbered from 1. */
public final class LargeRing implements Membership, Holders {
    public static final int SIZE = 1_000;

    public final Reputation reputation = Reputation.inMemory(InstantSource.system());
    private final List<MemberState> members = new ArrayList<>();
    private final Map<Digest, Set<Integer>> inventories = new HashMap<>();

    private final List<Member> unannounced = new ArrayList<>();

    public LargeRing() {
        for (int number = 1; number <= SIZE; number++) {
            members.add(state(number, Status.ALIVE));
        }
    }

    /** Has a dead rack, bypassed nodes, a failed prefetch, a slow node, limited nodes and ones whose inventories do not arrive. */
    public static LargeRing troubled() {
        LargeRing ring = new LargeRing();
        for (int number = 1; number <= SIZE; number++) {
            if (number > 400 && number <= 440) {
                ring.set(number, Status.DEAD);
            } else if (number > 990) {
                ring.unannounced.add(ring.member(number));
            } else if (number % 19 == 0) {
                ring.markers(number, ring.reputation).announce(List.of(ProblemType.PREFETCH_MISSING));
            } else if (number > 800 && number <= 808) {
                ring.hold(number, HealthMarkers.of(Note.UPLOAD_LIMIT));
            }
        }
        ring.markers(77, ring.reputation).announce(List.of(ProblemType.CONTAINERD_NOT_SET_UP));
        Reputation reader = Reputation.inMemory(InstantSource.system());
        var _ = reader.report(new Fault.Slow(ring.member(613).id(), Digest.of(new byte[1])));
        List.of(2, 3, 4).forEach(number -> ring.markers(number, reader).announce(List.of()));
        return ring;
    }

    @Override
    public boolean receivesInventoryOf(Member member) {
        return !unannounced.contains(member);
    }

    private static MemberState state(int number, Status status) {
        int rack = (number - 1) / 40;
        Member member = new Member(
                new MemberId("%032x".formatted(number)),
                1,
                "node-%04d".formatted(number),
                List.of("192.0.2.1"),
                1,
                2,
                "rack-" + (rack + 1),
                "eu-" + (rack < 8 ? "a" : rack < 16 ? "b" : "c"),
                MemberVersion.add(List.of("tcp"), "0.9.0"));
        return new MemberState(member, status, "", 10, Duration.ZERO);
    }

    public void set(int number, Status status) {
        members.set(number - 1, state(number, status));
    }

    public Member member(int number) {
        return members.get(number - 1).member();
    }

    public void hold(int number, Digest entry) {
        inventories.computeIfAbsent(entry, _ -> new HashSet<>()).add(number);
    }

    public HealthMarkers markers(int number, Reputation own) {
        return new HealthMarkers(
                (marker, isOn) -> {
                    if (isOn) {
                        hold(number, marker);
                    } else {
                        inventories.getOrDefault(marker, new HashSet<>()).remove(number);
                    }
                },
                own,
                Map.of());
    }

    public RingHealth health() {
        return new RingHealth(this, this, reputation);
    }

    @Override
    public Member self() {
        return member(1);
    }

    @Override
    public List<MemberState> members() {
        return List.copyOf(members);
    }

    @Override
    public List<Holder> holders(Digest digest) {
        return inventories.getOrDefault(digest, Set.of()).stream()
                .map(number -> new Holder(member(number), 1))
                .toList();
    }

    @Override
    public int distance(Member member) {
        return 0;
    }

    @Override
    public void disown(MemberId member, Digest digest) {
        throw new UnsupportedOperationException();
    }
}
