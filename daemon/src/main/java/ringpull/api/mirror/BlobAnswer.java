package ringpull.api.mirror;

import java.io.IOException;
import java.util.List;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Reason;
import ringpull.core.limits.FoldedLog;
import ringpull.fetch.Delivery;
import ringpull.fetch.range.PartStream;

/** Sends a blob, or ranges of it, to a client from any source. */
final class BlobAnswer {
    private static final FoldedLog log = FoldedLog.of(BlobAnswer.class);

    /** A request with more ranges downloads the whole blob, which is faster than one registry request per range. */
    private static final int READ_ALONE_MAX = 16;

    private final MirrorContext parts;

    BlobAnswer(MirrorContext parts) {
        this.parts = parts;
    }

    void send(WantedBlob wanted, Output reply) throws Refusal, BreakOff, IOException, InterruptedException {
        if (wanted.range() instanceof RequestedRange.Many(var ranges)
                && wanted.blob().kind() == ContentKind.BLOB) {
            sendMany(wanted, ranges, reply);
            return;
        }
        Delivery delivery = deliver(wanted);
        try {
            hand(delivery, wanted, reply);
        } catch (Refusal e) {
            if (e.reason() != Reason.STORE_FULL || !(delivery instanceof Delivery.Arriving)) {
                throw e;
            }
            // This download found the store full. On a second call the fetcher may stream the blob without storing it.
            Delivery again = deliver(wanted);
            if (again instanceof Delivery.Arriving) {
                throw e;
            }
            hand(again, wanted, reply);
        }
    }

    private void sendMany(WantedBlob wanted, List<RequestedRange.From> ranges, Output reply)
            throws Refusal, BreakOff, IOException, InterruptedException {
        if (wanted.head() || ranges.isEmpty()) {
            throw Refusal.manyRanges();
        }
        if (ranges.size() > READ_ALONE_MAX) {
            giveBack(deliver(wanted)); // starts the download of the whole blob
        }
        ManyRanges each = new ManyRanges(reply, ranges);
        try {
            for (RequestedRange.From range : ranges) {
                if (!each.begin(range)) {
                    break;
                }
                long dueNanos = parts.nanoTime().getAsLong()
                        + parts.handoff().headerWait().toNanos();
                WantedBlob one = wanted.only(range, reply.started() ? dueNanos : wanted.headersDueNanos());
                Delivery delivery = deliver(one);
                if (delivery instanceof Delivery.PassThrough(var stream) && !(stream instanceof PartStream)) {
                    stream.close();
                    throw Refusal.manyRanges(); // each would begin at the blob's first byte
                }
                hand(delivery, one, each);
            }
            each.end();
        } catch (Refusal e) {
            if (reply.started()) {
                throw new BreakOff(e.reason(), e.detail());
            }
            throw e;
        }
    }

    private Delivery deliver(WantedBlob wanted) throws Refusal, IOException, InterruptedException {
        long leftNanos = Math.max(
                wanted.headersDueNanos() - parts.nanoTime().getAsLong(),
                parts.callWaitMin().toNanos());
        return BackgroundCall.inTime(
                        "mirror-deliver", () -> parts.blobs().deliver(wanted.blob()), BlobAnswer::giveBack, leftNanos)
                .orElseThrow(() -> wanted.unknown(Reason.STALLED, "timeout while waiting for the store or the origin"));
    }

    private void hand(Delivery delivery, WantedBlob wanted, Output reply)
            throws Refusal, BreakOff, IOException, InterruptedException {
        reply.from(delivery);
        switch (delivery) {
            case Delivery.Complete(BlobFile file, String mediaType) -> {
                try (file) {
                    new CompleteAnswer(wanted, reply, parts).send(file, mediaType);
                }
            }
            case Delivery.Arriving(var fetch) -> {
                try (ArrivingAnswer answer = new ArrivingAnswer(wanted, fetch, reply, parts)) {
                    answer.send();
                }
            }
            case Delivery.PassThrough pass -> {
                try (var stream = pass.stream()) {
                    log.debug("streaming {} from {} without caching it", wanted.digest(), stream.endpoint());
                    new PassThroughAnswer(wanted, pass, reply, parts).send();
                }
            }
            case Delivery.Nowhere(Reason reason, String detail) -> throw wanted.unknown(reason, detail);
        }
    }

    static void giveBack(Delivery delivery) {
        try {
            switch (delivery) {
                case Delivery.Complete(BlobFile file, String mediaType) -> file.close();
                case Delivery.PassThrough pass -> pass.stream().close();
                case Delivery.Arriving a -> {}
                case Delivery.Nowhere n -> {}
            }
        } catch (IOException e) {
            log.warn("cannot close a file that was opened after the timeout: {}", e.toString());
        }
    }
}
