package ringpull.api.mirror.exchange;

import java.util.List;
import java.util.Set;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;

/** Unverified bytes that loaders may have kept, because their responses ended before the bytes were found to be right. Thread-safe. */
final class UnconfirmedBytes {
    private static final int RESPONSES_MAX = 4096;

    private final Set<Sent> all = Caches.set(RESPONSES_MAX);

    /** @param hash of the bytes as they were sent */
    record Sent(Digest blob, ByteRange bytes, Digest hash) {}

    void add(Sent sent) {
        all.add(sent);
    }

    /** The bytes that a loader which resumes at this offset may have. Nothing follows such bytes in a response, so it resumes among them. */
    List<Sent> before(Digest blob, long offset) {
        List<Sent> earlier = List.copyOf(all).stream()
                .filter(sent -> sent.blob.equals(blob) && sent.bytes.offset() < offset)
                .toList();
        return earlier.stream().anyMatch(sent -> offset <= sent.bytes.end()) ? earlier : List.of();
    }
}
