package ringpull.api.mirror;

import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Reason;
import ringpull.fetch.Delivery;

/**
 * Sends a complete blob from file to socket without a copy. Each run of chunks is verified before it is sent, unless it
 * was verified recently; the next run is verified meanwhile. At a damaged chunk the response continues from the download
 * that repairs the blob.
 */
final class CompleteAnswer {
    private final WantedBlob wanted;
    private final Output reply;
    private final MirrorContext parts;

    CompleteAnswer(WantedBlob wanted, Output reply, MirrorContext parts) {
        this.wanted = wanted;
        this.reply = reply;
        this.parts = parts;
    }

    void send(BlobFile file, String mediaType) throws Refusal, BreakOff, IOException, InterruptedException {
        RequestedRange.Selection selection = wanted.select(file.sizeBytes());
        ByteRange bytes = selection.bytes();
        String type = wanted.type(mediaType, file);
        if (wanted.head() || bytes.length() == 0) {
            reply.start(wanted.status(selection), wanted.headers(type, file.sizeBytes(), selection));
            return;
        }
        long offset = bytes.offset();
        long sound = parts.reads().soundEnd(file, bytes);
        if (sound > offset) {
            reply.start(wanted.status(selection), wanted.headers(type, file.sizeBytes(), selection));
        }
        while (sound > offset) {
            ByteRange run = new ByteRange(offset, sound - offset);
            ByteRange rest = new ByteRange(sound, bytes.end() - sound);
            sound = rest.length() == 0 ? sendLast(file, run) : sendAndCheck(file, run, rest);
            offset = run.end();
        }
        if (offset < bytes.end()) {
            mend(new ArrivingAnswer.Promise(file.sizeBytes(), selection, type), offset);
        }
    }

    private long sendLast(BlobFile file, ByteRange run) throws ClientGone, InterruptedException {
        reply.send(file, run);
        return run.end();
    }

    /** Sends a run while the following bytes are verified. Returns the end of the intact bytes. */
    private long sendAndCheck(BlobFile file, ByteRange run, ByteRange rest) throws IOException, InterruptedException {
        BackgroundCall<Long> check =
                new BackgroundCall<>("mirror-check", () -> parts.reads().soundEnd(file, rest), end -> {});
        Optional<Long> end = Optional.empty();
        try {
            reply.send(file, run);
            while (end.isEmpty()) {
                end = check.await(Long.MAX_VALUE);
            }
            return end.get();
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException io ? io : new IOException(e.getCause());
        } finally {
            if (end.isEmpty()) {
                check.giveUp();
            }
        }
    }

    /** Continues the response from the repair download, because the chunk at this offset is damaged. */
    private void mend(ArrivingAnswer.Promise promise, long offset)
            throws Refusal, BreakOff, IOException, InterruptedException {
        Delivery repair = parts.blobs().deliver(wanted.blob());
        reply.from(repair);
        switch (repair) {
            case Delivery.Arriving(var fetch) -> {
                try (ArrivingAnswer answer = new ArrivingAnswer(wanted, fetch, reply, parts)) {
                    answer.goOn(promise, offset);
                }
            }
            case Delivery.Complete(BlobFile mended, String mediaType) -> {
                try (mended) {
                    goOn(mended, promise, offset);
                }
            }
            case Delivery.PassThrough(var stream) -> {
                stream.close();
                throw damaged();
            }
            case Delivery.Nowhere _ -> throw damaged();
        }
    }

    /** Continues the response from a blob that is already repaired. */
    private void goOn(BlobFile mended, ArrivingAnswer.Promise promise, long offset)
            throws Refusal, BreakOff, IOException, InterruptedException {
        ByteRange rest = new ByteRange(offset, promise.selection().bytes().end() - offset);
        if (mended.sizeBytes() != promise.sizeBytes() || parts.reads().soundEnd(mended, rest) <= offset) {
            throw damaged();
        }
        if (!reply.started()) {
            RequestedRange.Selection selection = promise.selection();
            reply.start(wanted.status(selection), wanted.headers(promise.type(), promise.sizeBytes(), selection));
        }
        reply.send(mended, rest);
    }

    private BreakOff damaged() throws Refusal {
        String detail = "a chunk on disk is damaged, and no other source has the blob";
        if (!reply.started()) {
            throw wanted.unknown(Reason.DAMAGED, detail);
        }
        return new BreakOff(Reason.DAMAGED, detail);
    }
}
