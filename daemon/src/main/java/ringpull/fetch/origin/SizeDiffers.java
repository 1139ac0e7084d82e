package ringpull.fetch.origin;

import java.io.IOException;

/** Thrown when the origin reports a different size for a blob than expected, for example because members announced a false one. */
public final class SizeDiffers extends IOException {
    private final long sizeBytes;

    public SizeDiffers(long expectedBytes, long sizeBytes) {
        super("the origin has " + sizeBytes + " bytes instead of " + expectedBytes);
        this.sizeBytes = sizeBytes;
    }

    /** The size that the origin reports. */
    public long sizeBytes() {
        return sizeBytes;
    }
}
