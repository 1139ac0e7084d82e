package ringpull.cluster.ring;

import ringpull.core.blob.Digest;

/**
 * Computes well-mixed 64-bit fingerprints of members and blobs. They must be identical on all nodes and in all
 * releases.
 *
 * <p>Inventories identify blobs by fingerprint, not by full digest. A collision, even a deliberate one, only makes a
 * reader ask a member that responds with 404. Received data is still verified against the digest.
 */
final class Fingerprint {
    private Fingerprint() {}

    /** A bijection in which each input bit flips about half of the output bits. */
    static long mix(long bits) {
        long x = bits + 0x9e3779b97f4a7c15L;
        x = (x ^ (x >>> 30)) * 0xbf58476d1ce4e5b9L;
        x = (x ^ (x >>> 27)) * 0x94d049bb133111ebL;
        return x ^ (x >>> 31);
    }

    static long of(MemberId id) {
        long high = Long.parseUnsignedLong(id.hex(), 0, 16, 16);
        long low = Long.parseUnsignedLong(id.hex(), 16, 32, 16);
        return mix(high ^ mix(low));
    }

    static long of(Digest digest) {

        long fingerprint = 0;
        for (int i = 0; i < Digest.SIZE_BYTES / Long.BYTES; i++) {
            fingerprint = mix(fingerprint ^ digest.word(i));
        }
        return fingerprint;
    }
}
