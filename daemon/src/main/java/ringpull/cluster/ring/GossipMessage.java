package ringpull.cluster.ring;

import java.util.List;

/**
 * A message between members. Requests and responses have the same format.
 *
 * @param cluster the name of the sender's ring
 * @param protocol the sender's protocol version, starting at 1
 * @param capabilities one bit for each feature that the sender supports beyond that version; unknown bits are ignored
 * @param sender the sender's own record
 * @param health the sender's local health, from 0 (healthy) to {@value RingLimits#HEALTH_WORST} (very slow)
 * @param rumors full records of other members
 * @param claims state updates for members that the receiver may already know
 * @param deaths members that died, in eight bytes each; see {@link HashTrees#deathHash}
 * @param deltas inventory updates of the sender or of other members
 */
public record GossipMessage(
        String cluster,
        int protocol,
        long capabilities,
        Rumor sender,
        int health,
        List<Rumor> rumors,
        List<Claim> claims,
        Hashes deaths,
        List<Delta> deltas,
        MessageBody body) {
    /** The protocol version of this release. */
    public static final int PROTOCOL = 2;

    public GossipMessage {
        rumors = List.copyOf(rumors);
        claims = List.copyOf(claims);
        deltas = List.copyOf(deltas);
        RingLimits.name(cluster, 1, RingLimits.NAME_CHARS, "ring's name");
        RingLimits.require(protocol >= 1, "the protocol version");
        RingLimits.within(health, LocalHealth.WORST, "health");
        RingLimits.within(rumors.size(), RingLimits.RUMORS_PER_MESSAGE, "members");
        RingLimits.within(claims.size(), RingLimits.CLAIMS_PER_MESSAGE, "claims");
        RingLimits.within(deaths.size(), RingLimits.CLAIMS_PER_MESSAGE, "deaths");
        RingLimits.within(deltas.size(), RingLimits.DELTAS_PER_MESSAGE, "inventories");
        long changes = 0;
        for (Delta delta : deltas) {
            changes += delta.changes().size();
        }
        RingLimits.within(changes, RingLimits.CHANGES_PER_MESSAGE, "inventory changes");
    }

    /** Creates a message from a healthy sender, without claims or deaths. */
    public GossipMessage(
            String cluster,
            int protocol,
            long capabilities,
            Rumor sender,
            List<Rumor> rumors,
            List<Delta> deltas,
            MessageBody body) {
        this(cluster, protocol, capabilities, sender, 0, rumors, List.of(), Hashes.NONE, deltas, body);
    }
}
