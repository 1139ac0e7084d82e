package ringpull.api.mirror.exchange;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.CheckedRead;
import ringpull.core.blob.Digest;
import ringpull.core.blob.FileVersion;
import ringpull.core.blob.Reason;
import ringpull.core.limits.Tasks;

/**
 * Sends a range of a stored blob. Each run of chunks is verified before it is sent, unless it was verified recently, and the next run
 * is verified meanwhile.
 *
 * <p>The file may still change afterwards. Bytes that go from the file to the socket can be checked only after they are sent, so the
 * last byte is withheld until then. Bytes that are copied are checked before they are sent.
 */
public final class StoredBody {
    /** The bytes that go from the file to the socket between two checks. */
    static final int STEP_BYTES = 16 << 20;

    /** The end of a response is copied in one piece if it is this small. */
    static final int SMALL_BYTES = 16 << 10;

    private static final int BUFFER_BYTES = 512 << 10;

    /** Further copies use the small buffer that every connection may hold. */
    private static final Semaphore BUFFERS = new Semaphore(32);

    private final BlobFile file;
    private final ByteRange bytes;
    private final ExchangeContext context;
    private final CheckedRead read;
    private int changes;

    /** Sends the headers, unless they were sent. */
    interface Headers {
        void send() throws ClientGone, InterruptedException;
    }

    /** Sends verified bytes. Returns their end, or an earlier offset if the file has changed. */
    private interface Transfer {
        long send(ByteRange run) throws Abort, IOException, InterruptedException;
    }

    /**
     * @param downloaded a version of the file that was just verified as a whole
     * @param bytes all that the response takes from this file
     */
    StoredBody(BlobFile file, Optional<FileVersion> downloaded, ByteRange bytes, ExchangeContext context)
            throws IOException {
        this.file = file;
        this.bytes = bytes;
        this.context = context;
        this.read = context.verifier().open(file, downloaded);
    }

    /** Sends from this offset on. Returns the end of the range, or the offset of damaged bytes, whose repair has then begun. */
    long send(ResponseSink reply, long offset, Headers headers) throws Abort, IOException, InterruptedException {
        var _ = confirm(read, file.digest(), bytes.upTo(offset), context);
        return sendRuns(offset, headers, run -> sendDirectly(reply, run));
    }

    /** Like {@link #send}, for a loader, which may keep the bytes of an aborted response, and never verifies them. */
    long copy(LoaderBody body, Headers headers) throws Abort, IOException, InterruptedException {
        return sendRuns(bytes.offset(), headers, run -> sendCopies(file, run, body, () -> noted(read.refresh())));
    }

    private long sendRuns(long from, Headers headers, Transfer transfer)
            throws Abort, IOException, InterruptedException {
        long offset = from;
        long verified = verifiedEnd(offset);
        if (verified > offset || bytes.length() == 0) {
            headers.send();
        }
        while (verified > offset) {
            ByteRange run = bytes.from(offset).upTo(verified);
            Future<Long> next = run.end() == bytes.end()
                    ? CompletableFuture.completedFuture(run.end())
                    : Tasks.startForClient("mirror-check", () -> verifiedEnd(run.end()), _ -> {});
            try {
                int changesBefore = changes;
                offset = transfer.send(run);
                verified = changes == changesBefore ? Tasks.result(next, Tasks::asIOException) : verifiedEnd(offset);
            } catch (BlobFile.Unreadable e) {
                read.setAside(e);
                throw e;
            } finally {
                next.cancel(true);
            }
        }
        if (offset < bytes.end()) {
            read.repair();
        }
        return offset;
    }

    private long verifiedEnd(long offset) throws IOException, InterruptedException {
        return offset == bytes.end() ? offset : read.verifiedEnd(bytes.from(offset));
    }

    private long sendDirectly(ResponseSink reply, ByteRange run) throws Abort, IOException, InterruptedException {
        long offset = run.offset();
        while (offset < run.end()) {
            ByteRange rest = run.from(offset);
            Optional<ByteBuffer> last = Optional.empty();
            if (rest.end() == bytes.end() && rest.length() <= SMALL_BYTES) {
                last = Optional.of(ByteBuffer.wrap(file.read(rest)));
            } else {
                ByteRange step = rest.upTo(Math.min(offset + STEP_BYTES, bytes.end() - 1));
                reply.send(file, step);
                offset = step.end();
            }
            if (noted(confirm(read, file.digest(), bytes.upTo(offset), context))) {
                break;
            }
            if (last.isPresent()) {
                reply.send(last.get());
                offset = run.end();
            }
        }
        return offset;
    }

    /** Runs after each read. */
    interface Check {
        boolean hasChanged() throws IOException, InterruptedException;
    }

    /** Returns the end of the run, or an earlier offset if the file has changed. */
    static long sendCopies(BlobFile file, ByteRange run, LoaderBody body, Check check)
            throws IOException, InterruptedException {
        boolean isLarge = run.length() > Reply.WRITE_BYTES_MAX && BUFFERS.tryAcquire();
        if (!isLarge && run.length() > BUFFER_BYTES) {
            body.limitSendBuffer();
        }
        ByteBuf memory = null;
        try {
            int capacity = isLarge ? BUFFER_BYTES : Reply.WRITE_BYTES_MAX;
            memory = ByteBufAllocator.DEFAULT.directBuffer(capacity);
            long offset = run.offset();
            while (offset < run.end()) {
                int length = (int) Math.min(capacity, run.end() - offset);
                ByteBuffer step = file.fill(memory.nioBuffer(0, length).slice(), offset);
                if (check.hasChanged()) {
                    break;
                }
                body.send(step);
                offset += length;
            }
            return offset;
        } finally {
            if (memory != null) {
                memory.release();
            }
            if (isLarge) {
                BUFFERS.release();
            }
        }
    }

    /** Returns whether the file has changed, and counts that. */
    private boolean noted(CheckedRead.Change change) {
        changes += change == CheckedRead.Change.NONE ? 0 : 1;
        return change != CheckedRead.Change.NONE;
    }

    /** Aborts the response unless the bytes that went from the file to the socket were the verified ones. */
    public static CheckedRead.Change confirm(CheckedRead read, Digest digest, ByteRange sent, ExchangeContext context)
            throws Abort, IOException, InterruptedException {
        CheckedRead.Change change = read.refresh();
        if (change == CheckedRead.Change.NONE || sent.length() == 0) {
            return change;
        }
        String why =
                "the stored file was modified during the response: find the program that writes to the store or to a"
                        + " mount";
        if (!read.isIntact(sent)) {
            context.blobs().wrongBytesLeft(digest, why);
            read.repair();
            throw new Abort(Reason.DAMAGED, why);
        }
        if (change == CheckedRead.Change.CONTENT) {
            throw new Abort(Reason.DAMAGED, why); // the writer may have restored the bytes
        }
        return change;
    }
}
