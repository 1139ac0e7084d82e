package ringpull.fetch.verify;

import java.util.BitSet;

/** Receives the verification progress of a blob during its download. Called from any thread; must return quickly. */
public interface ProofListener {
    /** Two members on different hosts have confirmed these chunks. */
    void release(BitSet chunks);

    /** These chunks match a ladder that this node verified earlier. */
    void releaseVerified(BitSet chunks);

    /** The whole blob is verified. */
    void proven();

    /** More bytes are present. */
    void progressed();
}
