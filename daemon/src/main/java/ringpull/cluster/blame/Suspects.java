package ringpull.cluster.blame;

import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;

/**
 * Remembers members whose data for a blob failed verification. They are not asked for that blob again until the daemon
 * restarts. Keeps the latest {@value #DIGESTS_MAX} blobs.
 */
public final class Suspects {
    private static final int DIGESTS_MAX = 1024;

    private final Map<Digest, Set<MemberId>> byDigest = new LinkedHashMap<>();
    private final Set<Digest> proofFirst = new LinkedHashSet<>();

    public synchronized void add(Digest digest, Collection<MemberId> members) {
        Set<MemberId> known = byDigest.remove(digest);
        Set<MemberId> all = new HashSet<>(members);
        if (known != null) {
            all.addAll(known);
        }
        byDigest.put(digest, all);
        if (byDigest.size() > DIGESTS_MAX) {
            byDigest.remove(byDigest.keySet().iterator().next());
        }
    }

    /**
     * Records that data of this blob was trusted too early. From now on, none is released before it is all verified.
     */
    public synchronized void neverEarly(Digest digest) {
        proofFirst.add(digest);
        if (proofFirst.size() > DIGESTS_MAX) {
            proofFirst.remove(proofFirst.iterator().next());
        }
    }

    public synchronized boolean isNeverEarly(Digest digest) {
        return proofFirst.contains(digest);
    }

    public synchronized boolean contains(Digest digest, MemberId member) {
        return byDigest.getOrDefault(digest, Set.of()).contains(member);
    }
}
