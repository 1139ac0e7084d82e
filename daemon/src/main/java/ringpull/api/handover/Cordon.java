package ringpull.api.handover;

import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.api.members.OtherMembers;
import ringpull.cluster.ring.Restriction;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.cluster.rpc.Answers;
import ringpull.core.blob.Reason;
import ringpull.core.files.WholeFile;
import ringpull.core.text.Problem;
import ringpull.host.kubernetes.CordonWatch.State;
import ringpull.v1.DrainEvent;
import ringpull.v1.DrainRequest;

/**
 * Follows the cordon of this node in Kubernetes. A cordoned node announces that, takes over nothing, and hands its content over. Unlike
 * a drained node, it keeps all its other work. Each cordon has an id, which lasts across restarts. Thread-safe.
 */
public final class Cordon implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(Cordon.class);
    private static final String DONE = " done";

    /** A command may arrive before the watch reports the cordon. */
    private static final Duration WATCH_DELAY_MAX = Duration.ofSeconds(10);

    private final Path file;
    private final Drain drain;
    private final RingNode ring;
    private final boolean isWatched;
    private volatile boolean isKnown;

    /** Whether the node is being removed. After a restart, that is assumed until the API server answers. */
    private volatile boolean mayBeLeaving = true;

    private volatile @Nullable CordonHandover handover;
    private boolean isClosed;

    /** The id of the last cordon during which the node was marked for removal, or an operator ran {@code drain --wait}. */
    private volatile String removal = "";

    /**
     * @param file exists during a cordon, and has its id and whether its handover has succeeded
     * @param isWatched whether {@link #set} will be called. If not, a stored cordon ends
     */
    public Cordon(Path file, Drain drain, RingNode ring, boolean isWatched) throws IOException {
        this.file = file;
        this.drain = drain;
        this.ring = ring;
        this.isWatched = isWatched;
        this.isKnown = !isWatched;
        if (Files.exists(file)) {
            String stored = Files.readString(file, StandardCharsets.ISO_8859_1);
            String id = stored.replace(DONE, "");
            if (isWatched && CordonPins.isId(id)) {
                begin(id, stored.endsWith(DONE));
            } else {
                save(Optional.empty());
            }
        }
    }

    public synchronized void set(State state) {
        CordonHandover current = handover;
        mayBeLeaving = state == State.LEAVING || (mayBeLeaving && state == State.UNKNOWN);
        if ((state == State.CORDONED || state == State.LEAVING) && current == null && !isClosed) {
            log.info("this node is cordoned or marked for removal: handing its content over");
            String id = CordonPins.newId(ring.self().id());
            save(Optional.of(id));
            begin(id, false);
        } else if (state == State.SCHEDULABLE && current != null && !isClosed) {
            log.info("this node is no longer cordoned: other nodes release the pins that they took over");
            current.close();
            save(Optional.empty());
            handover = null;
            ring.set(Restriction.CORDONED, false);
        }
        if (state == State.LEAVING) {
            removal = id();
        }
        isKnown = state != State.UNKNOWN;
        notifyAll();
    }

    private synchronized void begin(String id, boolean isDone) {
        ring.set(Restriction.CORDONED, true);
        CordonHandover next = new CordonHandover(id, isDone, drain, ring, succeeded -> ended(id, succeeded));
        handover = next;
        next.start();
    }

    private synchronized void ended(String id, boolean succeeded) {
        if (id().equals(id) && !isClosed) {
            save(Optional.of(succeeded ? id + DONE : id));
        }
    }

    /** A full disk must not prevent the handover. Without the file, a restart only repeats it. */
    private void save(Optional<String> text) {
        try {
            if (text.isPresent()) {
                WholeFile.write(file, text.get(), _ -> {});
            } else {
                WholeFile.delete(file);
            }
        } catch (IOException e) {
            log.warn("cannot update {}: {}", file, e.toString());
        }
    }

    /** Empty if this node is not cordoned. */
    public String id() {
        CordonHandover current = handover;
        return current == null ? "" : current.id;
    }

    /** Whether the handover has succeeded, and the node is meant to go. A cordon alone may be for a repair. */
    public boolean isFinished() {
        CordonHandover current = handover;
        return current != null && current.id.equals(removal) && current.hasSucceeded();
    }

    /** False while this node may have been cordoned without knowing it. */
    boolean isKnown() {
        return isKnown;
    }

    /** Carries out {@code drain --wait}, and returns the final event. */
    public DrainEvent await(DrainRequest request, Consumer<DrainEvent> progress) throws InterruptedException {
        Duration timeout = Drain.timeout(request.getWaitSeconds());
        CordonHandover current = isWatched ? awaitCordon(timeout, request.getIfCordoned()) : handover;
        if (current != null) {
            if (!request.getIfCordoned()) {
                removal = current.id;
            }
            try {
                return current.await(() -> request.getIfCordoned() && mayBeLeaving, timeout, progress);
            } catch (CancellationException e) {
                throw cancellation();
            }
        }
        if (request.getIfCordoned() && isKnown) {
            return DrainEvent.newBuilder().setFinal(true).build();
        }
        if (!isWatched) {
            throw Answers.refusal(
                    "this node does not watch for a cordon: set the chart's drain.onCordon, or run ringpull drain"
                            + " without --wait");
        }
        if (isKnown) {
            throw Answers.refusal("this node is not cordoned: run kubectl cordon or kubectl drain first");
        }
        // The holder repeats its command after UNAVAILABLE. The hook of the daemon's own Pod runs only once.
        Metadata trailers = new Metadata();
        trailers.put(Metadata.Key.of(Reason.TRAILER, Metadata.ASCII_STRING_MARSHALLER), Reason.UNREACHABLE.toString());
        throw (request.getIfCordoned() ? Status.UNAVAILABLE : Status.FAILED_PRECONDITION)
                .withDescription("this node cannot see whether it is cordoned: see ringpull status")
                .asRuntimeException(trailers);
    }

    private synchronized @Nullable CordonHandover awaitCordon(Duration timeout, boolean untilKnown)
            throws InterruptedException {
        var end = OtherMembers.after(timeout).minimum(OtherMembers.after(WATCH_DELAY_MAX));
        while (handover == null && !(untilKnown && isKnown) && !end.isExpired()) {
            wait(CordonHandover.TICK_MILLIS);
        }
        return handover;
    }

    /** The holder's Pod repeats its command only if the daemon was unavailable. */
    private synchronized StatusRuntimeException cancellation() {
        return isClosed
                ? Status.UNAVAILABLE.withDescription("the daemon is stopping").asRuntimeException()
                : Answers.refusal("the handover was cancelled, because the node was uncordoned");
    }

    public List<Problem> problems() {
        CordonHandover current = handover;
        return current == null ? List.of() : current.problems();
    }

    @Override
    public synchronized void close() {
        isClosed = true;
        CordonHandover current = handover;
        if (current != null) {
            current.close();
        }
    }
}
