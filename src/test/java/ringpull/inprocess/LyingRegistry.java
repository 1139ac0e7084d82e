package ringpull.inprocess;

import static ringpull.inprocess.LocalRing.MIB;

import java.io.IOException;
import java.io.OutputStream;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import ringpull.core.tls.TestCertificates;

/**
 * A registry that flips one bit of every chunk. A daemon that reads from it signs false checksums in good faith, and so is
 * a liar to all other members. At first it sends only one chunk of each response.
 */
final class LyingRegistry extends BlobRegistry {
    private final CountDownLatch rest = new CountDownLatch(1);

    LyingRegistry(Optional<TestCertificates.Issued> certificate) throws IOException {
        super(certificate);
    }

    void sendTheRest() {
        rest.countDown();
    }

    @Override
    protected void send(byte[] bytes, int from, OutputStream body) throws IOException {
        for (int i = Math.floorMod(17 - from, MIB); i < bytes.length; i += MIB) {
            bytes[i] ^= 1;
        }
        // A request for less than a chunk measures the origin's speed.
        int sent = bytes.length < MIB ? 0 : MIB;
        body.write(bytes, 0, sent);
        body.flush();
        try {
            rest.await();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException(e);
        }
        body.write(bytes, sent, bytes.length - sent);
    }
}
