package ringpull.fetch.proof;

import java.io.IOException;
import ringpull.core.blob.ProofFailed;
import ringpull.core.blob.ProvenBlob;

/** The verification result of one download attempt. */
public sealed interface Verdict {
    record Proven(ProvenBlob proof) implements Verdict {}

    record Refuted(ProofFailed failure) implements Verdict {}

    record Unreadable(IOException failure) implements Verdict {}
}
