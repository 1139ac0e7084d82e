package ringpull.api.control;

import io.grpc.Status;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.blob.TypedDigest;
import ringpull.core.trace.Journal;
import ringpull.store.BlobStore;

/** Resolves digests that users enter. An abbreviated digest is looked up among the blobs that this node knows. */
final class TypedDigests {
    private static final int NAMED_MAX = 5;

    private final BlobStore store;
    private final Journal journal;

    TypedDigests(BlobStore store, Journal journal) {
        this.store = store;
        this.journal = journal;
    }

    /** Empty if the text may be an image name. Throws if it is an invalid, unknown or ambiguous digest. */
    Optional<Digest> find(String text) {
        Optional<TypedDigest> typed;
        try {
            typed = TypedDigest.parse(text);
        } catch (IllegalArgumentException e) {
            throw ControlService.invalid(String.valueOf(e.getMessage()));
        }
        return typed.map(digest -> digest.whole().orElseGet(() -> complete(digest)));
    }

    private Digest complete(TypedDigest beginning) {
        Stream<Digest> known =
                Stream.concat(store.list().stream().map(blob -> blob.digest().content()), journal.digests().stream());
        List<Digest> found =
                known.filter(beginning::begins).distinct().limit(NAMED_MAX + 1L).toList();
        if (found.isEmpty()) {
            throw Status.NOT_FOUND
                    .withDescription(
                            "this node knows no blob that begins with " + beginning + ": give all 64 hex digits")
                    .asRuntimeException();
        }
        if (found.size() > 1) {
            String names = found.stream().limit(NAMED_MAX).map(Digest::toString).collect(Collectors.joining(", "));
            throw ControlService.invalid("several blobs begin with " + beginning + ": " + names);
        }
        return found.getFirst();
    }
}
