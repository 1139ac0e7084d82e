package ringpull.cluster.ring.wire;

import com.google.protobuf.ByteString;
import java.util.Base64;
import java.util.Optional;
import java.util.function.LongSupplier;
import ringpull.cluster.ring.LadderSignature;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Ladder;
import ringpull.core.limits.FoldedLog;
import ringpull.core.tls.MemberKeys;
import ringpull.v1.LadderPart;

/**
 * Signs this node's ladder parts and verifies the signatures of other members. In a ring without certificates, ladders
 * are unsigned. Thread-safe.
 */
public final class LadderSignatures {
    private static final FoldedLog log = FoldedLog.of(LadderSignatures.class);

    private final String cluster;
    private final MemberId self;
    private final LongSupplier epoch;
    private final Optional<MemberKeys> keys;

    /**
     * @param cluster the name of the ring
     * @param epoch supplies the boot epoch; read for each signature because the ring may raise it
     * @param keys empty if this ring has no certificates
     */
    public LadderSignatures(String cluster, MemberId self, LongSupplier epoch, Optional<MemberKeys> keys) {
        this.cluster = cluster;
        this.self = self;
        this.epoch = epoch;
        this.keys = keys;
    }

    /** Builds a ladder part, signed by this member if the ring has certificates. */
    LadderPart sign(Digest digest, int firstPage, ByteString rungs) {
        LadderPart.Builder part = LadderPart.newBuilder().setRungs(rungs);
        keys.ifPresent(own -> {
            long now = epoch.getAsLong();
            MemberKeys.Signed signed = own.sign(content(digest, self, now, firstPage, rungs));
            part.setEpoch(now)
                    .setCertificates(ByteString.copyFrom(signed.certificates()))
                    .setSignature(ByteString.copyFrom(signed.signature()));
        });
        return part.build();
    }

    /**
     * Verifies the signature on a received part. Returns empty unless this member made it in its current boot epoch.
     */
    Optional<LadderSignature> check(Member by, Digest digest, int firstPage, LadderPart part) {
        if (keys.isEmpty() || part.getSignature().isEmpty() || part.getEpoch() != by.epoch()) {
            return Optional.empty();
        }
        byte[] certificates = part.getCertificates().toByteArray();
        byte[] signature = part.getSignature().toByteArray();
        MemberKeys.Signer signer = keys.get()
                .signer(
                        content(digest, by.id(), by.epoch(), firstPage, part.getRungs()),
                        new MemberKeys.Signed(certificates, signature));
        if (!(signer instanceof MemberKeys.Signer.Is(var member)
                && member.memberId().equals(by.id().hex()))) {
            log.info("{} sent an invalid signature for its ladder of {}: {}", by.name(), digest, signer);
            return Optional.empty();
        }
        Base64.Encoder text = Base64.getEncoder();
        return Optional.of(new LadderSignature(
                by.id(),
                by.epoch(),
                firstPage,
                part.getRungs().size() / Ladder.RUNG_BYTES,
                hash(part.getRungs()),
                text.encodeToString(certificates),
                text.encodeToString(signature)));
    }

    private byte[] content(Digest digest, MemberId signer, long signersEpoch, int firstPage, ByteString rungs) {
        return LadderSignature.content(
                cluster, digest, signer, signersEpoch, firstPage, rungs.size() / Ladder.RUNG_BYTES, hash(rungs));
    }

    private static Digest hash(ByteString rungs) {
        return Digest.of(rungs.toByteArray());
    }
}
