package ringpull.cluster.ring;

import ringpull.cluster.ring.Membership.Status;
import ringpull.core.blob.Digest;

/** Applies the gossip in incoming messages, and decides which updates to pass on. */
final class GossipReceiver {
    /** A new holder of a blob is not gossiped if this zone already has this many other live holders. */
    static final int COMMON_BLOB_HOLDERS = 32;

    private final Time time;
    private final Peers peers;
    private final GossipQueue news;
    private final Prober prober;
    private final OldMembers oldMembers;

    GossipReceiver(Time time, Peers peers, GossipQueue news, Prober prober, OldMembers oldMembers) {
        this.oldMembers = oldMembers;
        this.time = time;
        this.peers = peers;
        this.news = news;
        this.prober = prober;
    }

    /** Applies the gossip piggybacked on a request or response. */
    void learnFrom(GossipMessage message) {
        boolean repairs = switch (message.body()) {
            case MessageBody.Compared b -> true;
            case MessageBody.Listed b -> true;
            case MessageBody.Repair b -> true;
            case MessageBody.Repaired b -> true;
            case MessageBody.Busy b -> true;
            case MessageBody.Ping b -> false;
            case MessageBody.Ack b -> false;
            case MessageBody.Probe b -> false;
            case MessageBody.Probed b -> false;
            case MessageBody.Compare b -> false;
            case MessageBody.Compares b -> false;
            case MessageBody.Check b -> false;
            case MessageBody.Checked b -> false;
            case MessageBody.Find b -> false;
            case MessageBody.Found b -> false;
            case MessageBody.Unknown b -> false;
        };
        learn(message.sender(), false);
        int sender = peers.table().find(message.sender().id());
        if (sender != MemberNumbers.NONE) {
            peers.table().markHeard(sender, time.nowNanos());
            peers.table().health(sender, message.health());
        }
        message.rumors().forEach(rumor -> learn(rumor, repairs));
        message.claims().forEach(this::learn);
        for (int i = 0; i < message.deaths().size(); i++) {
            int died = peers.hashTrees().memberOfDeath(message.deaths().at(i));
            if (died != MemberNumbers.NONE) {
                learn(peers.rumor(died).with(Status.DEAD).claim());
            }
        }
        message.deltas().forEach(delta -> apply(delta, repairs));
    }

    /** @param repairs whether the rumor came from anti-entropy; peers already know a member discovered that way */
    private void learn(Rumor rumor, boolean repairs) {
        // A record of this node from before its update must still be refuted.
        if (!peers.isSelf(rumor.id()) && oldMembers.refuses(rumor)) {
            return;
        }
        Rumor before = peers.self();
        Peers.Learned learned = peers.learn(rumor);
        switch (learned) {
            case NOTHING -> refuted(before);
            case NEWER -> news.changed(peers.table().find(rumor.id()), true);
            case RESTARTED -> news.joined(peers.table().find(rumor.id()));
            case NEW_MEMBER -> {
                if (!repairs) {
                    news.joined(peers.table().find(rumor.id()));
                }
            }
        }
    }

    private void learn(Claim claim) {
        Rumor before = peers.self();
        int member = peers.table().find(claim.id());
        boolean suspected = member != MemberNumbers.NONE && peers.table().status(member) != Status.ALIVE;
        if (peers.learn(claim) == Peers.Learned.NOTHING) {
            refuted(before);
        } else {
            news.changed(member, suspected);
            if (claim.status() == Status.SUSPECT) {
                prober.suspected(member);
            }
        }
    }

    /** Gossips this node's own refutation, if it just made one. This is the most urgent kind of news. */
    private void refuted(Rumor before) {
        if (peers.self().epoch() != before.epoch()) {
            news.joined(peers.selfOrdinal());
        } else if (peers.self().incarnation() != before.incarnation()) {
            news.changed(peers.selfOrdinal(), true);
        }
    }

    private void apply(Delta delta, boolean repairs) {
        int owner = peers.table().find(delta.member());
        boolean current = owner != MemberNumbers.NONE
                && owner != peers.selfOrdinal()
                && peers.sharesInventories(peers.table().member(owner))
                && peers.table().counts(owner)
                && peers.table().member(owner).epoch() == delta.epoch();
        if (!current) {
            return;
        }
        Inventory inventory = peers.table().inventory(owner);
        long before = inventory.version();
        long hash = peers.hashTrees().inventoryHash(owner);
        Inventory.Outcome outcome = inventory.apply(delta, peers.index(), owner);
        if (outcome == Inventory.Outcome.APPLIED || outcome == Inventory.Outcome.AHEAD) {
            peers.hashTrees().inventoryChanged(owner, hash);
            if (!repairs && delta.changes().size() <= GossipQueue.CHANGES_PER_INVENTORY) {
                news.inventoryChanged(owner, before);
            }
        }
    }

    /** Adds a blob to this node's inventory, or removes it if the size is {@link Change#REMOVED}. */
    void changeOwnInventory(Digest digest, long sizeBytes) {
        int self = peers.selfOrdinal();
        Inventory inventory = peers.table().inventory(self);
        long hash = peers.hashTrees().inventoryHash(self);
        long blob = Fingerprint.of(digest);
        boolean changed = sizeBytes == Change.REMOVED
                ? inventory.drop(peers.index(), blob)
                : inventory.hold(peers.index(), self, blob, sizeBytes);
        if (changed) {
            peers.hashTrees().inventoryChanged(self, hash);
            if (sizeBytes == Change.REMOVED || !isCommon(digest)) {
                news.inventoryChanged(self, inventory.version() - 1);
            }
        }
    }

    /** Whether this zone has so many holders that one more need not be gossiped. Anti-entropy spreads it later. */
    private boolean isCommon(Digest digest) {
        String zone = peers.self().member().zone();
        return peers.index().holdersInZone(digest, zone, COMMON_BLOB_HOLDERS) >= COMMON_BLOB_HOLDERS;
    }
}
