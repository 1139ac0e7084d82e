package ringpull.api.mirror.exchange;

import io.netty.handler.codec.http.HttpHeaders;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;

/**
 * The response to a model loader. Until {@link #begin}, a thread of its own has the reply, and keeps the loader from timing out. If
 * that needs unverified bytes, nothing follows them unless they equal the verified ones.
 */
final class LoaderBody implements AutoCloseable {
    private static final int PIECE_BYTES = 8 << 10;

    /** One request to the origin brings this much, which serves for several pieces. */
    private static final int READ_BYTES = 64 << 10;

    /** A piece is at most this fraction of the remaining bytes, so that they last. */
    private static final int PIECES_MIN = 256;

    private final WantedBlob wanted;
    private final Loader loader;
    private final RequestedRange.Selection selection;
    private final Reply reply;
    private final ExchangeContext context;
    private final KeepAliveThread keepAlive = new KeepAliveThread();
    private final MessageDigest sent = Digest.hasher();
    private final MessageDigest verified = Digest.hasher();
    private volatile @Nullable Fetch download;
    private int rounds;
    private ByteBuffer unsent = ByteBuffer.allocate(0);

    private long earlyBytes;
    private boolean hasBegun;
    private @Nullable WithheldEnd withheld;
    private UnconfirmedBytes.@Nullable Sent unconfirmed;

    /** The number of bytes that were sent, or compared with those that were. */
    private long takenBytes;

    /** The loader has received bytes that differ from the verified file. */
    static final class WrongBytes extends IOException {
        WrongBytes() {
            super("a model loader has received wrong bytes: delete its partial file, if it keeps one");
        }
    }

    LoaderBody(WantedBlob wanted, Loader loader, Exchange exchange, ExchangeContext context) throws Refusal {
        this.wanted = wanted;
        this.loader = loader;
        this.selection = wanted.select(loader.sizeBytes());
        this.reply = exchange.reply();
        this.context = context;
        long beganNanos =
                exchange.headersDueNanos() - context.handoff().headerWait().toNanos();
        keepAlive.start(beganNanos, wanted.maxWait(), this::keepAlive);
    }

    /** Records where the following bytes come from. */
    void from(Delivery delivery) {
        download = delivery instanceof Delivery.Arriving(Fetch fetch) ? fetch : null;
    }

    /** The bytes that {@link #send} still needs. */
    ByteRange rest() {
        return selection.bytes().from(selection.bytes().offset() + takenBytes);
    }

    /** Ends the wait, and completes the headers. Further calls do nothing. */
    void begin(String mediaType) throws ClientGone, InterruptedException {
        if (hasBegun) {
            return;
        }
        hasBegun = true;
        stop();
        keepAlive.finish();
        if (!reply.started() || loader.keepAlive() == Loader.KeepAlive.HEADERS) {
            wanted.start(reply, wanted.type(mediaType), loader.sizeBytes(), selection);
        }
    }

    boolean hasBegun() {
        return hasBegun;
    }

    void limitSendBuffer() throws ClientGone {
        reply.limitSendBuffer();
    }

    /** Like {@link #begin}, for a whole file that is not verified yet. It is complete only after {@link #finish}. */
    void beginUnverified(String mediaType) throws ClientGone, InterruptedException {
        if (!hasBegun) {
            begin(mediaType);
            withheld = new WithheldEnd(reply, wanted.maxWait());
        }
    }

    boolean isUnverified() {
        return withheld != null;
    }

    void finish() throws IOException, InterruptedException {
        if (withheld != null && !withheld.finish(wanted.digest())) {
            throw new WrongBytes();
        }
    }

    /** Keeps the hash of an aborted response's unverified bytes, for a comparison before it is resumed. */
    void rememberUnverified() {
        if (withheld != null) {
            unconfirmed = new UnconfirmedBytes.Sent(wanted.digest(), new ByteRange(0, takenBytes), withheld.digest());
        }
    }

    /** Takes and consumes the next bytes. */
    void send(ByteBuffer bytes) throws IOException, InterruptedException {
        long offset = rest().offset();
        takenBytes += bytes.remaining();
        UnconfirmedBytes.Sent early = unconfirmed;
        if (early != null) {
            int length = (int) Math.min(bytes.remaining(), early.bytes().end() - offset);
            verified.update(bytes.slice(bytes.position(), length));
            bytes.position(bytes.position() + length);
            if (offset + length == early.bytes().end()) {
                if (!Digest.ofBytes(verified.digest()).equals(early.hash())) {
                    throw new WrongBytes();
                }
                unconfirmed = null;
            }
        }
        if (withheld == null) {
            reply.send(bytes);
        } else {
            withheld.send(bytes);
        }
    }

    private void keepAlive() throws ClientGone, InterruptedException {
        if (loader.keepAlive() == Loader.KeepAlive.HEADERS) {
            reply.sendHeadersSlowly(selection.status(), headers());
        } else {
            sendPiece(rounds++ == 0);
        }
    }

    private HttpHeaders headers() {
        return wanted.headers(BlobHeaders.UNKNOWN_TYPE, loader.sizeBytes(), selection);
    }

    /** @param isFirst whether the headers can wait for another round, so that a failure still gets its status */
    private void sendPiece(boolean isFirst) throws ClientGone, InterruptedException {
        ByteRange rest = selection.bytes().from(selection.bytes().offset() + earlyBytes);
        if (!unsent.hasRemaining() && rest.length() > 1) {
            unsent = read(rest.upTo(Math.min(rest.offset() + READ_BYTES, rest.end() - 1)))
                    .orElse(unsent);
        }
        if (keepAlive.isStopped() || (isFirst && !unsent.hasRemaining())) {
            return;
        }
        if (!reply.started()) {
            reply.start(selection.status(), headers());
        }
        int most = loader.keepAlive() == Loader.KeepAlive.BYTES
                ? 1
                : Math.clamp(rest.length() / PIECES_MIN, 1, PIECE_BYTES);
        byte[] piece = new byte[Math.min(most, unsent.remaining())];
        unsent.get(piece);
        sent.update(piece);
        earlyBytes += piece.length;
        reply.send(ByteBuffer.wrap(piece));
    }

    private Optional<ByteBuffer> read(ByteRange bytes) throws InterruptedException {
        Fetch fetch = download;
        if (fetch != null && context.handoff().mode() != Config.HandoffMode.VERIFIED) {
            long arrivedEnd = fetch.arrivedEnd(bytes.offset());
            if (arrivedEnd > bytes.offset()) {
                try (BlobFile file = fetch.open()) {
                    return Optional.of(ByteBuffer.wrap(file.read(bytes.upTo(arrivedEnd))));
                } catch (IOException e) {
                    return Optional.empty(); // the download has discarded its file
                }
            }
            fetch.want(bytes.offset());
        }
        return new ClientKeepAlive(wanted, context)
                .originPiece(loader.sizeBytes(), bytes.offset(), bytes.end(), wanted.maxWait());
    }

    @Override
    public void close() {
        if (!hasBegun) {
            stop();
        }
        Optional.ofNullable(withheld).ifPresent(WithheldEnd::close);
        Optional.ofNullable(unconfirmed).ifPresent(context.unconfirmed()::add);
    }

    private void stop() {
        keepAlive.close();
        if (earlyBytes > 0) {
            unconfirmed = new UnconfirmedBytes.Sent(
                    wanted.digest(),
                    new ByteRange(selection.bytes().offset(), earlyBytes),
                    Digest.ofBytes(sent.digest()));
        }
    }
}
