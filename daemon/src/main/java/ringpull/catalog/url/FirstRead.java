package ringpull.catalog.url;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;
import ringpull.catalog.image.PartProgress;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.PrivateNames;
import ringpull.core.blob.Source;
import ringpull.core.blob.VerifiedBlob;
import ringpull.core.manifest.ContentPart;
import ringpull.core.trace.Journal;
import ringpull.fetch.download.ProvisionalDownload;
import ringpull.fetch.service.Fetcher;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.url.RemoteFile;
import ringpull.store.FileBlobStore;
import ringpull.store.PinOwner;
import ringpull.store.StoreFull;

/** Downloads a file with an unknown digest under a provisional name, and then stores it under its digest. Thread-safe. */
public final class FirstRead {
    private static final int SOURCES_MAX = 8;
    private static final long POLL_MILLIS = 250;

    /** An attempt is resumed if it has one in this many of its bytes. Otherwise a new one is better, because members can join it. */
    private static final int RESUMED_DIVISOR = 8;

    /** A download that cannot be resumed begins so many times at most. */
    private static final int STARTS_MAX = 3;

    final UnfinishedReads unfinished;

    private final Fetcher fetcher;
    private final FileBlobStore store;
    private final PrivateNames names;
    private final Journal journal;

    /**
     * The version of a file that the server has shown to this node, for the credentials of one pull.
     *
     * @param name the key of the version's record
     * @param source refuses other versions
     * @param isShared whether several members may read parts of it
     * @param owner pins the file
     */
    record Wanted(RemoteFile web, ImageName name, Source source, long sizeBytes, boolean isShared, PinOwner owner) {
        static Wanted of(RemoteFile web, PinOwner owner) throws OriginException, InterruptedException {
            RemoteFile.Version version = web.version();
            boolean isShared = version.sizeBytes() > Origin.SMALL_FILE_BYTES && web.hasStrongTag();
            return new Wanted(web, web.versionName(), web.name(version), version.sizeBytes(), isShared, owner);
        }

        void checkSpace() throws FileDoesNotFit {
            try {
                owner.checkSpace(sizeBytes);
            } catch (StoreFull e) {
                throw doesNotFit(e);
            }
        }

        FileDoesNotFit doesNotFit(StoreFull cause) {
            return new FileDoesNotFit(source, ContentPart.file(ContentPart.UNKNOWN_DIGEST, sizeBytes), cause);
        }
    }

    public FirstRead(Fetcher fetcher, FileBlobStore store, PrivateNames names, Journal journal) {
        this.fetcher = fetcher;
        this.store = store;
        this.names = names;
        this.journal = journal;
        this.unfinished = new UnfinishedReads(store);
    }

    /** The marker with which a member announces the number of its attempt. */
    Digest marker(Wanted file) {
        return names.attemptMarker(file.name);
    }

    /** Charges the file to its owner, and starts the download. The caller closes the result. */
    Attempt begin(Wanted file, long number, ProvisionalDownload.Role role) throws StoreFull {
        Digest name = names.provisional(file.name, number);
        Runnable release = file.owner.charge(name, file.sizeBytes);
        unfinished.begin(file.name, number);
        ProvisionalDownload download = fetcher.begin(name, file.source, file.sizeBytes, role);
        file.web.resumeFrom(download::firstMissingOffset);
        return new Attempt(file, number, download, release);
    }

    /** Downloads, stores and pins a file whose version is not confirmed, so that no other pull can use its bytes. */
    PartProgress alone(Wanted file, UrlFiles.Progress progress)
            throws FileDoesNotFit, OriginException, IOException, InterruptedException {
        for (int starts = 1; ; starts++) {
            long number = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE);
            file.checkSpace();
            try (Attempt attempt = begin(file, number, ProvisionalDownload.Role.ALONE)) {
                while (!attempt.download.await(POLL_MILLIS)) {
                    progress.reads(attempt.download.receivedBytes(), file.sizeBytes);
                }
                try {
                    PartProgress end = attempt.store();
                    progress.accept(end);
                    return end;
                } catch (OriginException e) {
                    boolean hadBegun = attempt.download.events().stream().anyMatch(event -> event.bytes() > 0);
                    if (!hadBegun || starts == STARTS_MAX) {
                        throw e;
                    }
                }
            } catch (StoreFull e) {
                throw file.doesNotFit(e);
            }
        }
    }

    /** This node's part in one attempt. Used by one thread. */
    final class Attempt implements AutoCloseable {
        final ProvisionalDownload download;

        private final Wanted file;
        private final long number;
        private final Runnable release;
        private boolean mayResume;

        private Attempt(Wanted file, long number, ProvisionalDownload download, Runnable release) {
            this.file = file;
            this.number = number;
            this.download = download;
            this.release = release;
            this.mayResume = file.isShared && file.web.isResumable();
        }

        void neverResume() {
            mayResume = false;
        }

        /** Runs {@link RemoteFile#confirmRead}. False if the server stalls. */
        boolean confirm(long stallTimes) throws OriginException, InterruptedException {
            FutureTask<Boolean> check = new FutureTask<>(() -> {
                file.web.confirmRead();
                return true;
            });
            Thread thread = Thread.startVirtualThread(check);
            try {
                while (!thread.join(Duration.ofMillis(POLL_MILLIS))) {
                    if (file.web.isStalled(stallTimes)) {
                        return false;
                    }
                }
                return check.get();
            } catch (ExecutionException e) {
                neverResume();
                if (e.getCause() instanceof OriginException changed) {
                    throw changed;
                }
                throw new IllegalStateException("internal error in a check of a file", e);
            } finally {
                check.cancel(true);
            }
        }

        /** Stores and pins the file of a download that has ended, or throws its failure. */
        PartProgress store() throws OriginException, IOException, StoreFull, InterruptedException {
            neverResume();
            release.run();
            return adopt(file, download);
        }

        @Override
        public void close() {
            boolean isKept = mayResume && download.receivedBytes() >= file.sizeBytes / RESUMED_DIVISOR;
            if (isKept) {
                download.keep();
            }
            download.close();
            release.run();
            if (isKept) {
                unfinished.add(
                        file.name,
                        new UnfinishedReads.Read(number, download.name(), file.sizeBytes),
                        file.owner.availableBytes());
            }
        }
    }

    private PartProgress adopt(Wanted file, ProvisionalDownload download)
            throws OriginException, IOException, StoreFull, InterruptedException {
        VerifiedBlob verifiedBlob = download.verified();
        verifiedBlob = verifiedBlob.named(names.ofRecord(file.name, verifiedBlob.digest()));
        Digest digest = store.adopt(download.name(), verifiedBlob, file.owner).digest();
        if (file.owner.isOfUser() && file.owner.hasAdded(digest)) {
            // Without a source it would count as an only copy, which no user's pull can evict.
            store.noteSource(digest, file.web.name().wireName());
        }
        download.adopted();
        List<Journal.Entry> events = download.events();
        events.forEach(event -> journal.note(digest, event.event(), event.source(), event.bytes(), event.detail()));
        download.transfers().forEach(transfer -> journal.add(digest, transfer));
        journal.note(digest, "proof", "", file.sizeBytes, "hashed to learn its digest, and stored");
        List<Journal.Entry> reads =
                events.stream().filter(event -> event.bytes() > 0).toList();
        long peerBytes = reads.stream()
                .filter(read -> read.event().equals("peer"))
                .mapToLong(Journal.Entry::bytes)
                .sum();
        long fromPeers = Math.min(peerBytes, file.sizeBytes);
        return new PartProgress(
                ContentPart.file(digest, file.sizeBytes),
                file.sizeBytes,
                PartProgress.State.DONE,
                reads.stream()
                        .map(Journal.Entry::source)
                        .distinct()
                        .limit(SOURCES_MAX)
                        .collect(Collectors.joining(", ")),
                fromPeers,
                file.sizeBytes - fromPeers,
                "");
    }
}
