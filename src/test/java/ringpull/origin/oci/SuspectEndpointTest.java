package ringpull.origin.oci;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.util.concurrent.Uninterruptibles;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.origin.Origin;
import ringpull.origin.OriginContract;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.http.HostileServer;

/** The digest decides: an endpoint that gives something else is followed by the next one. */
class SuspectEndpointTest extends HostileFixture {
    private static final String NAME = "registry.test";
    private static final byte[] LARGE = OriginContract.random(3_000_000);
    private static final Digest LARGE_DIGEST = Digest.of(LARGE);

    private static byte[] read(Origin origin, Digest digest) throws Exception {
        try (OriginStream stream = origin.open(repository(NAME), ContentKind.BLOB, digest, 0)) {
            return OriginContract.readAll(stream);
        }
    }

    @Test
    void smallBlobIsVerifiedImmediately() throws Exception {
        HostileServer reportCorruption = plain((request, out) -> HostileServer.send(out, 200, new byte[BYTES.length]));
        HostileServer empty = plain((request, out) -> HostileServer.send(out, 200));
        HostileServer good = plain((request, out) -> HostileServer.send(out, 200, BYTES));
        assertThat(read(origin(registry(NAME, reportCorruption.url(), empty.url(), good.url())), DIGEST))
                .isEqualTo(BYTES);
        assertThatThrownBy(() -> read(origin(registry(NAME, empty.url())), DIGEST))
                .isInstanceOf(OriginException.Malformed.class);
        assertThat(read(origin(registry(NAME, empty.url())), Digest.of(new byte[0])))
                .isEmpty();
    }

    /** Sends the first bytes 200 ms apart on the origin's clock, unless the latch opens. */
    private HostileServer slow(byte[] blob, int slowBytes, CountDownLatch opened) throws Exception {
        return plain((request, out) -> {
            out.write(("HTTP/1.1 200 OK\r\nContent-Length: " + blob.length + "\r\n\r\n").getBytes(US_ASCII));
            int sent = 0;
            while (sent < slowBytes && !Uninterruptibles.awaitUninterruptibly(opened, Duration.ofMillis(10))) {
                now = now.plusMillis(200);
                out.write(blob[sent++]);
                out.flush();
            }
            out.write(blob, sent, blob.length - sent);
        });
    }

    @Test
    void aSmallBlobThatArrivesSlowlyIsReturnedBeforeItsEnd() throws Exception {
        byte[] blob = new byte[100_000];
        new Random(1).nextBytes(blob);
        CountDownLatch opened = new CountDownLatch(1);
        Origin origin = origin(registry(NAME, slow(blob, 1_000, opened).url()));
        origin.expect(Digest.of(blob), blob.length);

        try (OriginStream stream = origin.open(repository(NAME), ContentKind.BLOB, Digest.of(blob), 0)) {
            ByteBuffer first = ByteBuffer.allocate(blob.length);
            assertThat(stream.read(first)).isBetween(1, 1_000);
            opened.countDown();
            assertThat(stream.fill(first).array()).isEqualTo(blob);
        }
    }

    @Test
    void aSlowSmallBlobIsStillVerifiedIfAnotherEndpointFollowsOrItsSizeIsNotListed() throws Exception {
        byte[] blob = new byte[100];
        new Random(1).nextBytes(blob);
        HostileServer corrupt = slow(new byte[blob.length], 20, new CountDownLatch(1));
        HostileServer good = plain((request, out) -> HostileServer.send(out, 200, blob));
        Origin origin = origin(registry(NAME, corrupt.url(), good.url()));
        origin.expect(Digest.of(blob), blob.length);

        assertThat(read(origin, Digest.of(blob))).isEqualTo(blob);
        assertThatThrownBy(() -> read(origin(registry(NAME, corrupt.url())), Digest.of(blob)))
                .isInstanceOf(OriginException.Malformed.class);
    }

    @Test
    void aSmallBlobThatAProxyCompressedIsWhatItWas() throws Exception {
        byte[] compressed = gzip(BYTES);
        HostileServer server =
                plain((request, out) -> HostileServer.send(out, 200, compressed, "Content-Encoding: gzip"));
        assertThat(read(origin(registry(NAME, server.url())), DIGEST)).isEqualTo(BYTES);
        assertThat(read(origin(registry(NAME, server.url())), Digest.of(compressed)))
                .isEqualTo(compressed);
    }

    @Test
    void whoGaveALargeBlobWronglyIsAskedLastForAWhile() throws Exception {
        HostileServer cache = plain((request, out) -> HostileServer.send(out, 200, new byte[LARGE.length]));
        HostileServer registry = plain((request, out) -> HostileServer.send(out, 200, LARGE));
        Origin origin = origin(registry(NAME, cache.url(), registry.url()));
        assertThat(read(origin, LARGE_DIGEST)).isNotEqualTo(LARGE);

        assertThat(origin.markSuspect(repository(NAME), LARGE_DIGEST)).isTrue();
        assertThat(read(origin, LARGE_DIGEST)).isEqualTo(LARGE);
        assertThat(cache.requests()).hasSize(1);

        now = now.plus(Duration.ofHours(1));
        assertThat(read(origin, LARGE_DIGEST)).as("as configured, later").isNotEqualTo(LARGE);
    }

    @Test
    void whereNoOtherEndpointIsLeftAnotherAttemptIsNotWorthWhile() throws Exception {
        HostileServer cache = plain((request, out) -> HostileServer.send(out, 200, new byte[LARGE.length]));
        HostileServer without = plain((request, out) -> HostileServer.send(out, 404));
        Origin alone = origin(registry(NAME, cache.url()));
        read(alone, LARGE_DIGEST);
        assertThat(alone.markSuspect(repository(NAME), LARGE_DIGEST)).isFalse();

        Origin origin = origin(registry(NAME, cache.url(), without.url()));
        read(origin, LARGE_DIGEST);
        assertThat(origin.markSuspect(repository(NAME), LARGE_DIGEST)).isTrue();
        read(origin, LARGE_DIGEST);
        assertThat(origin.markSuspect(repository(NAME), LARGE_DIGEST)).isFalse();
    }
}
