package ringpull.cluster.ring;

/** The members to which a node announces its inventory. Must be the same on all members of a ring. */
public enum Announce {
    /** All members. */
    CLUSTER,
    /** Only members in the same zone. For rings where members times blobs is too much for each node to store. */
    ZONE
}
