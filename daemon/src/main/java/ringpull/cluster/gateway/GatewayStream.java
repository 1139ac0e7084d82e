package ringpull.cluster.gateway;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.Context;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.ClientCalls;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Wait;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.v1.GatewayGrpc;
import ringpull.v1.GatewayReply;
import ringpull.v1.GatewayRequest;

/** One request to a gateway, and its response. */
final class GatewayStream implements OriginStream {

    private static final Pattern PRINTABLE = Pattern.compile("[ -~]{0,200}");

    private final GatewayRing ring;
    private final Member gateway;
    private final boolean trusted;
    private final Channel channel;
    private final Context.CancellableContext context = Context.ROOT.withCancellation();
    private final BlockingClientCall<?, GatewayReply> call;
    private GatewayReply.Head head = GatewayReply.Head.getDefaultInstance();
    private ByteBuffer content = ByteBuffer.allocate(0);
    private long position;
    private long end;

    /** The gateway cannot serve the request, and another one may. */
    static final class Unavailable extends IOException {
        private static final long serialVersionUID = 1;

        Unavailable(Member gateway, String why) {
            super("the gateway " + gateway.name() + " " + why);
        }

        Unavailable(Member gateway, StatusException cause) {
            this(gateway, "failed: " + GatewayCodec.text(String.valueOf(cause.getMessage())));
            initCause(cause);
        }

        /** Whether the gateway rejects only this request, for example because it lacks the operation. */
        boolean isOfRequest() {
            return Status.fromThrowable(this).getCode() == Status.Code.INVALID_ARGUMENT;
        }
    }

    private GatewayStream(GatewayRing ring, Member gateway, boolean trusted, GatewayRequest request) {
        this.ring = ring;
        this.gateway = gateway;
        this.trusted = trusted;
        this.channel = ring.channel(gateway);
        Context previous = context.attach();
        try {
            call = ClientCalls.blockingV2ServerStreamingCall(
                    channel, GatewayGrpc.getFetchMethod(), CallOptions.DEFAULT, request);
        } finally {
            context.detach(previous);
        }
    }

    /**
     * Sends a request, and waits for the head of the response.
     *
     * @param trusted whether to believe the gateway that bytes came from the origin over TLS
     */
    static GatewayStream open(
            GatewayRing ring, Member gateway, boolean trusted, GatewayRequest request, Duration timeout)
            throws Unavailable, OriginException, InterruptedException {
        GatewayStream stream = new GatewayStream(ring, gateway, trusted, request);
        try {
            stream.begin(request, timeout);
            return stream;
        } catch (Unavailable | OriginException | InterruptedException e) {
            stream.close();
            throw e;
        }
    }

    private void begin(GatewayRequest request, Duration timeout)
            throws Unavailable, OriginException, InterruptedException {
        GatewayReply first = next(timeout);
        if (first.hasFailure()) {
            throw GatewayCodec.decode(first.getFailure(), gateway);
        }
        head = first.getHead();
        boolean resolves = request.getOperation() == GatewayRequest.Operation.RESOLVE
                || request.getOperation() == GatewayRequest.Operation.FIND_PUBLIC;
        if (!first.hasHead()
                || head.getSizeBytes() < 0
                || head.getSizeBytes() > Chunk.BLOB_BYTES_MAX
                || (resolves
                        && (head.getDigest().size() != Digest.SIZE_BYTES
                                || tag().digest().isPrivate()))
                || !PRINTABLE.matcher(head.getMediaType()).matches()
                || !PRINTABLE.matcher(head.getEndpoint()).matches()) {
            throw new Unavailable(gateway, "sent an invalid response");
        }
        position = request.getOffset();
        end = request.getLength() == 0
                ? head.getSizeBytes()
                : Math.min(head.getSizeBytes(), position + request.getLength());
    }

    /** Waits in steps, because a gateway that has lost power does not close its connections. */
    private GatewayReply next(Duration timeout) throws Unavailable, InterruptedException {
        for (long seconds = 0; seconds < timeout.toSeconds(); seconds++) {
            try {
                GatewayReply reply = call.read(1, TimeUnit.SECONDS);
                if (reply == null) {
                    throw new Unavailable(gateway, "ended its response early");
                }
                return reply;
            } catch (TimeoutException e) {
                if (ring.trusted(gateway.id()).isEmpty()) {
                    break;
                }
            } catch (StatusException e) {
                if (e.getStatus().getCode() == Status.Code.UNAVAILABLE) {
                    ring.discard(channel);
                }
                throw new Unavailable(gateway, e);
            }
        }
        ring.discard(channel);
        throw new Unavailable(gateway, "did not answer in time (timeout)");
    }

    /** The answer to a request that resolves a tag. */
    Origin.TagAnswer tag() {
        return new Origin.TagAnswer(Digest.ofBytes(head.getDigest().toByteArray()), mediaType(), sizeBytes());
    }

    @Override
    public long sizeBytes() {
        return head.getSizeBytes();
    }

    @Override
    public String mediaType() {
        return head.getMediaType();
    }

    @Override
    public boolean authentic() {
        return trusted && head.getAuthentic();
    }

    @Override
    public String endpoint() {
        return head.getEndpoint() + " through "
                + gateway.name().substring(0, Math.min(gateway.name().length(), 40));
    }

    @Override
    public int streamsMax() {
        return GatewayService.STREAMS_PER_MEMBER;
    }

    @Override
    public boolean goOn() {
        end = head.getGoesOn() ? head.getSizeBytes() : end;
        return head.getGoesOn();
    }

    @Override
    public int read(ByteBuffer into) throws IOException {
        if (position >= end) {
            return -1;
        }
        if (!content.hasRemaining()) {
            try {
                content = next(ring.timeouts().of(Wait.GATEWAY_STALL))
                        .getContent()
                        .asReadOnlyByteBuffer();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new InterruptedIOException("interrupted while reading from " + gateway.name());
            }
            if (!content.hasRemaining()) {
                throw new Unavailable(gateway, "sent an invalid response");
            }
        }
        int length = (int) Math.min(Math.min(into.remaining(), content.remaining()), end - position);
        into.put(content.slice(content.position(), length));
        content.position(content.position() + length);
        position += length;
        return length;
    }

    @Override
    public void close() {
        context.close();
    }
}
