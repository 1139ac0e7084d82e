package ringpull.fetch.swarm;

import java.io.IOException;

/** Thrown when the origin reports a different size for a blob than members announced. */
public final class SizeDiffers extends IOException {
    private final long sizeBytes;

    public SizeDiffers(long saidBytes, long sizeBytes) {
        super("the ring announced " + saidBytes + " bytes, the origin has " + sizeBytes);
        this.sizeBytes = sizeBytes;
    }

    /** The size that the origin reports. */
    public long sizeBytes() {
        return sizeBytes;
    }
}
