package ringpull.cluster.ring;

import java.nio.charset.StandardCharsets;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Ladder;

/**
 * A member's signature over part of a blob's ladder. It makes the signer accountable, because the verified blob shows
 * whether the part is correct. The blob size is not signed: a digest has only one size, and leaving it out means that a
 * request with a wrong size cannot trick a member into signing something false.
 *
 * @param epoch the signer's boot epoch
 * @param firstPage the first page of the part
 * @param rungs the number of rungs in the part
 * @param hash the SHA-256 of the rungs
 * @param certificates the signer's certificate followed by its chain to a CA, as Base64-encoded DER
 * @param signature the Base64-encoded signature, made with the signer's key
 */
public record LadderSignature(
        MemberId signer, long epoch, int firstPage, int rungs, Digest hash, String certificates, String signature) {
    /** Domain separator. Each kind of signed data starts with a different one. */
    private static final String DOMAIN = "ringpull/ladder/1";

    /**
     * Returns the bytes to sign: one field per line, with the ring's name last.
     *
     * @param cluster the name of the ring
     */
    public static byte[] content(
            String cluster, Digest digest, MemberId signer, long epoch, int firstPage, int rungs, Digest hash) {
        return String.join(
                        "\n",
                        DOMAIN,
                        digest.encode(),
                        signer.hex(),
                        Long.toString(epoch),
                        Integer.toString(firstPage),
                        Integer.toString(rungs),
                        hash.encode(),
                        cluster)
                .getBytes(StandardCharsets.UTF_8);
    }

    /** Whether the signed hash matches the same part of this ladder. */
    public boolean matches(Ladder ladder) {
        return ladder.hash(firstPage, rungs).filter(hash::equals).isPresent();
    }
}
