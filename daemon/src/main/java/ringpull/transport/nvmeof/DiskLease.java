package ringpull.transport.nvmeof;

import java.time.Duration;
import java.util.UUID;
import ringpull.host.helper.NvmeofEndpoint;

/**
 * A holder's time-limited export of one blob to one reader.
 *
 * @param endpoint the address of the holder's NVMe target
 * @param namespace the UUID of the namespace that contains the blob
 * @param offset where in the namespace the blob begins; a multiple of {@link DiskLayout#BLOCK_BYTES}
 * @param sizeBytes the size of the blob
 * @param lifetime how long the lease is valid after it was granted; requesting it again renews it
 */
public record DiskLease(NvmeofEndpoint endpoint, UUID namespace, long offset, long sizeBytes, Duration lifetime) {
    private static final Duration LIFETIME_MAX = Duration.ofHours(1);

    /**
     * @throws IllegalArgumentException if a value from the holder is out of range
     */
    public DiskLease {
        if (offset < 0
                || offset % DiskLayout.BLOCK_BYTES != 0
                || offset > DiskLayout.LEAD_BYTES
                || sizeBytes < 0
                || sizeBytes > Long.MAX_VALUE / 2
                || !lifetime.isPositive()
                || lifetime.compareTo(LIFETIME_MAX) > 0) {
            throw new IllegalArgumentException(
                    "invalid lease: " + sizeBytes + " bytes at " + offset + " of a disk for " + lifetime);
        }
    }
}
