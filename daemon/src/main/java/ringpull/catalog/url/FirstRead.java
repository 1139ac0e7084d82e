package ringpull.catalog.url;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicLong;
import ringpull.catalog.image.PartProgress;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ImagePart;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.origin.ForwardingStream;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.StreamThreads;
import ringpull.store.FileBlobStore;
import ringpull.store.PinOwner;
import ringpull.store.StoreFull;
import ringpull.store.StoredBlob;

/** Downloads a file with an unknown digest into the store, and resumes interrupted streams. Thread-safe. */
public final class FirstRead {
    /** Limit of consecutive retries that receive no byte. */
    private static final int RETRIES_MAX = 3;

    private final Origin origin;
    private final FileBlobStore store;
    private final Journal journal;
    private final Meters meters;

    public FirstRead(Origin origin, FileBlobStore store, Journal journal, Meters meters) {
        this.origin = origin;
        this.store = store;
        this.journal = journal;
        this.meters = meters;
    }

    /** @param receivedBytes counts the bytes received */
    PartProgress run(Source file, long sizeBytes, PinOwner owner, AtomicLong receivedBytes)
            throws FileDoesNotFit, OriginException, IOException, InterruptedException {
        try (Resuming stream = new Resuming(file, open(file, 0), receivedBytes)) {
            checkSize(stream, sizeBytes);
            StoredBlob blob = StreamThreads.call(stream, () -> store(stream, owner));
            journal.note(blob.digest(), "origin", stream.endpoint(), sizeBytes, "read to learn its digest");
            return new PartProgress(
                    ImagePart.file(blob.digest(), sizeBytes),
                    sizeBytes,
                    PartProgress.State.DONE,
                    stream.endpoint(),
                    0,
                    sizeBytes,
                    "");
        } catch (IOException e) {
            if (e.getCause() instanceof StoreFull full) {
                throw new FileDoesNotFit(file, ImagePart.file(ImagePart.UNKNOWN_DIGEST, sizeBytes), full);
            }
            throw e;
        }
    }

    private static void checkSize(OriginStream stream, long sizeBytes) throws IOException {
        if (stream.sizeBytes() != sizeBytes) {
            throw new IOException(stream.endpoint() + " reported a size of " + sizeBytes + " bytes, and then "
                    + stream.sizeBytes() + ": pull it again");
        }
    }

    private StoredBlob store(OriginStream stream, PinOwner owner) throws IOException {
        try {
            return store.add(stream.sizeBytes(), owner, stream::read);
        } catch (StoreFull e) {
            throw new IOException(e);
        }
    }

    private OriginStream open(Source file, long offset) throws OriginException, InterruptedException {
        return origin.open(file, ContentKind.BLOB, ImagePart.UNKNOWN_DIGEST, offset);
    }

    private final class Resuming extends ForwardingStream {
        private final Source file;
        private final AtomicLong offset;
        private volatile OriginStream stream;
        private volatile boolean closed;

        Resuming(Source file, OriginStream first, AtomicLong offset) {
            super(first);
            this.file = file;
            this.stream = first;
            this.offset = offset;
        }

        @Override
        public int read(ByteBuffer into) throws IOException {
            for (int retries = 0; ; retries++) {
                try {
                    int length = stream.read(into);
                    offset.addAndGet(Math.max(0, length));
                    meters.received(Meters.Source.ORIGIN, Math.max(0, length));
                    return length;
                } catch (IOException e) {
                    if (closed || retries == RETRIES_MAX) {
                        throw e;
                    }
                    resume();
                }
            }
        }

        private void resume() throws IOException {
            stream.close();
            try {
                stream = open(file, offset.get());
            } catch (OriginException e) {
                throw new IOException(e.getMessage(), e);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new InterruptedIOException("the download was cancelled");
            }
            checkSize(stream, sizeBytes());
        }

        @Override
        public void close() {
            closed = true;
            stream.close();
        }
    }
}
