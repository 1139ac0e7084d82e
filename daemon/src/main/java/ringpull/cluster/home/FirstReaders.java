package ringpull.cluster.home;

import java.util.LinkedHashMap;
import java.util.SequencedMap;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.ImageName;

/**
 * Records, at the home of a name whose digest is still unknown, which member downloads the file for the ring.
 * Thread-safe.
 */
final class FirstReaders {

    static final int NAMES_MAX = 4_096;

    /** The readers, ordered from least to most recently active. */
    private final SequencedMap<ImageName, Reader> readers = new LinkedHashMap<>();

    private final long silenceNanos;

    private record Reader(MemberId member, long heardAtNanos) {}

    /**
     * @param silenceNanos after this time, a reader that has stopped calling {@link #ask} is assumed to have finished or died.
     *     It must leave time for a finished download to be announced to the ring
     */
    FirstReaders(long silenceNanos) {
        this.silenceNanos = silenceNanos;
    }

    /** Returns the active reader of the name. If there is no other, {@code asker} becomes or remains the reader. */
    synchronized MemberId ask(ImageName name, MemberId asker, long nowNanos) {
        Reader reader = readers.get(name);
        if (reader != null && !reader.member.equals(asker) && nowNanos - reader.heardAtNanos < silenceNanos) {
            return reader.member;
        }
        readers.putLast(name, new Reader(asker, nowNanos));
        if (readers.size() > NAMES_MAX) {
            readers.pollFirstEntry();
        }
        return asker;
    }
}
