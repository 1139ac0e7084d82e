package ringpull.catalog.publish.keep;

import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.UnaryOperator;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.v1.PublishedVersion.Delta;

/** One node's records and pins, and its calls to other members. */
public interface NameSite {
    Instant now();

    RingPicture ring();

    /** The first members in the name's rendezvous order. A node that knows nothing of the name finds its record there. */
    List<Member> keepers(String name);

    /** Some members that have used the name. */
    List<Member> users(String name);

    /** The members that announce copies of the name's versions. */
    List<Member> announcedHolders(String name);

    /** The members that may take copies of the name's versions, in the same order on all nodes. This node may be among them. */
    List<Member> takers(String name);

    /** The members that have a version's list of files, pinned or not. */
    Set<MemberId> cachers(Digest root);

    NameRecord record(String name);

    /** Merges the result into this node's record, and returns when that is on disk. */
    NameRecord change(String name, UnaryOperator<NameRecord> change) throws IOException;

    /** Asks members at once, and merges their records into this node's. Returns the replies that have arrived. */
    List<NameReply> ask(List<Member> members, String name, boolean listsPins) throws InterruptedException;

    /** The same, but each member first stores this record, and releases the pins that it ends. */
    List<NameReply> send(List<Member> members, NameRecord record) throws InterruptedException;

    /** What this node would reply. */
    NameReply reply(String name, boolean listsPins);

    /** This node's pins of the name's versions. */
    List<VersionPin> pins(String name);

    void release(VersionPin pin) throws IOException;

    /** Has members download and pin a version, until enough of them have. They are tried in order. */
    Copied copy(CopyOrder order, List<Member> takers, int count) throws InterruptedException;

    /**
     * A pin that keeps a version for its name.
     *
     * @param awaits present if the name did not keep the version when it was pinned: the stamp that its publication will exceed
     * @param isBorrowed whether it ends with another member's cordon
     */
    record VersionPin(String key, Digest root, Instant pinnedAt, OptionalLong awaits, boolean isBorrowed) {}

    /**
     * @param keep the number of versions that the name keeps
     * @param isPinned whether the takers also pin it as the operator
     */
    record CopyOrder(String name, Digest root, List<Delta> deltas, int keep, boolean isPinned, Purpose purpose) {}

    enum Purpose {
        /** A command demands the copy, which may displace whatever is not pinned. */
        DEMANDED,
        /** The name remembers the number from such a command. */
        REMEMBERED,
        /** Nobody has asked for the copy, so it must leave room for mounts. */
        DEFAULT;

        static Purpose of(NameRecord record) {
            return record.copies().isGiven() ? REMEMBERED : DEFAULT;
        }
    }

    /**
     * @param holders the names of the members that have pinned the version
     * @param refusers the names of those that were tried in vain
     * @param failure present if the holders are too few
     */
    record Copied(List<String> holders, List<String> refusers, Optional<String> failure) {
        public static Copied failed(String why) {
            return new Copied(List.of(), List.of(), Optional.of(why));
        }
    }
}
