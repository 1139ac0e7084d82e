package ringpull.origin;

/** Other bytes than those of a stream, or the same in another way; all else is as that stream says. */
public abstract class ForwardingStream implements OriginStream {
    private final OriginStream stream;

    protected ForwardingStream(OriginStream stream) {
        this.stream = stream;
    }

    @Override
    public final long sizeBytes() {
        return stream.sizeBytes();
    }

    @Override
    public final String mediaType() {
        return stream.mediaType();
    }

    @Override
    public final boolean authentic() {
        return stream.authentic();
    }

    @Override
    public final String endpoint() {
        return stream.endpoint();
    }
}
