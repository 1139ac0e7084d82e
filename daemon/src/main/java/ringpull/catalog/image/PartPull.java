package ringpull.catalog.image;

import java.io.IOException;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Consumer;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Grant;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Source;
import ringpull.core.files.FileProblem;
import ringpull.core.manifest.ContentPart;
import ringpull.core.trace.Journal;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Blobs;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;

/** Downloads one config or layer into the store and reports its progress. Used by one thread. */
final class PartPull {
    /** A retry may succeed after these failures: it excludes members that gave a wrong size, or knows the repository. */
    private static final Set<Reason> RETRYABLE = Set.of(Reason.SIZE_DIFFERS, Reason.NOT_HELD);

    private final ContentPart part;
    private final Source source;
    private final Blobs blobs;
    private final Journal journal;
    private final FetchWait wait;
    private final Consumer<PartProgress> progress;

    PartPull(
            ContentPart part,
            Source source,
            Blobs blobs,
            Journal journal,
            FetchWait wait,
            Consumer<PartProgress> progress) {
        this.part = part;
        this.source = source;
        this.blobs = blobs;
        this.journal = journal;
        this.wait = wait;
        this.progress = progress;
    }

    /** Returns the final state, which is also reported as progress. */
    PartProgress run() throws InterruptedException {
        PartProgress end;
        try {
            end = part.foreign()
                    ? ended(PartProgress.State.SKIPPED, "foreign: available only from its own URLs")
                    : download();
        } catch (PullFailed e) {
            end = PartProgress.failed(part, e.reason(), e.about(source));
        }
        progress.accept(end);
        return end;
    }

    private PartProgress download() throws PullFailed, InterruptedException {
        List<Journal.Entry> before = journal.of(part.digest().content());
        try (SourceInUse used = new SourceInUse(source)) {
            BlobRequest request = used.request(part.digest());
            try {
                return attempt(request, before);
            } catch (PullFailed e) {
                if (!RETRYABLE.contains(e.reason())) {
                    throw e;
                }
                return attempt(request, before);
            }
        }
    }

    private PartProgress attempt(BlobRequest request, List<Journal.Entry> before)
            throws PullFailed, InterruptedException {
        String what = PullFailed.blob(
                Grant.origin(source) instanceof Source.Hub
                        ? "file"
                        : part.role().toString(),
                part.digest(),
                source);
        return switch (blobs.deliver(request)) {
            case Delivery.Complete(BlobFile file, String mediaType) -> {
                close(file);
                FetchWait.checkSize(part.digest(), part.sizeBytes(), OptionalLong.of(file.sizeBytes()));
                yield ended(PartProgress.State.HERE, "");
            }
            case Delivery.Arriving(Fetch fetch) -> {
                wait.await(fetch, this::report);
                yield PartProgress.done(part, before, journal.of(part.digest().content()), "");
            }
            case Delivery.PassThrough pass -> {
                pass.release();
                String noSpace = "the store has no space for its " + part.sizeBytes() + " bytes";
                throw PullFailed.of(what, pass.reason(), pass.reason() == Reason.STORE_FULL ? noSpace : pass.detail());
            }
            case Delivery.Manifest _, Delivery.Part _ ->
                throw PullFailed.of(what, Reason.STORE_FULL, "the store cannot take it");
            case Delivery.Nowhere(Reason reason, String detail) -> throw PullFailed.of(what, reason, detail);
        };
    }

    private void report(Fetch fetch) throws PullFailed {
        FetchWait.checkSize(part.digest(), part.sizeBytes(), fetch.sizeBytes());
        progress.accept(PartProgress.of(part, fetch.receivedBytes(), PartProgress.State.RUNNING, ""));
    }

    private PartProgress ended(PartProgress.State state, String note) {
        return PartProgress.of(part, state == PartProgress.State.HERE ? part.sizeBytes() : 0, state, note);
    }

    private static void close(BlobFile file) throws PullFailed {
        try {
            file.close();
        } catch (IOException e) {
            throw PullFailed.of(file.digest().toString(), Reason.STORE_FAILED, FileProblem.describe(e));
        }
    }
}
