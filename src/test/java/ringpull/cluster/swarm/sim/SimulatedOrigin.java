package ringpull.cluster.swarm.sim;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import ringpull.cluster.swarm.SwarmEvent;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Repository;
import ringpull.core.limits.TestClock;
import ringpull.core.limits.Timeouts;
import ringpull.origin.OriginException;
import ringpull.origin.PauseBook;
import ringpull.origin.Pauses;
import ringpull.origin.RequestKind;

/** The origin: one link, shared by its streams piece by piece; it can be out of order. */
public final class SimulatedOrigin {
    private static final int PIECE_BYTES = 256 << 10;
    private static final Repository REPOSITORY = new Repository("registry.test", "app");

    private final SwarmSimulation simulation;
    private final Deque<Stream> streams = new ArrayDeque<>();
    private final Timeouts timeouts;

    /** The home of all pauses. Calls to it take no time. */
    private final PauseBook book;

    private final Map<SimulatedNode, Pauses> pauses = new HashMap<>();
    private boolean sending;
    private long bytesPerSecond;
    private long egress;
    private long requests;
    private int open;
    private int openMost;

    private double busyShare;
    private long cutBytes;
    private boolean refuses;
    private long delayNanos;
    private Predicate<SimulatedNode> losesRequests = _ -> false;
    private long distanceNanos;
    private long streamBytesPerSecond = Long.MAX_VALUE;

    private static final class Stream {
        final SimulatedPull reader;
        final long read;
        long offset;
        long sent;
        long dueAtNanos;

        Stream(SimulatedPull reader, long read, long offset) {
            this.reader = reader;
            this.read = read;
            this.offset = offset;
        }

        boolean over() {
            return !reader.reading(read);
        }
    }

    SimulatedOrigin(SwarmSimulation simulation) {
        this.simulation = simulation;
        bytesPerSecond = simulation.scenario().originBytes();
        timeouts = TestClock.following(simulation::now);
        book = new PauseBook(timeouts);
    }

    /** From now on it sends at this fraction of its rate. */
    public void slower(int times) {
        bytesPerSecond /= times;
    }

    /** From now on it answers this share of requests with 503 or 429. */
    public void busyShare(double share) {
        busyShare = share;
    }

    /** From now on it begins each response after this time. */
    public void delay(double seconds) {
        delayNanos = (long) (seconds * SwarmSimulation.SECOND);
    }

    /** From now on the requests of these nodes get no response. */
    public void loseRequestsOf(Predicate<SimulatedNode> nodes) {
        losesRequests = nodes;
    }

    /** From now on it cuts every connection after so many bytes. */
    public void cutBytes(long bytes) {
        cutBytes = bytes;
    }

    /** Its round trips take so much longer than those between nodes. */
    public void distance(int millis) {
        distanceNanos = millis * SwarmSimulation.MILLI;
    }

    /** Limits the rate of each connection. */
    void limitStreams(long rate) {
        streamBytesPerSecond = rate;
    }

    public void refuse() {
        refuses = true;
    }

    public long egress() {
        return egress;
    }

    public long requests() {
        return requests;
    }

    /** Streams at the same time: the most. */
    public int openMost() {
        return openMost;
    }

    Pauses pauses(SimulatedNode node) {
        return pauses.computeIfAbsent(node, _ -> {
            String name = String.valueOf(pauses.size());
            return new Pauses(timeouts, report -> Optional.of(book.decide(name, report)), Runnable::run);
        });
    }

    void read(SimulatedPull reader, long read, long offset) {
        Pauses own = pauses(reader.node);
        own.markListed(reader.blob.digest());
        try {
            Pauses.Turn turn = own.begin(RequestKind.content(REPOSITORY, ContentKind.BLOB, reader.blob.digest()));
            requests++;
            if (!losesRequests.test(reader.node)) {
                simulation.after(
                        2 * (simulation.rtt() + distanceNanos) + delayNanos, () -> opened(reader, read, offset, turn));
            }
        } catch (OriginException pause) {
            simulation.after(simulation.rtt(), () -> reader.paused(read, pause, timeouts));
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    private void opened(SimulatedPull reader, long read, long offset, Pauses.Turn turn) {
        if (!reader.reading(read)) {
            return;
        }
        if (refuses) {
            reader.end(read, SwarmEvent.Outcome.REFUSED, 0);
        } else if (simulation.random().nextDouble() < busyShare) {
            Duration retryAfter = Duration.ofSeconds(simulation.random().nextBoolean() ? 1 : 0);
            try {
                reader.paused(
                        read,
                        pauses(reader.node).failed(turn, OriginException.ofStatus(503, "busy", retryAfter)),
                        timeouts);
            } catch (InterruptedException e) {
                throw new AssertionError(e);
            }
        } else {
            pauses(reader.node).succeeded(turn);
            reader.node.happen(new SwarmEvent.Sized(reader.blob.digest(), reader.blob.bytes()));
            reader.responded(read);
            open++;
            openMost = Math.max(openMost, open);
            streams.add(new Stream(reader, read, offset));
            send();
        }
    }

    private void send() {
        Stream stream = streams.poll();
        while (stream != null && stream.over()) {
            open--;
            stream = streams.poll();
        }
        if (sending || stream == null) {
            if (stream != null) {
                streams.addFirst(stream);
            }
            return;
        }
        sending = true;
        Stream next = stream;
        int pieceBytes = Math.min(
                PIECE_BYTES, SwarmSimulation.pieceBytes(Math.min(bytesPerSecond, next.reader.node.linkBytesPerSecond)));
        int length = (int) Math.min(pieceBytes - next.offset % pieceBytes, next.reader.endOf(next.read) - next.offset);
        if (cutBytes > 0) {
            length = (int) Math.min(length, cutBytes - next.sent);
        }
        int piece = Math.max(0, length);
        egress += piece;
        next.dueAtNanos = simulation.now() + simulation.nanos(piece, streamBytesPerSecond);
        long took = simulation.nanos(piece, bytesPerSecond);
        long begun = simulation.now() + simulation.rtt() / 2;
        simulation.after(took, () -> {
            sending = false;
            simulation.links().carryFromOrigin(next.reader.node, piece, () -> {
                sent(next, piece, begun);
                send();
            });
            send();
        });
    }

    private void sent(Stream stream, int piece, long begun) {
        long offset = stream.offset;
        stream.offset += piece;
        stream.sent += piece;
        boolean done = stream.offset >= stream.reader.endOf(stream.read);
        boolean cut = !done && cutBytes > 0 && stream.sent >= cutBytes;
        long readyAtNanos = stream.reader.node.receive(piece, begun, simulation.now() + simulation.rtt() / 2, () -> {
            if (!stream.over()) {
                stream.reader.originBytes(stream.read, offset, piece);
                if (done || cut) {
                    stream.reader.end(stream.read, done ? SwarmEvent.Outcome.DONE : SwarmEvent.Outcome.CUT, 0);
                }
            }
        });
        if (done || cut) {
            open--;
        } else {
            simulation.whenWindowOpens(readyAtNanos, () -> resume(stream));
        }
    }

    private void resume(Stream stream) {
        if (stream.dueAtNanos > simulation.now()) {
            simulation.at(stream.dueAtNanos, () -> resume(stream));
        } else {
            streams.add(stream);
            send();
        }
    }
}
