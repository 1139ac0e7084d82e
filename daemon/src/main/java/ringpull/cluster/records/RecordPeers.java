package ringpull.cluster.records;

import java.util.List;
import java.util.Optional;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.home.HomeClient;
import ringpull.cluster.ring.Holders;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;

/** The other members, as {@link SharedRecords} uses them. The default methods describe a node without a ring. */
public interface RecordPeers {
    RecordPeers NONE = new RecordPeers() {};

    /** Adds a marker to this node's inventory, or removes it. Does not block. */
    default void announce(Digest marker, boolean isOn) {}

    /** Adds a marker with a positive number, which other members see as its size. Does not block. */
    default void announce(Digest marker, long number) {}

    /** The other live members that announce a marker, in random order. Does not block. */
    default List<Member> announcers(Digest marker) {
        return List.of();
    }

    /** Like {@link #announcers}, but may ask other members; see {@link Holders#find}. */
    default List<Member> findAnnouncers(Digest marker) {
        return announcers(marker);
    }

    /** Whether members are authenticated. If not, they do not exchange records. */
    default boolean shareRecords() {
        return false;
    }

    /** The latest record among the first members in the key's rendezvous order, and the first few of these. */
    default Optional<HomeAnswers.Recalled> recall(ImageName key, List<Member> announcers) throws InterruptedException {
        return Optional.empty();
    }

    /** Asks the key's home which member builds its content. Empty if the home gives no usable answer. */
    default Optional<HomeClient.Builder> chooseBuilder(ImageName key) throws InterruptedException {
        return Optional.of(new HomeClient.Builder(Optional.empty()));
    }

    /** @param isCertified whether the ring has a secret or certificates */
    static RecordPeers of(RingNode ring, HomeClient homes, boolean isCertified) {
        return new RecordPeers() {
            @Override
            public void announce(Digest marker, boolean isOn) {
                if (isOn) {
                    ring.hold(marker, 1);
                } else {
                    ring.drop(marker);
                }
            }

            @Override
            public void announce(Digest marker, long number) {
                ring.hold(marker, number);
            }

            @Override
            public List<Member> announcers(Digest marker) {
                return ring.holders(marker).stream().map(Holders.Holder::member).toList();
            }

            @Override
            public List<Member> findAnnouncers(Digest marker) {
                return ring.find(marker, true).stream()
                        .map(Holders.Holder::member)
                        .toList();
            }

            @Override
            public boolean shareRecords() {
                return isCertified;
            }

            @Override
            public Optional<HomeAnswers.Recalled> recall(ImageName key, List<Member> announcers)
                    throws InterruptedException {
                return isCertified ? homes.recallAlsoFrom(key, announcers) : Optional.empty();
            }

            @Override
            public Optional<HomeClient.Builder> chooseBuilder(ImageName key) throws InterruptedException {
                return homes.chooseBuilder(key);
            }
        };
    }
}
