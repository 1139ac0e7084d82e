package ringpull.api.mirror;

import java.io.IOException;
import org.jspecify.annotations.Nullable;
import ringpull.api.mirror.exchange.Abort;
import ringpull.api.mirror.exchange.ClientGone;
import ringpull.api.mirror.exchange.Exchange;
import ringpull.api.mirror.exchange.Exchange.Protocol;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.files.FileProblem;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.MemoryBudget;
import ringpull.core.limits.Tasks;

/**
 * Runs one request on its own virtual thread, and turns each failure into an error response or an abort. Headers or an error are sent
 * before the header timeout, even if a lookup blocks. The thread is interrupted when the client disconnects or the server stops.
 */
record ClientRequest(Exchange exchange, Protocol protocol, ConnectionSlot slot) implements Runnable {
    private static final FoldedLog log = FoldedLog.of(ClientRequest.class);

    @Override
    public void run() {
        try (var _ = exchange.context().meters().beginTask()) {
            answerAndLog();
        }
    }

    private void answerAndLog() {
        try {
            answer();
        } catch (ClientGone e) {
            log.debug("the client left before it was answered: {}", e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            exchange.record().disconnected("the client disconnected, or the daemon is stopping");
        } finally {
            if (!(isFromWatchdog() && exchange.request().uri().equals("/v2/"))) {
                exchange.record().log();
            }
        }
    }

    boolean isFromWatchdog() {
        return exchange.userAgent().equals(Watchdog.USER_AGENT);
    }

    private void answer() throws ClientGone, InterruptedException {
        try {
            slot.checkAllowed(exchange.request());
            RequestDecoder.refuseMalformed(exchange.request().decoderResult());
            protocol.answer();
        } catch (Refusal e) {
            fail(e);
        } catch (Abort e) {
            abort(e.reason(), e.getMessage());
        } catch (ClientGone e) {
            exchange.record().disconnected(String.valueOf(e.getMessage()));
        } catch (MemoryBudget.Exhausted e) {
            fail(Refusal.busy(String.valueOf(e.getMessage())));
        } catch (IOException e) {
            Tasks.throwIfInterrupted(e);
            log.warn("answering {} failed: {}", exchange.record().blob(), e.toString());
            fail(Refusal.of(ContentKind.BLOB, Reason.STORE_FAILED, FileProblem.describe(e)));
        } catch (RuntimeException | Error e) {
            log.error("internal error while serving {}", exchange.record().blob(), e);
            fail(Refusal.of(ContentKind.BLOB, Reason.DEFECT, e.toString()));
        }
    }

    private void fail(Refusal why) throws ClientGone, InterruptedException {
        if (exchange.reply().started()) {
            abort(why.reason(), why.detail());
        } else {
            protocol.refuse(why);
        }
    }

    private void abort(Reason reason, @Nullable String detail) {
        Digest blob = exchange.record().blob();
        if (reason != Reason.OK) {
            log.warn(
                    "aborted the response for {} after {} bytes: {}",
                    blob == null ? "a hub client" : blob,
                    exchange.reply().sentBytes(),
                    detail);
        }
        exchange.record().aborted(reason, String.valueOf(detail));
    }
}
