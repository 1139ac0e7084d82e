package ringpull.fetch.download;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.FetchFixture;
import ringpull.fetch.service.Fetcher;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;

/** A fetch from an origin that is quicker than this node never waits, so on a virtual thread it would never release its carrier. */
class BusyOriginTest extends FetchFixture {
    private final Set<Thread> readers = ConcurrentHashMap.newKeySet();

    @Test
    void theOriginIsReadOnPlatformThreads() throws Exception {
        try (Fetcher busy = fetcher(store, new BusyOrigin())) {
            Digest blob = origin.put(REPOSITORY, ContentKind.BLOB, "application/x-layer", bytes(BYTES, 100));
            Delivery delivery = busy.deliver(new BlobRequest(blob, ContentKind.BLOB, Optional.of(REPOSITORY)));

            assertThat(finished(delivery).state()).isEqualTo(Fetch.State.VERIFIED);
            assertThat(readers).isNotEmpty().noneMatch(Thread::isVirtual);
        }
    }

    /** Records the threads that read its streams. */
    private final class BusyOrigin implements Origin {
        @Override
        public TagAnswer resolve(Source repository, String tag) throws OriginException {
            return origin.resolve(repository, tag);
        }

        @Override
        public OriginStream open(Source repository, ContentKind kind, Digest blob, long offset) throws OriginException {
            return new BusyStream(origin.open(repository, kind, blob, offset));
        }

        @Override
        public OriginStream openRun(Source repository, Digest blob, ByteRange run) throws OriginException {
            return new BusyStream(origin.openRun(repository, blob, run));
        }

        @Override
        public void close() {}
    }

    private final class BusyStream implements OriginStream {
        private final OriginStream stream;

        BusyStream(OriginStream stream) {
            this.stream = stream;
        }

        @Override
        public int read(ByteBuffer into) throws IOException {
            readers.add(Thread.currentThread());
            return stream.read(into);
        }

        @Override
        public long sizeBytes() {
            return stream.sizeBytes();
        }

        @Override
        public String mediaType() {
            return stream.mediaType();
        }

        @Override
        public boolean authentic() {
            return stream.authentic();
        }

        @Override
        public String endpoint() {
            return stream.endpoint();
        }

        @Override
        public void close() {
            stream.close();
        }
    }
}
