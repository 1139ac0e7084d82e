package ringpull.swarm;

import java.util.LinkedHashMap;
import java.util.SequencedMap;
import ringpull.blob.ImageName;
import ringpull.ring.MemberId;

/** At the home of names whose digests nobody knows yet: which member reads each for the ring. Thread-safe. */
public final class FirstReaders {
    /** A reader that has not asked for so long has ended, or died. Until then the ring hears of what it has read. */
    static final long SILENCE_NANOS = 10 * SwarmLimits.SECONDS;

    /** The one that has been silent longest comes first. */
    private final SequencedMap<ImageName, Reader> readers = new LinkedHashMap<>();

    private record Reader(MemberId member, long heardAtNanos) {}

    /** The asker itself, unless another one reads it. */
    public synchronized MemberId ask(ImageName name, MemberId asker, long nowNanos) {
        Reader reader = readers.get(name);
        if (reader != null && !reader.member.equals(asker) && nowNanos - reader.heardAtNanos < SILENCE_NANOS) {
            return reader.member;
        }
        readers.putLast(name, new Reader(asker, nowNanos));
        if (readers.size() > SwarmLimits.BLOBS_MAX) {
            readers.pollFirstEntry();
        }
        return asker;
    }
}
