package ringpull.swarm;

import java.util.concurrent.TimeUnit;

/** The most of everything, and the times that the protocol works with. */
public final class SwarmLimits {
    /** Ranges that a report or a grant names; never a bitmap. */
    public static final int RUNS_PER_REPORT = 64;

    /** Leases in one message, and leases that one puller holds. */
    public static final int LEASES_PER_PULLER = 64;

    /** Neighbours that a grant names. */
    public static final int MEMBERS_PER_MESSAGE = 32;

    /** Runs in one {@link PullMessage.Have}; more take another message. */
    public static final int RUNS_PER_HAVE = 1_024;

    /** Statements in one {@link PullMessage.Have}. */
    public static final int STATEMENTS_PER_HAVE = 128;

    public static final int CHUNKS_PER_STATEMENT = 64;

    public static final int SIGNATURE_BYTES = 1_024;

    /** Of a signer's certificate and what leads from it to an authority. */
    public static final int CERTIFICATES_BYTES = 16 << 10;

    /** Members that a report says did not answer. */
    public static final int SILENT_HOMES = 4;

    /** Members between a puller and the home that its report reaches. */
    public static final int HOPS_MAX = 3;

    /** Streams that the whole ring keeps open to the origin for one blob, and to one registry. */
    public static final int STREAMS_PER_BLOB = 16;

    public static final int STREAMS_PER_REGISTRY = 64;

    /** Characters of {@code registry/repository}. */
    public static final int SOURCE_CHARS = 512;

    /** Chunks of a run that a home leases: the most. */
    static final int CHUNKS_PER_LEASE = 64;

    /** Chunks of the first lease, which finds out the blob's size. */
    static final int CHUNKS_OF_FIRST_LEASE = 8;

    /** Pullers of one blob that a home knows. */
    static final int PULLERS_PER_HOME = 20_000;

    /** Blobs that this member is a home of, and blobs that it pulls. */
    static final int BLOBS_MAX = 4_096;

    /** Neighbours that a puller looks for, and that it keeps. */
    static final int NEIGHBOURS_WANTED = 32;

    static final int NEIGHBOURS_MAX = 64;

    static final long MILLIS = TimeUnit.MILLISECONDS.toNanos(1);
    static final long SECONDS = TimeUnit.SECONDS.toNanos(1);
    static final long NEVER = Long.MAX_VALUE / 2;

    /** How long a report may go without an answer. */
    static final long ANSWER_WAIT_NANOS = 1_000 * MILLIS;

    /** How often those that hold leases report, and all others at least. */
    static final long REPORT_INTERVAL_MIN_NANOS = 500 * MILLIS;

    static final long REPORT_INTERVAL_MAX_NANOS = 10 * SECONDS;

    /** How long a lease may stand still. */
    static final long LEASE_STALL_NANOS = 4 * SECONDS;

    /** How long a holder of leases may be silent. */
    static final long LEASEHOLDER_SILENCE_NANOS = 6 * SECONDS;

    /** How long a read from a neighbour may stand still. */
    static final long READ_STALL_NANOS = 3 * SECONDS;

    /** How long a read from another rack, and the lease that it serves, may stand still: to begin anew is dear there. */
    static final long CROSS_RACK_STALL_NANOS = 12 * SECONDS;

    /** How long a member that has all of a blob goes on as a neighbour, and a home without pullers as a home. */
    static final long LINGER_NANOS = 30 * SECONDS;

    /** The longest that presence waits for company in a message; where neighbours are many, a chunk is to spread sooner. */
    static final long HAVE_DELAY_NANOS = 50 * MILLIS;

    static final long HAVE_DELAY_IN_SMALL_MESH_MIN_NANOS = 100 * MILLIS;
    static final long HAVE_DELAY_IN_SMALL_MESH_MAX_NANOS = 500 * MILLIS;

    /** How long a puller looks for a home before it goes alone. */
    static final long HOME_SEARCH_NANOS = 4 * SECONDS;

    /** How long a probe of a silent home may take. */
    static final long PROBE_TIMEOUT_NANOS = 1_000 * MILLIS;

    /** How much longer it takes while only the member that would take over misses the home. */
    static final long WITNESS_WAIT_NANOS = 6 * SECONDS;

    /** How long a home that was found dead by own probes is taken for dead. */
    static final long TAKEOVER_NANOS = 15 * SECONDS;

    /** The longest pause that an origin's Retry-After makes. */
    static final long PAUSE_MAX_NANOS = 60 * SECONDS;

    private SwarmLimits() {}
}
