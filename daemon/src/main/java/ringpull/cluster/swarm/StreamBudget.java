package ringpull.cluster.swarm;

import ringpull.core.blob.Digest;

/**
 * The number of origin streams that a blob's home may lease, as allowed by the registry's home. Until that home
 * responds, the limit is one stream, so that the blob's size can be discovered meanwhile. If it never responds, the
 * limit rises to a few streams.
 */
final class StreamBudget {
    private static final int STREAMS_WITHOUT_ANSWER = 4;
    private static final long REFRESH_NANOS = SwarmLimits.SECONDS;

    private final SwarmContext context;
    private final Digest digest;
    private String registry = "";
    private int allowedStreams = 1;
    private int allowedAdded;
    private boolean wantsAdded;
    private long askedAtNanos = -SwarmLimits.NEVER;
    private long firstAskedAtNanos = SwarmLimits.NEVER;

    private boolean isAnswered;

    StreamBudget(SwarmContext context, Digest digest) {
        this.context = context;
        this.digest = digest;
    }

    int streams() {
        return allowedStreams;
    }

    /** Returns whether other blobs have all of the registry's streams. */
    boolean isQueued() {
        return isAnswered && allowedStreams == 0;
    }

    /** Returns the limit for further streams, for pullers that have measured a gain. The first call requests them. */
    int addedStreams() {
        if (!wantsAdded) {
            wantsAdded = true;
            askedAtNanos = -SwarmLimits.NEVER;
        }
        return allowedAdded;
    }

    /** Periodically renews the request at the registry's home while there are chunks to lease, then releases it. */
    void tick(String source, boolean wanted) {
        registry = source.isEmpty() || source.equals(PullMessage.Report.HOLDERS)
                ? registry
                : RegistryHome.registryOf(source);
        if (registry.isEmpty() || context.nowNanos() - askedAtNanos < REFRESH_NANOS) {
            return;
        }
        if (!wanted && !isAnswered) {
            return;
        }
        if (firstAskedAtNanos == SwarmLimits.NEVER) {
            firstAskedAtNanos = context.nowNanos();
        }
        askedAtNanos = context.nowNanos();
        if (!isAnswered && context.nowNanos() - firstAskedAtNanos > 2 * REFRESH_NANOS) {
            allowedStreams = STREAMS_WITHOUT_ANSWER;
        }
        isAnswered &= wanted;

        var first = context.ranking().order(RegistryHome.rendezvousKey(registry), "", 1);
        if (!first.isEmpty()) {
            context.send(
                    first.getFirst(),
                    new PullMessage.Need(
                            registry,
                            digest,
                            wanted ? SwarmLimits.STREAMS_PER_BLOB : 0,
                            wanted && wantsAdded ? RegistryHome.ADDED_STREAMS_PER_BLOB : 0,
                            0,
                            context.self()));
        }
    }

    void handle(PullMessage.Allow allow) {
        if (allow.registry().equals(registry)) {
            isAnswered = true;
            allowedStreams = Math.clamp(allow.streams(), 0, SwarmLimits.STREAMS_PER_BLOB);
            allowedAdded = Math.clamp(allow.addedStreams(), 0, RegistryHome.ADDED_STREAMS_PER_BLOB);
        }
    }
}
