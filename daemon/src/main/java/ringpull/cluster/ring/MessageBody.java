package ringpull.cluster.ring;

import java.util.List;
import ringpull.core.blob.Digest;

/** The request or response in a message, apart from the gossip that every message carries. */
public sealed interface MessageBody {
    /** A liveness probe, also used just to carry gossip. Answered by {@link Ack}. */
    record Ping() implements MessageBody {}

    record Ack() implements MessageBody {}

    /** Asks the receiver to probe a member that the sender could not reach. Answered by {@link Probed}. */
    record Probe(MemberId target) implements MessageBody {}

    /**
     * The result of an indirect probe.
     *
     * @param reached false is SWIM's negative acknowledgement, which shows that the helper itself is healthy
     * @param inVain whether the helper actually called the target and got no response
     */
    record Probed(boolean reached, boolean inVain) implements MessageBody {}

    /** The kind of state that an anti-entropy request compares. */
    enum Part {
        MEMBERS,
        INVENTORIES,
        /** The states of members that both sides know. */
        STATES
    }

    /**
     * Starts an anti-entropy round with the roots of the requester's {@link HashTree}s. Answered by {@link Compared} or
     * {@link Busy}.
     *
     * @param known the number of live members that the requester knows; if it knows far fewer than the responder, the
     *     response includes some member records
     * @param identitiesHash a hash of those members' identities, which is unaffected by state changes
     */
    record Compare(long members, long inventories, int known, long identitiesHash) implements MessageBody {
        public Compare {
            RingLimits.within(known, RingLimits.MEMBERS, "members");
        }
    }

    /**
     * The responder's group hashes. They are empty for a tree whose roots are equal.
     *
     * @param known the number of live members that the responder knows; a node joins a large ring more slowly
     * @param sameMembers whether both sides know the same members, though possibly not their latest states
     */
    record Compared(Hashes members, Hashes inventories, int known, boolean sameMembers) implements MessageBody {
        public Compared {
            RingLimits.within(known, RingLimits.MEMBERS, "members");
            RingLimits.require(
                    (members.size() == 0 || members.size() == HashTree.GROUPS)
                            && (inventories.size() == 0 || inventories.size() == HashTree.GROUPS),
                    "the number of groups");
        }
    }

    /**
     * The requester's hashes for the groups that differ. Answered by {@link Listed} or {@link Busy}.
     *
     * @param salt the salt for {@link BucketListing#brief} hashes, or 0 to request full hashes
     */
    record Compares(Part part, List<Bucket> buckets, long salt) implements MessageBody {
        public Compares {
            buckets = List.copyOf(buckets);
            RingLimits.within(buckets.size(), HashTree.BUCKETS, "buckets");
        }
    }

    /**
     * The responder's entries in the buckets that differ. For buckets that are empty at the requester, the message
     * carries the member records instead.
     *
     * @param done how many of the requested buckets were processed, counted from the first; the rest did not fit
     */
    record Listed(Part part, List<BucketListing> listings, int done) implements MessageBody {
        public Listed {
            listings = List.copyOf(listings);
            RingLimits.within(done, HashTree.BUCKETS, "buckets");
            entriesOf(listings);
        }
    }

    /**
     * Requests missing entries. The same message carries the entries that the responder lacks. Answered by
     * {@link Repaired} or {@link Busy}.
     *
     * @param wanted the entries that the requester lacks, and those that it knows to be dead
     * @param known the requester's versions of inventories in which it may be behind
     * @param salt the salt of brief hashes in the listings
     */
    record Repair(List<BucketListing> wanted, List<Version> known, long salt) implements MessageBody {
        public Repair {
            wanted = List.copyOf(wanted);
            known = List.copyOf(known);
            entriesOf(wanted);
            RingLimits.within(known.size(), RingLimits.VERSIONS_PER_MESSAGE, "versions");
        }
    }

    /** @param wanted the responder's versions of inventories in which it is behind */
    record Repaired(List<Version> wanted) implements MessageBody {
        public Repaired {
            wanted = List.copyOf(wanted);
            RingLimits.within(wanted.size(), RingLimits.VERSIONS_PER_MESSAGE, "versions");
        }
    }

    /** The responder is overloaded; try another member. Carries some member records if the requester knows few. */
    record Busy() implements MessageBody {}

    /** Asks the receiver to dial the sender's ports. Answered by {@link Checked}. */
    record Check() implements MessageBody {}

    /** @param problem empty if the ports are reachable */
    record Checked(String problem) implements MessageBody {
        public Checked {
            RingLimits.name(problem, 0, RingLimits.PROBLEM_CHARS, "problem");
        }
    }

    /**
     * Asks for the holders of blobs; see {@link HolderSearch}. Answered by {@link Found}.
     *
     * @param isForGroup whether the receiver answers for all members of its group, or only for itself
     */
    record Find(List<Digest> digests, boolean isForGroup) implements MessageBody {
        public Find {
            digests = List.copyOf(digests);
            RingLimits.within(digests.size(), RingLimits.DIGESTS_PER_FIND, "digests");
        }
    }

    record Found(List<Holding> holdings) implements MessageBody {
        public Found {
            holdings = List.copyOf(holdings);
            RingLimits.within(holdings.size(), RingLimits.HOLDINGS_PER_MESSAGE, "holders");
        }
    }

    record Holding(Digest digest, MemberId member, long sizeBytes) {
        public Holding {
            RingLimits.within(sizeBytes, RingLimits.COUNTER_MAX, "bytes");
        }
    }

    /** A message type from a newer release. */
    record Unknown() implements MessageBody {}

    private static void entriesOf(List<BucketListing> listings) {
        RingLimits.within(listings.size(), HashTree.BUCKETS, "buckets");
        long entries = 0;
        for (BucketListing listing : listings) {
            entries += listing.counted().size() + listing.dead().size();
        }
        RingLimits.within(entries, RingLimits.HASHES_PER_MESSAGE, "entries");
    }
}
