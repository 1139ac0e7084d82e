package ringpull.e2e;

import java.io.IOException;
import java.io.OutputStream;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import ringpull.core.blob.Chunk;
import ringpull.core.tls.TestCertificates;
import ringpull.inprocess.BlobRegistry;

/**
 * A registry of blobs with one door behind which all bytes are right, and others behind which one bit of every chunk is wrong.
 * A daemon that reads at one of those signs, in good faith, what is false: to everybody else it is a liar.
 *
 * <p>At first the false doors give one chunk for each request, and the honest one gives nothing. So the chunks that members have
 * are all false, and a test can wait until everybody was lied to.
 */
final class LyingOrigin implements AutoCloseable {
    private final TestCertificates.Issued certificate;
    private final CountDownLatch open = new CountDownLatch(1);
    private final BlobRegistry honest;
    private final List<BlobRegistry> doors = new ArrayList<>();

    /** @param certificate by which it proves who it is */
    LyingOrigin(TestCertificates.Issued certificate) throws IOException {
        this.certificate = certificate;
        honest = new BlobRegistry(Optional.of(certificate)) {
            @Override
            protected void send(byte[] bytes, int from, OutputStream body) throws IOException {
                awaitOpen(body);
                body.write(bytes);
            }
        };
        doors.add(honest);
    }

    private final class FalseDoor extends BlobRegistry {
        FalseDoor() throws IOException {
            super(Optional.of(certificate));
        }

        @Override
        protected void send(byte[] bytes, int from, OutputStream body) throws IOException {
            for (int i = Math.floorMod(17 - from, Chunk.SIZE_BYTES); i < bytes.length; i += Chunk.SIZE_BYTES) {
                bytes[i] ^= 1;
            }
            // Less than a chunk is a look at how quick the origin is.
            int sent = bytes.length < Chunk.SIZE_BYTES ? 0 : Chunk.SIZE_BYTES;
            body.write(bytes, 0, sent);
            awaitOpen(body);
            body.write(bytes, sent, bytes.length - sent);
        }
    }

    URI honest() {
        return honest.url();
    }

    /** One more false door; it has the blobs that are added from now on. */
    URI lying() throws IOException {
        BlobRegistry door = new FalseDoor();
        doors.add(door);
        return door.url();
    }

    /** From now on all doors give everything at once. */
    void openWide() {
        open.countDown();
    }

    /** Has this blob from now on. */
    void add(byte[] blob) {
        doors.forEach(door -> door.add(blob));
    }

    /** The headers, and what was written, arrive meanwhile. */
    private void awaitOpen(OutputStream body) throws IOException {
        body.flush();
        try {
            open.await();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException(e);
        }
    }

    @Override
    public void close() {
        doors.forEach(BlobRegistry::close);
    }
}
