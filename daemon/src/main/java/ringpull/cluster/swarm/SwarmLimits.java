package ringpull.cluster.swarm;

import java.util.concurrent.TimeUnit;

/** Size limits and timeouts of the swarm protocol. */
public final class SwarmLimits {
    /** Maximum number of runs in a list of a report or grant. These messages never carry a bitmap. */
    public static final int RUNS_PER_REPORT = 64;

    /** Maximum number of leases in one message, and per puller. */
    public static final int LEASES_PER_PULLER = 64;

    /** Maximum number of neighbours in a grant, and of contacts in a report. */
    public static final int MEMBERS_PER_MESSAGE = 32;

    /** Maximum number of runs in one {@link PullMessage.Have}. Further runs go into another message. */
    public static final int RUNS_PER_HAVE = 1_024;

    /** Maximum number of statements in one {@link PullMessage.Have}. */
    public static final int STATEMENTS_PER_HAVE = 128;

    public static final int CHUNKS_PER_STATEMENT = 64;

    public static final int SIGNATURE_BYTES = 1_024;

    /** Maximum size of a signer's certificate together with its chain to a CA. */
    public static final int CERTIFICATES_BYTES = 16 << 10;

    /** Maximum number of unresponsive homes listed in a report. */
    public static final int SILENT_HOMES = 4;

    /** Maximum number of times a message is forwarded on its way to a home. */
    public static final int HOPS_MAX = 3;

    /** Ring-wide limits on the origin streams that need no measurement. Further blobs of a registry get one each. */
    public static final int STREAMS_PER_BLOB = 16;

    public static final int STREAMS_PER_REGISTRY = 64;

    /** Maximum length of {@code registry/repository}. */
    public static final int SOURCE_CHARS = 512;

    /** The length that a lease may have at any rate, unless its puller has added streams. */
    static final int CHUNKS_PER_LEASE = 64;

    /** Number of chunks in a puller's first lease. */
    static final int CHUNKS_OF_FIRST_LEASE = 8;

    /** Maximum number of pullers that a home tracks for one blob. */
    static final int PULLERS_PER_HOME = 20_000;

    /** Maximum number of blobs that this member coordinates as a home and, separately, that it pulls. */
    static final int BLOBS_MAX = 4_096;

    /** Target and maximum number of neighbours per puller. */
    static final int NEIGHBOURS_WANTED = 32;

    static final int NEIGHBOURS_MAX = 64;

    static final long MILLIS = TimeUnit.MILLISECONDS.toNanos(1);
    static final long SECONDS = TimeUnit.SECONDS.toNanos(1);
    static final long NEVER = Long.MAX_VALUE / 2;

    /** Bounds of the report interval. Pullers with leases report at the minimum interval. */
    static final long REPORT_INTERVAL_MIN_NANOS = 500 * MILLIS;

    static final long REPORT_INTERVAL_MAX_NANOS = 10 * SECONDS;

    /** How long a member stays in the swarm after verifying the blob, and how long a home outlives its last report. */
    static final long LINGER_NANOS = 30 * SECONDS;

    /** How long a home is considered dead after this member's own probes failed. */
    static final long TAKEOVER_NANOS = 15 * SECONDS;

    private SwarmLimits() {}
}
