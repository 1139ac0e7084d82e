package ringpull.api.diagnose;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.IntStream;
import ringpull.cluster.peer.GeneratedData;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.limits.Tasks;
import ringpull.transport.TransferException;
import ringpull.transport.Transport;
import ringpull.v1.SpeedReply;

/** Reads generated data from a member over one transport, with as many reads at a time as a download uses. */
final class TransportSpeed {
    private static final int READS = 8;
    private static final int READ_BYTES = 8 * Chunk.SIZE_BYTES;

    private final Transport transport;
    private final Member holder;
    private final LongAdder bytes = new LongAdder();
    private final CompletableFuture<Boolean> begun = new CompletableFuture<>();
    private final CompletableFuture<String> failure = new CompletableFuture<>();

    TransportSpeed(Transport transport, Member holder) {
        this.transport = transport;
        this.holder = holder;
    }

    /** @param startMax the timeout for the first byte. The measurement begins then */
    SpeedReply.Stage.Builder measure(Duration period, Duration startMax) throws InterruptedException {
        SpeedReply.Stage.Builder stage = SpeedReply.Stage.newBuilder().setName(transport.name());
        List<Future<Boolean>> reads = IntStream.range(0, READS)
                .mapToObj(index -> Tasks.start("speed-read", () -> read(index)))
                .toList();
        try {
            if (Tasks.tryWithin(startMax, begun).isEmpty()) {
                return stage.setFailed(true).setNote("no data arrived within " + startMax.toSeconds() + " s");
            }
            long startNanos = System.nanoTime();
            Optional<String> why = Tasks.tryWithin(period, failure);
            return why.isPresent()
                    ? stage.setFailed(true).setNote(why.get())
                    : stage.setBytesPerSecond(LocalSpeed.rate(bytes.sum(), startNanos));
        } finally {
            reads.forEach(read -> read.cancel(true));
        }
    }

    private boolean read(int index) throws InterruptedException {
        try {
            for (long offset = (long) index * READ_BYTES; !Thread.interrupted(); offset += READ_BYTES) {
                ByteRange range = new ByteRange(offset % GeneratedData.SIZE_BYTES, READ_BYTES);
                transport.read(holder.dataAddress(), GeneratedData.NAME, range, (_, piece) -> {
                    bytes.add(piece.remaining());
                    piece.position(piece.limit());
                    begun.complete(true);
                });
            }
        } catch (TransferException e) {
            failure.complete(String.valueOf(e.getMessage()));
            begun.complete(false);
        }
        return true;
    }
}
