package ringpull.fetch;

/** The part of {@link Blobs} that a reader of whole blobs needs, such as one of manifests. */
@FunctionalInterface
public interface BlobSupplier {
    /**
     * Returns the blob from the store, or its shared download, which this call starts if none is running. Blocks only on the
     * local disk, except for what bypasses the store, and the search for a blob without a source. Call it on a virtual thread.
     */
    Delivery deliver(BlobRequest request) throws InterruptedException;
}
