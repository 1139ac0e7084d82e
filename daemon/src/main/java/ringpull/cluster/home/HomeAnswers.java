package ringpull.cluster.home;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.blob.Source;
import ringpull.core.limits.ResponseWatch;
import ringpull.origin.Pauses;

/**
 * The requests that a home answers directly, without a swarm: tags, manifests and small blobs. The home answers them with its
 * {@link HomeNames} and {@link HomeContent}. Blocks; called on virtual threads.
 *
 * <p>A home sends only small blobs, and ranges for clients that need no more. For these a swarm's messages would cost more than
 * the bytes, while whole large blobs would saturate the home's link.
 */
public interface HomeAnswers {
    /** The largest manifest that a home returns. */
    int INLINE_BYTES = 1 << 20;

    /** The largest config or layer that a home returns. */
    int SMALL_BYTES = 64 << 10;

    /** The longest range of a larger blob that a home returns. */
    int PIECE_BYTES = 2 << 20;

    /** A home's answer for a tag. */
    sealed interface TagResolution {}

    /** The digest that the origin has just returned for a tag. */
    record Tag(Digest digest, String mediaType, long sizeBytes) implements TagResolution {}

    /**
     * The home is still waiting for the origin.
     *
     * @param since lets the caller's next question join the same request
     * @param lastResponse how long ago the origin responded to a part of that request, if it has
     */
    record Asking(long since, Optional<Duration> lastResponse) implements TagResolution {}

    /**
     * How a member reads a registry. Denials apply only to members with the same credentials, and a tag's answer only to those with the same
     * endpoints, because a cache may have an old one.
     *
     * @param credential empty if the member has none
     * @param endpoints empty if they are unknown
     */
    record Reader(String credential, String endpoints) {}

    /** Other reasons why a home returns no digest. */
    enum NoDigest implements TagResolution {
        /** The origin has just answered 404. */
        ABSENT,
        /** The origin has failed the home. {@link #pauses} has the pause, if it applies to this node's credentials too. */
        PAUSED,
        /** The home is unreachable or could not resolve the tag. The caller may still succeed. */
        UNKNOWN
    }

    /**
     * The origin's last answer for a tag.
     *
     * @param age the time since the origin answered
     * @param member the name of the member that has the record; empty for this node
     * @param verdict if it is a refusal, {@code tag} is not valid
     */
    record Recalled(Tag tag, Duration age, String member, OriginVerdict verdict) {}

    /**
     * A member's report of the origin's answer for a name.
     *
     * @param digest what a tag or a digest has resolved to
     * @param age since the origin answered
     * @param reader describes the member that received the answer
     * @param broadcast whether it goes to all members, and not only to those that {@link #recall} asks
     */
    record Notice(
            ImageName name,
            OriginVerdict verdict,
            Optional<Digest> digest,
            Duration age,
            Reader reader,
            boolean broadcast) {}

    /** The bytes of a manifest or a small blob. The caller must verify them. */
    @SuppressWarnings("ArrayRecordComponent") // handed over, never compared
    record Inline(byte[] bytes, String mediaType) {}

    /** The answer of an image's home to a request for one of the image's manifests or small blobs. */
    sealed interface ImagePart {
        /** @param isFirst whether no other member has just asked for the repository, so that this node will probably read the layers from the origin */
        record Sent(Inline blob, boolean isFirst) implements ImagePart {}

        enum NotSent implements ImagePart {
            /** This node is the image's home. */
            OWN,

            /**
             * The caller asks the digest's home. The image is unknown, or its home is busy, or was refused by the
             * origin. Asking the origin instead would turn one member's missing credentials into a request from every member.
             */
            DECLINED,

            /** The caller asks the origin, because no time is left for another home. */
            TIMED_OUT
        }
    }

    /**
     * A range of a blob, which the caller cannot verify.
     *
     * @param sizeBytes of the whole blob
     */
    @SuppressWarnings("ArrayRecordComponent") // handed over, never compared
    record Piece(byte[] bytes, long sizeBytes) {}

    /**
     * Asks a tag's home, until it has an answer or has failed.
     *
     * @param mayChange whether the home's request to the origin must begin after this call
     * @param watch receives the origin's responses to the home
     */
    TagResolution tag(ImageName tag, boolean mayChange, ResponseWatch watch) throws InterruptedException;

    /** Returns the name of a member with these endpoints to which the registry answers a lookup now. */
    Optional<String> witness(ImageName name, Reader reader) throws InterruptedException;

    /** Lets the home of an image's name log in at the registry. */
    void logIn(ImageName name) throws InterruptedException;

    /** The latest known answer of the origin, for use during an outage. Empty if there is none, or members do not share it. */
    Optional<Recalled> recall(ImageName tag) throws InterruptedException;

    /** As {@link #recall(ImageName)}, but including the refusals that apply to this reader. */
    Optional<Recalled> recall(ImageName name, Reader reader) throws InterruptedException;

    /** Sends a notice to other members. */
    void announce(Notice notice) throws InterruptedException;

    /**
     * A random delay before a broadcast in a large ring, so that only a few of the members with the same update send
     * it.
     */
    Duration broadcastDelay();

    /** Empty if it does not have it, or it is too large. */
    Optional<Inline> manifest(Digest digest, Source source) throws InterruptedException;

    /**
     * Reads a tag's manifest from the tag's home, for content that no origin serves by digest. Empty if this node is the home,
     * or the home does not send it.
     */
    Optional<Inline> meaning(ImageName tag, Digest digest) throws InterruptedException;

    /** Reads a config or layer. Empty if the home does not have it, it is too large, or the home's budget is used up. */
    Optional<Inline> small(Digest digest, Source source) throws InterruptedException;

    /** Records what a tag has resolved to, so that {@link #imagePart} asks the tag's home for that manifest. */
    void noteRoot(ImageName tag, Digest root);

    /** Records the blobs that a manifest or an index lists, so that {@link #imagePart} asks the same home for them. */
    void noteParts(Source source, Digest manifest, List<Digest> parts);

    /** Reads a manifest or a small blob from the home of its image's name, which is already logged in at the registry. */
    ImagePart imagePart(Digest digest, ContentKind kind, Source source) throws InterruptedException;

    /** This node's pauses of origins. They include those that homes have passed on in place of an answer. */
    Pauses pauses();

    /** Reports a member that is silent as a holder, so that requests do not wait for it again as a home. */
    void noteSilent(MemberId member);

    /** Reads a range of a blob. Empty if the home cannot read it from an origin over TLS, or is overloaded. */
    Optional<Piece> piece(Digest digest, Source source, ByteRange piece) throws InterruptedException;
}
