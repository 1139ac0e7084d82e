package ringpull.cluster.swarm;

import java.time.Duration;
import java.util.Optional;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Verdict;

/**
 * What a home answers at once, without a swarm: what a tag means, manifests, and small blobs. One implementation asks other
 * homes; the other answers here, from what this node knows or finds out at the origin. Blocking, for virtual threads.
 *
 * <p>Of blobs a home gives only small ones, and pieces for clients that want no more: for these the messages of a swarm would cost
 * more than the bytes, while whole larger ones would fill the home's link.
 */
public interface HomeAnswers {
    /** The largest manifest that a home gives. */
    int INLINE_BYTES = 1 << 20;

    /** The largest config or layer that a home gives. */
    int SMALL_BYTES = 64 << 10;

    /** The longest piece of a larger blob that a home gives. */
    int PIECE_BYTES = 2 << 20;

    /** Nobody to ask. */
    HomeAnswers NONE = new HomeAnswers() {
        @Override
        public Meaning tag(ImageName tag, Duration within) {
            return Unsaid.UNKNOWN;
        }

        @Override
        public Optional<Recalled> recall(ImageName tag) {
            return Optional.empty();
        }

        @Override
        public Optional<Inline> manifest(Digest digest, Repository repository) {
            return Optional.empty();
        }
    };

    /** What a home says of a tag. */
    sealed interface Meaning {}

    /**
     * What a tag meant less than a second ago.
     *
     * @param credential identifies the credentials that the home used; empty if it has none
     */
    record Tag(Digest digest, String mediaType, long sizeBytes, String credential) implements Meaning {
        public Tag(Digest digest, String mediaType, long sizeBytes) {
            this(digest, mediaType, sizeBytes, "");
        }
    }

    /** The origin wants not to be asked now; zero if it did not say for how long. */
    record Busy(Duration retryAfter) implements Meaning {}

    /** Why else a home does not say what a tag means. */
    enum Unsaid implements Meaning {
        /** It waits for the origin: another question there would only be one more. */
        ASKING,

        /** There is none: the origin said so less than a second ago. */
        ABSENT,
        /** It is not there, or could not find out, which others may. */
        UNKNOWN
    }

    /**
     * What a tag meant when its origin was last asked.
     *
     * @param age since the origin said so
     * @param member name of the member that knows; empty: this node
     * @param verdict if it is a refusal, {@code tag} has no meaning
     */
    record Recalled(Tag tag, Duration age, String member, Verdict verdict) {
        public Recalled(Tag tag, Duration age, String member) {
            this(tag, age, member, Verdict.FOUND);
        }
    }

    /**
     * A member's report that the origin's verdict on a name has changed.
     *
     * @param age since the origin answered
     * @param credential identifies the credentials that received the verdict
     * @param broadcast whether it goes to all members, and not only to those that {@link #recall} asks
     */
    record Notice(ImageName name, Verdict verdict, Duration age, String credential, boolean broadcast) {}

    /** The bytes of a manifest or a small blob, which nobody has proven for the asker. */
    @SuppressWarnings("ArrayRecordComponent") // handed over, never compared
    record Inline(byte[] bytes, String mediaType) {}

    /**
     * Some bytes of a blob, for which only the home's word stands.
     *
     * @param sizeBytes of the whole blob
     */
    @SuppressWarnings("ArrayRecordComponent") // handed over, never compared
    record Piece(byte[] bytes, long sizeBytes) {}

    /** @param within how long to wait for the origin's answer; a home that says nothing at all is given up in any case */
    Meaning tag(ImageName tag, Duration within) throws InterruptedException;

    /** What the origin last said, while it cannot be asked; the latest that is known. Empty if nothing is, or it is not told. */
    Optional<Recalled> recall(ImageName tag) throws InterruptedException;

    /** As {@link #recall(ImageName)}, but including the refusals that apply to this credential. */
    default Optional<Recalled> recall(ImageName name, String credential) throws InterruptedException {
        return recall(name);
    }

    /** Sends a notice to other members. */
    default void announce(Notice notice) throws InterruptedException {}

    /** A random delay before a broadcast in a large ring, so that of many members with the same news few send it. */
    default Duration broadcastDelay() {
        return Duration.ZERO;
    }

    /** Receives another member's notice. */
    default void receive(Notice notice) {}

    /** Empty if it does not have it, or it is too large. */
    Optional<Inline> manifest(Digest digest, Repository repository) throws InterruptedException;

    /**
     * The manifest that a tag means, from the member that said so: for what no origin gives by its digest. Empty if that is this
     * node, or it does not say.
     */
    default Optional<Inline> meaning(ImageName tag, Digest digest) throws InterruptedException {
        return Optional.empty();
    }

    /** A config or layer. Empty if it does not have it, it is too large, or it has told enough for now. */
    default Optional<Inline> small(Digest digest, Repository repository) throws InterruptedException {
        return Optional.empty();
    }

    /** A piece of a blob. Empty if it cannot read it from an origin that shows who it is, or has too much to do. */
    default Optional<Piece> piece(Digest digest, Repository repository, ByteRange piece) throws InterruptedException {
        return Optional.empty();
    }

    /** Offers to read a file whose digest nobody knows. The name of the member that does so already; empty: this node is to. */
    default Optional<String> firstReader(ImageName name) throws InterruptedException {
        return Optional.empty();
    }
}
