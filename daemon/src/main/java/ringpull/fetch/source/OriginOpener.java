package ringpull.fetch.source;

import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.Holders.Holder;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.ByteRange;
import ringpull.core.limits.Hedge;
import ringpull.core.limits.Timeouts;
import ringpull.fetch.BlobRequest;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.transport.TransferException;
import ringpull.transport.Transport;

/**
 * Opens the origin streams of one download outside a swarm. A stream can be requested ahead, while the holders are silent. While
 * the origin is silent, holders are asked for one byte, to find one that can take over. Used by the download thread.
 */
public final class OriginOpener implements AutoCloseable {
    /** The interval at which newly announced holders are noticed. */
    private static final Duration POLL = Duration.ofMillis(500);

    private final Origin origin;
    private final Timeouts timeouts;
    private final Transport transport;

    /** Holders that have taken over once. They do not interrupt the origin again. */
    private final Set<MemberId> chosen = new HashSet<>();

    private @Nullable Pending pending;

    private record Pending(BlobRequest request, long offset, Hedge<Answer, OriginException> hedge) {}

    private sealed interface Answer {}

    private record Opened(OriginStream stream) implements Answer {}

    private record Held(Holder holder) implements Answer {}

    /** A holder has answered before the origin. */
    public static final class HolderIsFaster extends IOException {
        private static final long serialVersionUID = 1;

        private final transient Holder holder;

        private HolderIsFaster(Holder holder) {
            super("the origin is silent, and " + holder.member().name() + " has the blob");
            this.holder = holder;
        }

        public Holder holder() {
            return holder;
        }
    }

    public OriginOpener(Origin origin, Transport transport, Timeouts timeouts) {
        this.timeouts = timeouts;
        this.origin = origin;
        this.transport = transport;
    }

    /** Requests a stream unless that is already done, and returns whether it is open within the timeout. */
    public boolean openAhead(BlobRequest request, long offset, Duration timeout) throws InterruptedException {
        Hedge<Answer, OriginException> hedge = begin(request, offset);
        return hedge.await(timeout) && hedge.hasAnswer();
    }

    /** @param holders supplies the holders that may take over */
    public OriginStream open(BlobRequest request, long offset, Supplier<List<Holder>> holders)
            throws OriginException, HolderIsFaster, InterruptedException {
        try (Hedge<Answer, OriginException> hedge = begin(request, offset)) {
            pending = null;
            Set<MemberId> asked = new HashSet<>(chosen);
            while (!hedge.await(POLL)) {
                holders.get().stream()
                        .filter(holder -> asked.add(holder.member().id()))
                        .forEach(holder -> hedge.add(() -> probe(holder, request)));
            }
            return switch (hedge.take().orElseThrow()) {
                case Opened(OriginStream stream) -> stream;
                case Held(Holder holder) -> {
                    chosen.add(holder.member().id());
                    throw new HolderIsFaster(holder);
                }
            };
        }
    }

    private Hedge<Answer, OriginException> begin(BlobRequest request, long offset) {
        Pending last = pending;
        if (last != null && last.request.equals(request) && last.offset == offset) {
            return last.hedge;
        }
        close();
        Hedge<Answer, OriginException> hedge = new Hedge<>(
                OriginException.class,
                answer -> {
                    if (answer instanceof Opened(OriginStream stream)) {
                        stream.close();
                    }
                },
                timeouts);
        hedge.add(() -> Optional.of(new Opened(request.open(origin, offset))));
        pending = new Pending(request, offset, hedge);
        return hedge;
    }

    private Optional<Answer> probe(Holder holder, BlobRequest request) throws InterruptedException {
        try {
            ByteRange first = new ByteRange(0, Math.min(1, holder.sizeBytes()));
            transport.read(
                    holder.member().dataAddress(),
                    request.digest(),
                    first,
                    (_, bytes) -> bytes.position(bytes.limit()));
            return Optional.of(new Held(holder));
        } catch (TransferException e) {
            return Optional.empty();
        }
    }

    /** Cancels a stream that was requested ahead and not used. */
    @Override
    public void close() {
        Pending last = pending;
        pending = null;
        if (last != null) {
            last.hedge.close();
        }
    }
}
