package ringpull.catalog.url;

import com.google.common.collect.ConcurrentHashMultiset;
import com.google.common.collect.Multiset;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.PartProgress;
import ringpull.catalog.url.UrlFiles.Progress;
import ringpull.cluster.records.BuildTurn;
import ringpull.cluster.records.SharedRecords;
import ringpull.cluster.ring.Holders;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.fetch.download.ProvisionalDownload;
import ringpull.origin.OriginException;
import ringpull.store.StoreFull;

/** Lets one pull in the ring lead the first read of a file's version, while the others join it or wait. Blocks. Thread-safe. */
final class ReadTurns {
    /** The interval between reports of progress during a file's first download. */
    private static final long REPORT_MILLIS = 250;

    /** The interval between checks whether another member's attempt has ended. They read only local memory. */
    private static final long POLL_MILLIS = 25;

    /** Attempts have small numbers, because a number is announced as a size and counts towards the member's total. */
    private static final long ATTEMPT_MAX = 1 << 16;

    private static final int RECORD_RETRIES = 8;

    private final FileRecords digests;
    private final SharedRecords records;
    private final FirstRead firstRead;

    /** The versions for which a pull on this node is leading or following an attempt. */
    private final Multiset<ImageName> reading = ConcurrentHashMultiset.create();

    /** The versions for which this node asks for no turn until the latch opens, because one of its pulls follows an attempt or has stalled. */
    private final Map<ImageName, CountDownLatch> deferred = new ConcurrentHashMap<>();

    /** Downloads a file whose digest another pull has recorded. */
    interface Known {
        ContentPulls.Pulled download(Digest digest) throws FileDoesNotFit, InterruptedException;
    }

    ReadTurns(FileRecords digests, FirstRead firstRead) {
        this.digests = digests;
        this.records = digests.records();
        this.firstRead = firstRead;
    }

    ContentPulls.Pulled pull(FirstRead.Wanted file, Progress progress, Known known)
            throws FileDoesNotFit, OriginException, IOException, InterruptedException {
        checkSpace(file); // before other nodes begin to wait for this one
        Waiter waiter = new Waiter(file, progress);
        boolean isForRing = records.areFound() && file.sizeBytes() > 0;
        long stallTimes = 1;
        while (true) {
            Optional<ContentPulls.Pulled> pulled;
            Runnable answered = () -> {};
            try (BuildTurn turn =
                    records.buildOnce(file.name(), isForRing, waiter).orElse(null)) {
                if (turn != null) {
                    pulled = lead(file, stallTimes, progress);
                    stallTimes *= 2; // so that a very slow server is read too
                    if (isForRing && pulled.isEmpty() && file.web().isStalled(1)) {
                        answered = leaveToMembers(file.name());
                    }
                } else if (waiter.digest.isPresent()) {
                    firstRead.unfinished.discard(file.name());
                    return known.download(waiter.digest.get());
                } else {
                    pulled = follow(file, waiter.tried.getLast(), progress);
                }
            }
            if (pulled.isPresent()) {
                return pulled.get();
            }
            try {
                // Otherwise every node would lead an attempt that fails or stalls, one after another.
                file.web().requireUnchanged();
            } finally {
                answered.run();
            }
        }
    }

    /**
     * Stops this node's other pulls from renewing its turn, until the result is run or the home has had time to choose another member.
     * The time is limited because only one user's threads may be stuck.
     */
    private Runnable leaveToMembers(ImageName version) {
        CountDownLatch ended = new CountDownLatch(1);
        deferred.putIfAbsent(version, ended);
        Runnable end = () -> {
            deferred.remove(version, ended);
            ended.countDown();
        };
        long nanos = 2 * Timeouts.STANDARD.nanos(Wait.FIRST_READER);
        CompletableFuture.delayedExecutor(nanos, TimeUnit.NANOSECONDS, Thread::startVirtualThread)
                .execute(end);
        return end;
    }

    /** The missing space may be what another pull has taken for this very file. That pull records the digest before it stops reading. */
    private void checkSpace(FirstRead.Wanted file) throws FileDoesNotFit, InterruptedException {
        try {
            file.checkSpace();
        } catch (FileDoesNotFit e) {
            if (!reading.contains(file.name()) && digests.known(file.name()).isEmpty()) {
                throw e;
            }
        }
    }

    /** Waits until the digest of a version is known, or until another member begins an attempt that this node can join. */
    private final class Waiter implements BuildTurn.Waiter {
        private final FirstRead.Wanted file;
        private final Progress progress;
        private final List<Long> tried = new ArrayList<>();
        private Optional<Digest> digest = Optional.empty();

        Waiter(FirstRead.Wanted file, Progress progress) {
            this.file = file;
            this.progress = progress;
        }

        @Override
        public boolean isDone() throws InterruptedException {
            CountDownLatch other = deferred.get(file.name());
            if (other != null) {
                waitsFor(Optional.empty());
                other.await();
            }
            digest = digests.known(file.name());
            if (digest.isPresent()) {
                return true;
            }
            Optional<Long> attempt = attempts(file).stream()
                    .filter(number -> !tried.contains(number))
                    .findFirst();
            attempt.ifPresent(tried::add);
            return attempt.isPresent();
        }

        @Override
        public void waitsFor(Optional<String> builder) {
            progress.waitsFor(builder.orElse("another pull on this node"));
        }
    }

    /** The attempts that other members are running, by their numbers. */
    private List<Long> attempts(FirstRead.Wanted file) {
        return file.isShared() && records.areFound()
                ? digests.ring().holders(firstRead.marker(file)).stream()
                        .map(Holders.Holder::sizeBytes)
                        .toList()
                : List.of();
    }

    /**
     * Downloads the file for the ring. The attempt is withdrawn after the record is made, so followers see them in this order.
     *
     * @return empty if the digest is known by now, or if the server has stalled, so that a node with a working mount can lead
     */
    private Optional<ContentPulls.Pulled> lead(FirstRead.Wanted file, long stallTimes, Progress progress)
            throws FileDoesNotFit, OriginException, IOException, InterruptedException {
        if (records.own(file.name()).isPresent() && digests.known(file.name()).isPresent()) {
            return Optional.empty(); // the previous turn on this node has just ended
        }
        file.checkSpace();
        Optional<Long> resumed = firstRead.unfinished.attempt(file.name());
        long number = resumed.orElseGet(() -> ThreadLocalRandom.current().nextLong(1, ATTEMPT_MAX));
        // No statement covers the chunks of a resumed attempt, so members get them only under the digest.
        boolean isOpen = file.isShared() && records.areFound() && resumed.isEmpty();
        Runnable withdraw = () -> {};
        reading.add(file.name());
        try (FirstRead.Attempt attempt = firstRead.begin(file, number, ProvisionalDownload.Role.LEADER)) {
            if (isOpen) {
                withdraw = records.announce(firstRead.marker(file), number);
            }
            return await(file, attempt.download, stallTimes, progress) && attempt.confirm(stallTimes)
                    ? Optional.of(adopt(file, attempt, progress))
                    : Optional.empty();
        } catch (StoreFull e) {
            throw file.doesNotFit(e);
        } finally {
            withdraw.run();
            reading.remove(file.name());
        }
    }

    /** Waits for the end of a download. False if the server stalls, and members deliver nothing either. */
    private static boolean await(
            FirstRead.Wanted file, ProvisionalDownload download, long stallTimes, Progress progress)
            throws InterruptedException {
        long before = download.receivedBytes();
        while (!download.await(REPORT_MILLIS)) {
            long receivedBytes = download.receivedBytes();
            if (receivedBytes == before && file.web().isStalled(stallTimes)) {
                return false;
            }
            progress.reads(receivedBytes, file.sizeBytes());
            before = receivedBytes;
        }
        return true;
    }

    /** Joins another member's attempt. Returns empty unless that member records the digest that this node gets. */
    private Optional<ContentPulls.Pulled> follow(FirstRead.Wanted file, long number, Progress progress)
            throws InterruptedException {
        CountDownLatch ended = new CountDownLatch(1);
        if (deferred.putIfAbsent(file.name(), ended) != null) {
            return Optional.empty();
        }
        reading.add(file.name());
        try (FirstRead.Attempt attempt = firstRead.begin(file, number, ProvisionalDownload.Role.FOLLOWER)) {
            ProvisionalDownload download = attempt.download;
            for (int polls = 1; attempts(file).contains(number); polls++) {
                if (download.await(0)) {
                    var _ = download.verified(); // a failed download releases its space at once
                }
                TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
                if (polls % (REPORT_MILLIS / POLL_MILLIS) == 0) {
                    progress.reads(download.receivedBytes(), file.sizeBytes());
                }
            }
            Optional<Digest> recorded = leadersDigest(file.name());
            if (recorded.isEmpty()) {
                return Optional.empty();
            }
            attempt.neverResume();
            return await(file, download, 1, progress)
                            && recorded.get()
                                    .content()
                                    .equals(download.verified().digest())
                    ? Optional.of(adopt(file, attempt, progress))
                    : Optional.empty();
        } catch (OriginException | IOException | StoreFull e) {
            return Optional.empty(); // the ordinary download reports a lasting failure
        } finally {
            reading.remove(file.name());
            deferred.remove(file.name());
            ended.countDown();
        }
    }

    /** Asks again while a member announces the record, because the leader's link is busiest now. */
    private Optional<Digest> leadersDigest(ImageName version) throws InterruptedException {
        Optional<Digest> digest = digests.known(version);
        for (int retry = 0; retry < RECORD_RETRIES && digest.isEmpty() && records.isAnnounced(version); retry++) {
            TimeUnit.MILLISECONDS.sleep(REPORT_MILLIS);
            digest = digests.known(version);
        }
        return digest;
    }

    private ContentPulls.Pulled adopt(FirstRead.Wanted file, FirstRead.Attempt attempt, Progress progress)
            throws OriginException, IOException, StoreFull, InterruptedException {
        PartProgress end = attempt.store();
        progress.accept(end);
        return digests.recorded(file.name(), ContentPulls.pulledFile(end));
    }
}
