package ringpull.fetch.verify;

import java.io.IOException;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.VerifiedBlob;

/** The verification result of one download attempt. */
public sealed interface Verdict {
    record Proven(VerifiedBlob proof) implements Verdict {}

    record Refuted(DigestMismatch failure) implements Verdict {}

    record Unreadable(IOException failure) implements Verdict {}
}
