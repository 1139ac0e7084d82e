package ringpull.fetch.range;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import ringpull.cluster.blame.Suspects;
import ringpull.cluster.ring.Holders.Holder;
import ringpull.cluster.ring.Ladders;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.LadderVerification;
import ringpull.core.hash.HashThreads;
import ringpull.core.limits.Hedge;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.RunningTime;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.BlobTrace;
import ringpull.transport.TransferException;
import ringpull.transport.Transport;

/**
 * Reads chunks from members that hold the whole blob, and checks each against a ladder before returning it.
 * Thread-safe.
 */
final class NeighbourChunks {
    /** Maximum number of holders to ask for a ladder, nearest first. */
    private static final int ASKED_MAX = 4;

    private final Ladders ladders;
    private final Timeouts timeouts;
    private final Transport transport;
    private final RateLimiter download;
    private final Suspects suspects;
    private final HashThreads hashing;
    private final ExecutorService threads;

    /** @param threads virtual threads for the ladder requests */
    NeighbourChunks(
            Ladders ladders,
            Transport transport,
            RateLimiter download,
            Suspects suspects,
            HashThreads hashing,
            ExecutorService threads,
            Timeouts timeouts) {
        this.timeouts = timeouts;
        this.ladders = ladders;
        this.transport = transport;
        this.download = download;
        this.suspects = suspects;
        this.hashing = hashing;
        this.threads = threads;
    }

    /** Requests ladders from the holders of a blob, unless all of them were asked before. */
    void hear(RangeCache parts, Wanted wanted, long sizeBytes) throws InterruptedException {
        List<Holder> holders = wanted.holders().stream()
                .filter(holder -> holder.sizeBytes() == sizeBytes)
                .limit(ASKED_MAX)
                .toList();
        Set<MemberId> ids = new HashSet<>();
        holders.forEach(holder -> ids.add(holder.member().id()));
        OfferedLadders known = parts.claims();
        if (known.sizeBytes() == sizeBytes
                && known.checked() == wanted.checked()
                && known.asked().containsAll(ids)) {
            return;
        }
        RunningTime.Stopwatch watch = timeouts.clock().start();
        List<Future<Optional<OfferedLadders.Claim>>> answers = holders.stream()
                .map(holder -> threads.submit(() -> claim(holder.member(), wanted.digest(), sizeBytes)))
                .toList();
        List<OfferedLadders.Claim> claims = new ArrayList<>();
        try {
            for (Future<Optional<OfferedLadders.Claim>> answer : answers) {
                while (!answer.isDone() && watch.elapsed().compareTo(timeouts.of(Wait.RANGE_LADDER)) < 0) {
                    var _ = Tasks.tryWithin(RunningTime.BEAT, answer);
                }
                if (answer.state() == Future.State.SUCCESS) {
                    answer.resultNow().ifPresent(claims::add);
                }
            }
        } finally {
            answers.forEach(answer -> answer.cancel(true));
        }
        parts.claims(new OfferedLadders(sizeBytes, ids, claims, wanted.checked()));
    }

    private Optional<OfferedLadders.Claim> claim(Member member, Digest digest, long sizeBytes)
            throws InterruptedException {
        return ladders.of(member, digest, sizeBytes).map(offer -> new OfferedLadders.Claim(member, offer));
    }

    /** Returns an attempt for each member from which a range within one chunk can be read and checked. */
    List<Hedge.Attempt<byte[], IOException>> attempts(RangeCache parts, ByteRange range, BlobTrace trace) {
        OfferedLadders claims = parts.claims();
        int chunk = (int) (range.offset() / Chunk.SIZE_BYTES);
        int from = (int) (range.offset() - (long) chunk * Chunk.SIZE_BYTES);
        List<Hedge.Attempt<byte[], IOException>> attempts = new ArrayList<>();
        for (OfferedLadders.Claim claim : claims.of(chunk)) {
            attempts.add(Hedge.Attempt.silentIf(
                    () -> transport.isSilent(claim.by().dataAddress()),
                    () -> readOrForget(parts, claim, chunk, trace)
                            .map(bytes -> Arrays.copyOfRange(bytes, from, from + (int) range.length()))));
        }
        return attempts;
    }

    private Optional<byte[]> readOrForget(RangeCache parts, OfferedLadders.Claim claim, int chunk, BlobTrace trace)
            throws IOException, InterruptedException {
        try {
            Optional<byte[]> bytes = read(claim, chunk, trace);
            if (bytes.isPresent()) {
                parts.sizeIs(claim.ladder().sizeBytes());
            } else {
                parts.claims(parts.claims().without(claim.by()));
            }
            return bytes;
        } catch (TransferException.Busy e) {
            trace.fallback(claim.by().name(), String.valueOf(e.getMessage()));
            return Optional.empty(); // its ladder still counts, and it is asked for the next chunk
        }
    }

    private Optional<byte[]> read(OfferedLadders.Claim claim, int chunk, BlobTrace trace)
            throws TransferException.Busy, IOException, InterruptedException {
        Member from = claim.by();
        Digest digest = trace.digest();
        ByteRange whole = Chunk.range(chunk, claim.ladder().sizeBytes());
        ByteBuffer bytes = ByteBuffer.allocate((int) whole.length());
        download.take(whole.length(), () -> {});
        try {
            transport.read(from.dataAddress(), digest, whole, (_, piece) -> bytes.put(piece));
        } catch (TransferException.Busy e) {
            throw e;
        } catch (TransferException e) {
            trace.fallback(from.name(), String.valueOf(e.getMessage()));
            return Optional.empty();
        }
        trace.received(Meters.Source.PEER, from.name(), whole.length());
        if (!hashing.call(() -> new LadderVerification(digest, claim.ladder()).holds(chunk, bytes.flip()))) {
            suspects.add(digest, Set.of(from.id()));
            trace.meters().verificationFailed(Meters.Source.PEER);
            trace.fallback(from.name(), "chunk " + chunk + " failed verification");
            return Optional.empty();
        }
        trace.note("peer", from.name(), whole.length(), "chunk " + chunk + " only");
        return Optional.of(bytes.array());
    }
}
