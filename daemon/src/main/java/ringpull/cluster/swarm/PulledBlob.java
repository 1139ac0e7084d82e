package ringpull.cluster.swarm;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;

/** A home's state for one blob: its size, its pullers and their leases. */
final class PulledBlob {
    private final Digest digest;
    private final String scope;
    private final Map<MemberId, PullerRecord> byId = new LinkedHashMap<>();
    private final List<PullerRecord> pullers = new ArrayList<>();
    private long sizeBytes = -1;
    private @Nullable LeaseBook book;

    /** @param scope the rack that this home coordinates; empty for the blob's home */
    PulledBlob(Digest digest, String scope) {
        this.digest = digest;
        this.scope = scope;
    }

    Digest digest() {
        return digest;
    }

    String scope() {
        return scope;
    }

    /** Returns the blob's size, or -1 if unknown. */
    long sizeBytes() {
        return sizeBytes;
    }

    /** Returns the lease book, or null until the size is known. */
    @Nullable
    LeaseBook book() {
        return book;
    }

    /** Records the blob's size and creates the lease book. */
    LeaseBook sizeKnown(long bytes) {
        sizeBytes = bytes;
        LeaseBook opened = new LeaseBook(Chunk.count(bytes));
        book = opened;
        return opened;
    }

    /** Returns the pullers in order of registration. */
    List<PullerRecord> pullers() {
        return pullers;
    }

    @Nullable
    PullerRecord puller(MemberId id) {
        return byId.get(id);
    }

    void add(PullerRecord puller) {
        byId.put(puller.id, puller);
        pullers.add(puller);
    }

    void remove(PullerRecord puller) {
        byId.remove(puller.id);
        pullers.remove(puller);
    }

    /** Returns the source repository of the first puller that reports one, or an empty string if none does. */
    String source() {
        for (PullerRecord puller : pullers) {
            if (!puller.report.source().isEmpty()) {
                return puller.report.source();
            }
        }
        return "";
    }

    /** Returns whether chunks still have to be downloaded from the origin. */
    boolean wantsStreams() {
        return !pullers.isEmpty() && (book == null || !book.complete());
    }
}
