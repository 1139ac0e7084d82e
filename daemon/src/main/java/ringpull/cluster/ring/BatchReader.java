package ringpull.cluster.ring;

import com.google.protobuf.ByteString;
import java.util.List;
import ringpull.core.blob.Digest;

/** Reads many small blobs from a member with one request. Thread-safe. */
public interface BatchReader {
    /** The limits of one request. */
    int BLOBS_MAX = 256;

    int BYTES_MAX = 1 << 20;

    BatchReader NONE = (_, _) -> List.of();

    /** Returns the unverified bytes for each digest, with none for a blob that the member does not serve. Empty if the request fails. */
    List<ByteString> read(Member member, List<Digest> digests) throws InterruptedException;
}
