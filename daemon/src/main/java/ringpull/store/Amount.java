package ringpull.store;

/** A number of blobs and a number of bytes. */
public record Amount(long blobs, long bytes) {
    static final Amount NONE = new Amount(0, 0);

    Amount plus(Amount other) {
        return new Amount(blobs + other.blobs, bytes + other.bytes);
    }

    Amount minus(Amount other) {
        return new Amount(blobs - other.blobs, bytes - other.bytes);
    }

    Amount minusBlob(long sizeBytes) {
        return new Amount(blobs - 1, bytes - sizeBytes);
    }

    boolean isPositive() {
        return blobs > 0 || bytes > 0;
    }
}
