package ringpull.fetch.swarm;

import java.io.IOException;
import ringpull.core.blob.ByteRange;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;

/**
 * The destination of a swarm download. {@link #openWithAnnouncedSize} is called on the download thread, the other methods on any
 * thread.
 */
public interface Arrival {
    /**
     * Opens the partial file with the size that members announce.
     *
     * @throws SizeDiffers if the origin was asked and reports a different size
     */
    PartialBlob openWithAnnouncedSize(long sizeBytes) throws StoreFull, IOException, InterruptedException;

    /** Records that an origin reports the size with which the file was opened. */
    void confirmSize();

    /** Signals that more chunks are present. */
    void landed();

    /** Records the media type that an origin reports. */
    void mediaType(String type);

    /** Releases present bytes that came from an authenticated origin, so that they may be sent to clients. */
    void release(ByteRange range);
}
