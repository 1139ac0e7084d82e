package ringpull.store;

import java.time.Instant;
import ringpull.core.blob.Digest;

/** The part of a {@link StoredBlob} that is always in memory. */
public record BlobSummary(Digest digest, long sizeBytes, Instant lastUse) {}
