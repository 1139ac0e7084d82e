package ringpull.cluster.ring.wire;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberVersion;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.limits.Timeouts;

/** Blobs with their sizes, in the order of their last use. */
public record FixedBlobs(Map<Digest, Long> sizes, Set<Digest> pins) implements LocalBlobs {
    /** Starts a member that has these blobs. */
    public static RingNode start(
            ControlPort port, Member self, Config.Ring settings, Map<Digest, Long> sizes, Timeouts timeouts)
            throws IOException {
        return RingNode.start(port, withVersion(self), settings, new FixedBlobs(sizes, Set.of()), timeouts);
    }

    public static RingNode start(ControlPort port, Member self, Config.Ring settings, Map<Digest, Long> sizes)
            throws IOException {
        return start(port, self, settings, sizes, Timeouts.STANDARD);
    }

    @Override
    public long count() {
        return sizes.size();
    }

    @Override
    public long sizeBytes(Digest digest) {
        return sizes.getOrDefault(digest, -1L);
    }

    @Override
    public boolean isPinned(Digest digest) {
        return pins.contains(digest);
    }

    @Override
    public List<Digest> latest(boolean pinned, int max) {
        List<Digest> all = sizes.keySet().stream()
                .filter(digest -> isPinned(digest) == pinned)
                .toList();
        return all.subList(Math.max(0, all.size() - max), all.size());
    }

    /** A ring refuses a member that announces no version. */
    private static Member withVersion(Member self) {
        return !MemberVersion.of(self).isEmpty()
                ? self
                : new Member(
                        self.id(),
                        self.epoch(),
                        self.name(),
                        self.addresses(),
                        self.controlPort(),
                        self.dataPort(),
                        self.rack(),
                        self.zone(),
                        MemberVersion.add(self.transports(), "development"),
                        self.weight());
    }
}
