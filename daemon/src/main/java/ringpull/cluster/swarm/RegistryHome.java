package ringpull.cluster.swarm;

import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;

/**
 * The home of a registry. It divides the ring-wide limit on streams to the registry among the homes of the blobs being downloaded. A reduced share takes effect as leases end, because aborting
 * a lease would waste bytes that were already sent.
 */
final class RegistryHome {
    /**
     * Ring-wide limits on the streams that pullers add because they have measured a gain. With the streams that need no measurement, they
     * make 256 per blob and 512 per registry.
     */
    static final int ADDED_STREAMS_PER_BLOB = 256 - SwarmLimits.STREAMS_PER_BLOB;

    private static final int STREAMS_MAX = 512;

    private static final long SHARE_LIFETIME_NANOS = 5 * SwarmLimits.SECONDS;

    private final SwarmContext context;
    private final String registry;
    private final Map<Digest, Share> shares = new LinkedHashMap<>();

    private static final class Share {
        final MemberId home;
        final int wantedStreams;
        final int wantedAdded;
        long renewedAtNanos;
        int allowedStreams = -1;
        int allowedAdded;

        Share(PullMessage.Need need) {
            home = need.home();
            wantedStreams = Math.min(need.streams(), SwarmLimits.STREAMS_PER_BLOB);
            wantedAdded = Math.min(need.addedStreams(), ADDED_STREAMS_PER_BLOB);
        }
    }

    RegistryHome(SwarmContext context, String registry) {
        this.context = context;
        this.registry = registry;
    }

    /** Extracts {@code registry.example:5000} from {@code registry.example:5000/team/image}. */
    static String registryOf(String source) {
        int slash = source.indexOf('/');
        return slash < 0 ? source : source.substring(0, slash);
    }

    /** Returns the key that selects a registry's home by rendezvous hashing. */
    static Digest rendezvousKey(String registry) {
        return Digest.of(("registry " + registry).getBytes(StandardCharsets.UTF_8));
    }

    boolean isOver() {
        return shares.isEmpty();
    }

    void need(PullMessage.Need need) {

        if (need.streams() == 0) {
            shares.remove(need.digest());
        } else if (shares.containsKey(need.digest()) || shares.size() < SwarmLimits.BLOBS_MAX) {
            Share old = shares.get(need.digest());
            Share share = new Share(need);
            share.renewedAtNanos = context.nowNanos();
            share.allowedStreams = old == null ? -1 : old.allowedStreams;
            shares.put(need.digest(), share);
        }
        divide(need.digest());
    }

    void tick() {
        if (shares.values().removeIf(share -> context.nowNanos() - share.renewedAtNanos > SHARE_LIFETIME_NANOS)) {
            divide(null);
        }
    }

    /**
     * Recomputes the shares and notifies each blob's home whose share changed or that asked.
     */
    private void divide(@Nullable Digest asker) {
        // Each blob gets a stream before any gets added ones.
        int left = Math.clamp(shares.size(), SwarmLimits.STREAMS_PER_REGISTRY, STREAMS_MAX);
        int addedMax = STREAMS_MAX - left;
        int sharers = shares.size();
        long adders =
                shares.values().stream().filter(share -> share.wantedAdded > 0).count();
        for (Map.Entry<Digest, Share> entry : shares.entrySet()) {
            Share share = entry.getValue();
            int allowed = Math.min(share.wantedStreams, Math.min(left, Math.ceilDiv(left, sharers)));
            left -= allowed;
            sharers--;
            int added = (int) Math.min(share.wantedAdded, addedMax / Math.max(1, adders));
            if (entry.getKey().equals(asker) || allowed != share.allowedStreams || added != share.allowedAdded) {
                share.allowedAdded = added;
                share.allowedStreams = allowed;
                context.send(share.home, new PullMessage.Allow(registry, entry.getKey(), allowed, added));
            }
        }
    }
}
