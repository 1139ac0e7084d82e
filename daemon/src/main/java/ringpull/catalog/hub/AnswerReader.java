package ringpull.catalog.hub;

import java.util.Optional;
import java.util.concurrent.Future;
import ringpull.catalog.image.ManifestReader;
import ringpull.catalog.image.PullFailed;
import ringpull.cluster.home.HomeAnswers;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.MemoryBudget;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.manifest.ManifestJson;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubPath;

/** Reads the blobs that hold a hub's answers, within the memory budget of the current request. Thread-safe. */
final class AnswerReader {
    private static final FoldedLog log = FoldedLog.of(AnswerReader.class);

    /** A document is copied twice between the network or the store and the parsed answer. */
    private static final long COPIES = 3;

    private final HomeAnswers homes;
    private final Timeouts timeouts;
    private final ManifestReader documents;

    AnswerReader(HomeAnswers homes, ManifestReader documents, Timeouts timeouts) {
        this.timeouts = timeouts;
        this.homes = homes;
        this.documents = documents;
    }

    /** Reads an answer from the member that resolved the path, or from a store. Empty if no node has it. */
    Optional<HubAnswer> read(ImageName tag, Digest digest, long sizeBytes) throws HubFailed, InterruptedException {
        return read(tag, digest, sizeBytes, Wait.FETCH_STALL);
    }

    /** @param limit for a read from a holder, which may wait behind large files */
    Optional<HubAnswer> read(ImageName tag, Digest digest, long sizeBytes, Wait limit)
            throws HubFailed, InterruptedException {
        try (var _ = reserve(COPIES * Math.clamp(sizeBytes, 0, ManifestJson.BYTES_MAX))) {
            Optional<byte[]> fromHome = homes.meaning(tag, digest)
                    .map(HomeAnswers.Inline::bytes)
                    .filter(bytes -> Digest.of(bytes).equals(digest));
            return Optional.of(HubAnswer.parse(fromHome.isPresent() ? fromHome.get() : download(tag, digest, limit)))
                    .filter(answer -> !mistakesFileForPage(tag, answer));
        } catch (PullFailed | IllegalArgumentException e) {
            log.debug("no answer for {}: {}", tag, e.toString());
            return Optional.empty();
        }
    }

    private byte[] download(ImageName tag, Digest digest, Wait limit) throws PullFailed, InterruptedException {
        Future<byte[]> read = Tasks.startForClient("hub-answer", () -> documents.bytes(digest, tag.source()), _ -> {});
        try {
            return Tasks.within(timeouts.of(limit), read, Tasks.only(PullFailed.class))
                    .orElseThrow(() -> new PullFailed(Reason.STALLED, "its holders are slow"));
        } finally {
            read.cancel(true);
        }
    }

    /** A stored answer for a kernel's file may be in the format of a page: its content, with the storage's headers. */
    private static boolean mistakesFileForPage(ImageName tag, HubAnswer answer) {
        return answer.status() == 200
                && answer.file().isEmpty()
                && HubPath.of(tag.source()).filter(HubPath::isFile).isPresent();
    }

    /** Charges a client's request for a buffer until the request ends. Other callers parse a body at once. */
    void retain(long bytes) throws HubFailed, InterruptedException {
        MemoryBudget budget = MemoryBudget.current();
        MemoryBudget.Reservation memory = reserve(Math.min(bytes, budget.limitBytes() / 2));
        if (budget.equals(MemoryBudget.PROCESS)) {
            memory.close();
        }
    }

    private MemoryBudget.Reservation reserve(long bytes) throws HubFailed, InterruptedException {
        try {
            return MemoryBudget.current().reserve(bytes, timeouts.of(Wait.HUB_MEMORY));
        } catch (MemoryBudget.Exhausted e) {
            throw new HubFailed(Reason.BUSY, String.valueOf(e.getMessage()));
        }
    }
}
