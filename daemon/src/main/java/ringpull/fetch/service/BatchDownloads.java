package ringpull.fetch.service;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import java.util.function.Predicate;
import ringpull.cluster.ring.Holders.Holder;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Verification;
import ringpull.core.blob.VerifiedBlob;
import ringpull.core.limits.Caches;
import ringpull.core.limits.RunningTime;
import ringpull.core.limits.SingleFlight;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Sources;
import ringpull.fetch.source.HolderChoice;

/**
 * Reads small blobs from one holder with one request, because a download of its own costs far more than a small blob's bytes. There is no
 * retry and no blame here: ordinary downloads follow for the blobs that are left. Thread-safe.
 */
final class BatchDownloads {
    /** How long a holder gets no batch after one has failed or was slow. */
    private static final Duration SKIPPED_FOR = Duration.ofSeconds(30);

    private static final int SKIPPED_MAX = 1_024;

    private final Sources sources;
    private final Function<BlobRequest, HolderChoice> choices;
    private final Sink sink;
    private final Timeouts timeouts;
    private final Set<MemberId> skipped;

    /** Commands that pull the same list at once form the same batches. */
    private final SingleFlight<Map<BlobRequest, Long>, Map<Digest, String>, RuntimeException> running =
            new SingleFlight<>(RuntimeException.class);

    interface Sink {
        /** Returns whether it has stored the blob. */
        boolean store(BlobRequest request, VerifiedBlob verified, ByteBuffer bytes, String holder);
    }

    BatchDownloads(Sources sources, Function<BlobRequest, HolderChoice> choices, Sink sink, Timeouts timeouts) {
        this.sources = sources;
        this.choices = choices;
        this.sink = sink;
        this.skipped = Caches.set(SKIPPED_MAX, SKIPPED_FOR, timeouts.clock());
        this.timeouts = timeouts;
    }

    /** @param isWanted selects the blobs to request */
    Map<Digest, String> run(Map<BlobRequest, Long> sizes, Predicate<BlobRequest> isWanted) throws InterruptedException {
        if (sources.download().isLimited()) {
            return Map.of();
        }
        return running.run(sizes, () -> {
            List<BlobRequest> wanted = sizes.keySet().stream().filter(isWanted).toList();
            // Lists are downloaded in order, so a holder of the last blob is likely to have them all.
            Optional<Member> holder = wanted.isEmpty() ? Optional.empty() : holder(wanted.getLast());
            return holder.isEmpty() ? Map.of() : read(holder.get(), wanted, sizes);
        });
    }

    /** Picks one of the nearest holders. */
    private Optional<Member> holder(BlobRequest request) {
        HolderChoice choice = choices.apply(request);
        var _ = choice.search();
        List<Member> holders =
                choice.inGoodStanding().stream().map(Holder::member).toList();
        List<Member> nearest = holders.stream()
                .takeWhile(member ->
                        sources.ring().distance(member) == sources.ring().distance(holders.getFirst()))
                .filter(member ->
                        !skipped.contains(member.id()) && !sources.transport().isSilent(member.dataAddress()))
                .toList();
        return nearest.isEmpty()
                ? Optional.empty()
                : Optional.of(nearest.get(ThreadLocalRandom.current().nextInt(nearest.size())));
    }

    private Map<Digest, String> read(Member holder, List<BlobRequest> wanted, Map<BlobRequest, Long> sizes)
            throws InterruptedException {
        RunningTime.Stopwatch watch = timeouts.clock().start();
        List<ByteString> blobs = sources.batches()
                .read(holder, wanted.stream().map(BlobRequest::digest).toList());
        if (blobs.size() != wanted.size()) {
            skipped.add(holder.id());
            return Map.of();
        }
        if (watch.elapsed().compareTo(timeouts.of(Wait.SLOW_READ)) > 0) {
            skipped.add(holder.id());
        }
        Map<Digest, String> stored = new HashMap<>();
        for (int i = 0; i < blobs.size(); i++) {
            BlobRequest request = wanted.get(i);
            ByteBuffer bytes = blobs.get(i).asReadOnlyByteBuffer();

            try {
                if (bytes.remaining() == sizes.getOrDefault(request, -1L)
                        && sink.store(
                                request, Verification.of(request.digest(), bytes.duplicate()), bytes, holder.name())) {
                    stored.put(request.digest(), holder.name());
                }
            } catch (DigestMismatch e) {
                skipped.add(holder.id());
            }
        }
        return stored;
    }
}
