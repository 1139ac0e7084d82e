package ringpull.catalog.signature;

import java.util.Optional;
import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;

/** One way to read signatures from a repository. Nothing that it returns is trusted. Blocks. */
interface SignatureSource {
    /** Empty if there is no such tag. */
    Optional<Digest> resolve(String tag) throws PullFailed, InterruptedException;

    byte[] read(ContentKind kind, Digest digest) throws PullFailed, InterruptedException;
}
