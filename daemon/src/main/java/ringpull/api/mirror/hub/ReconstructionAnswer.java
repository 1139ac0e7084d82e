package ringpull.api.mirror.hub;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import ringpull.api.mirror.exchange.Abort;
import ringpull.api.mirror.exchange.ClientGone;
import ringpull.api.mirror.exchange.KeepAliveThread;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.api.mirror.exchange.Reply;
import ringpull.api.mirror.exchange.VerifiedFile;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.fetch.FetchFailed;

/**
 * Tells a Xet client the xorbs of a range, after the whole file is verified. The client waits here, and not for a xorb: it has only a
 * few connections for the xorbs of all its files, and spaces before a JSON document can keep it waiting for any length of time.
 */
record ReconstructionAnswer(VerifiedFile verified, Reply reply) implements VerifiedFile.Sender {
    private static final JsonFactory JSON = new JsonFactory();

    void awaitFile(Duration keepAliveInterval) throws Refusal, Abort, IOException, InterruptedException {
        try (KeepAliveThread keepAlive = new KeepAliveThread()) {
            keepAlive.start(System.nanoTime(), keepAliveInterval, () -> send(ByteBuffer.wrap(new byte[] {' '})));
            verified.send(this, false);
            keepAlive.finish();
        }
    }

    @Override
    public boolean mayQueue(Duration waited) {
        return true;
    }

    @Override
    public boolean sendStored(BlobFile file, String mediaType) {
        return true;
    }

    /** The first byte arrives after the pass that verifies the file. */
    @Override
    public boolean sendUnstored() throws FetchFailed, IOException, InterruptedException {
        return verified.readUnstored(new ByteRange(0, 1), (bytes, _, _) -> bytes.position(bytes.limit()));
    }

    /** Streams the document, which takes 40 KB for each GB of the range. */
    void describe(Xorbs xorbs, ByteRange wanted, int version, String url) throws IOException {
        OutputStream body = new OutputStream() {
            @Override
            public void write(int one) throws IOException {
                write(new byte[] {(byte) one}, 0, 1);
            }

            @Override
            public void write(byte[] bytes, int offset, int length) throws IOException {
                try {
                    send(ByteBuffer.wrap(bytes, offset, length));
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                    throw new ClientGone("disconnected", e);
                }
            }
        };
        try (JsonGenerator json = JSON.createGenerator(body)) {
            xorbs.describe(json, wanted, version, url);
        }
    }

    private void send(ByteBuffer bytes) throws ClientGone, InterruptedException {
        if (!reply.started()) {
            reply.start(
                    HttpResponseStatus.OK,
                    XetExchange.jsonHeaders().set(HttpHeaderNames.TRANSFER_ENCODING, HttpHeaderValues.CHUNKED));
        }
        reply.send(bytes);
    }
}
