package ringpull.api.mirror.exchange;

import java.io.IOException;
import java.util.Optional;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Reason;
import ringpull.fetch.Delivery;

/** Sends a complete blob. At a damaged chunk the response continues from the download that repairs the blob. */
record CompleteAnswer(WantedBlob wanted, ResponseSink reply, ExchangeContext context) {

    void send(BlobFile file, String mediaType) throws Refusal, Abort, IOException, InterruptedException {
        RequestedRange.Selection selection = wanted.select(file.sizeBytes());
        ByteRange bytes = selection.bytes();
        String type = wanted.type(mediaType, file);
        if (wanted.head() || bytes.length() == 0) {
            wanted.start(reply, type, file.sizeBytes(), selection);
            return;
        }
        ArrivingAnswer.Head head = new ArrivingAnswer.Head(file.sizeBytes(), selection, type);
        long offset = sendIntact(file, head, bytes.offset());
        if (offset < bytes.end()) {
            sendRepaired(head, offset);
        }
    }

    /** Returns the end of the bytes that were sent. */
    private long sendIntact(BlobFile file, ArrivingAnswer.Head head, long offset)
            throws Abort, IOException, InterruptedException {
        return new StoredBody(file, Optional.empty(), head.selection().bytes().from(offset), context)
                .send(reply, offset, () -> {
                    if (!reply.started()) {
                        wanted.start(reply, head.type(), head.sizeBytes(), head.selection());
                    }
                });
    }

    /** Continues the response from the repair download, because the chunk at this offset is damaged. */
    private void sendRepaired(ArrivingAnswer.Head head, long offset)
            throws Refusal, Abort, IOException, InterruptedException {
        Delivery repair = context.blobs().deliver(wanted.blob());
        reply.from(repair);
        switch (repair) {
            case Delivery.Arriving(var fetch) -> {
                try (ArrivingAnswer answer = new ArrivingAnswer(wanted, fetch, reply, context)) {
                    answer.resume(head, offset);
                }
            }
            case Delivery.Complete(BlobFile repaired, String mediaType) -> {
                try (repaired) {
                    if (repaired.sizeBytes() != head.sizeBytes()
                            || sendIntact(repaired, head, offset)
                                    < head.selection().bytes().end()) {
                        throw damaged();
                    }
                }
            }
            case Delivery.PassThrough _, Delivery.Part _, Delivery.Manifest _, Delivery.Nowhere _ -> {
                repair.release();
                throw damaged();
            }
        }
    }

    private Abort damaged() throws Refusal {
        return wanted.failure(reply, Reason.DAMAGED, "a chunk on disk is damaged, and no other source has the blob");
    }
}
