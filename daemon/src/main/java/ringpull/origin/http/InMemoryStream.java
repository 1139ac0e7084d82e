package ringpull.origin.http;

import java.nio.ByteBuffer;
import java.util.Optional;
import ringpull.origin.OriginStream;

/** A stream over content that is already in memory. */
public final class InMemoryStream implements OriginStream {
    private final String endpoint;
    private final boolean authentic;
    private final String mediaType;
    private final ByteBuffer content;

    /**
     * @param endpoint where the content came from
     * @param authentic whether every hop was TLS
     * @param offset the position of the first byte to return
     */
    public InMemoryStream(String endpoint, boolean authentic, Optional<String> mediaType, byte[] bytes, int offset) {
        this.endpoint = endpoint;
        this.authentic = authentic;
        this.mediaType = mediaType.orElse(ContentStream.OCTETS);
        this.content = ByteBuffer.wrap(bytes).position(offset);
    }

    /** Ends before this byte, if the content is longer. */
    public InMemoryStream upTo(long end) {
        content.limit((int) Math.min(end, content.capacity()));
        return this;
    }

    @Override
    public long sizeBytes() {
        return content.capacity();
    }

    @Override
    public String mediaType() {
        return mediaType;
    }

    @Override
    public boolean authentic() {
        return authentic;
    }

    @Override
    public String endpoint() {
        return endpoint;
    }

    @Override
    public int read(ByteBuffer into) {
        if (!content.hasRemaining()) {
            return -1;
        }
        int length = Math.min(content.remaining(), into.remaining());
        into.put(content.slice().limit(length));
        content.position(content.position() + length);
        return length;
    }

    @Override
    public void close() {}
}
