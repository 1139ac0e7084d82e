package ringpull.cluster.ring;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import ringpull.cluster.ring.Membership.MemberState;
import ringpull.cluster.ring.Membership.Status;
import ringpull.core.blob.Digest;
import ringpull.core.text.ProblemType;

class KeepersTest {
    private static final List<Digest> BLOBS = IntStream.range(0, 100)
            .mapToObj(number -> Digest.of(String.valueOf(number).getBytes(StandardCharsets.UTF_8)))
            .toList();

    /** A ring in which every member holds every blob. */
    private record View(Member self, List<MemberState> members, Map<Restriction, Set<MemberId>> restricted)
            implements Membership, Holders {
        @Override
        public List<Holder> holders(Digest digest) {
            return members.stream()
                    .filter(state -> !state.member().equals(self))
                    .map(state -> new Holder(state.member(), 1))
                    .toList();
        }

        @Override
        public Set<MemberId> with(Restriction restriction) {
            return restricted.getOrDefault(restriction, Set.of());
        }

        @Override
        public int distance(Member member) {
            return 0;
        }

        @Override
        public void disown(MemberId member, Digest digest) {}

        Keepers keepers() {
            return new Keepers(this, this);
        }
    }

    private static MemberState member(int number, Status status, boolean isEligible) {
        MemberId id = new MemberId("%032x".formatted(number));
        Member member = new Member(id, 1, "node", List.of("10.0.0.1"), 1, 2, "", "", List.of("tcp"));
        return new MemberState(member, status, ProblemType.OTHER, "", 0, Duration.ZERO, isEligible, 0, List.of());
    }

    private static List<MemberState> healthy(int count) {
        return IntStream.rangeClosed(1, count)
                .mapToObj(number -> member(number, Status.ALIVE, true))
                .toList();
    }

    @Test
    void eachBlobHasOneKeeperAndAllHoldersKeepSome() {
        List<MemberState> members = healthy(4);
        List<Set<Digest>> kept = members.stream()
                .map(state -> new View(state.member(), members, Map.of()).keepers())
                .map(keepers -> BLOBS.stream()
                        .filter(blob -> keepers.rank(blob).isKeeper())
                        .collect(Collectors.toSet()))
                .toList();

        assertThat(kept.stream().flatMap(Set::stream)).containsExactlyInAnyOrderElementsOf(BLOBS);
        assertThat(kept).allMatch(blobs -> blobs.size() > 10);
    }

    @Test
    void drainedSuspectedCordonedAndPausedHoldersDoNotCount() {
        MemberState self = member(1, Status.ALIVE, true);
        MemberState paused = member(2, Status.ALIVE, true);
        MemberState cordoned = member(7, Status.ALIVE, true);
        List<MemberState> members =
                List.of(self, paused, cordoned, member(5, Status.ALIVE, false), member(6, Status.SUSPECT, true));

        Keepers keepers = new View(
                        self.member(),
                        members,
                        Map.of(
                                Restriction.PAUSED,
                                Set.of(paused.member().id()),
                                Restriction.CORDONED,
                                Set.of(cordoned.member().id())))
                .keepers();

        assertThat(keepers.members()).isZero();
        assertThat(BLOBS.stream().map(keepers::rank)).containsOnly(new Keepers.Rank(0, true));
    }

    @Test
    void oneChoiceReadsALimitedNumberOfHolders() {
        List<MemberState> members = healthy(1_001);
        Keepers keepers = new View(members.getFirst().member(), members, Map.of()).keepers();

        int read = IntStream.range(0, 25_000)
                .map(_ -> keepers.rank(BLOBS.getFirst()).holders())
                .sum();

        assertThat(read).isEqualTo(Keepers.HOLDERS_READ_MAX);
    }
}
