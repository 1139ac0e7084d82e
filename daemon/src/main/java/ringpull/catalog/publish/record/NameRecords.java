package ringpull.catalog.publish.record;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import ringpull.core.limits.Caches;
import ringpull.core.limits.FoldedLog;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.v1.PublishedVersion;

/** This node's records of published names. Thread-safe. */
public final class NameRecords {
    private static final FoldedLog log = FoldedLog.of(NameRecords.class);

    private static final int CACHED_MAX = 32;
    private static final Duration IGNORED_REPORTED = Duration.ofMinutes(10);

    private final RecordFiles files;
    private final InstantSource clock;
    private final Consumer<NameRecord> listener;
    private final Map<String, NameRecord> cached = Caches.map(CACHED_MAX);

    /** The names of which a version was recently ignored for its date, each with the reason. */
    private final Map<String, String> ignored;

    /** The names whose cached record is not on disk. */
    private final Set<String> unsaved = Caches.set(CACHED_MAX);

    /** @param listener is told of each record that has changed, and must not block */
    public NameRecords(RecordFiles files, InstantSource clock, Consumer<NameRecord> listener) {
        this.files = files;
        this.clock = clock;
        this.listener = listener;
        ignored = Caches.map(CACHED_MAX, IGNORED_REPORTED, clock);
    }

    public synchronized NameRecord find(String name) {
        NameRecord record = read(name);
        // This node's clock is wrong, or was when it wrote the record.
        return ignoreIfLate(record) ? NameRecord.unknown(name) : record;
    }

    public synchronized boolean isSaved(String name) {
        return !unsaved.contains(name);
    }

    /** Why a version of the name was recently ignored, if one was. */
    public Optional<String> clockProblem(String name) {
        return Optional.ofNullable(ignored.get(name));
    }

    /** Never blocks. */
    public List<Problem> problems() {
        return ignored.values().stream()
                .limit(1)
                .map(why -> new Problem(ProblemType.VERSION_IGNORED, "a published version is ignored: " + why))
                .toList();
    }

    private boolean ignoreIfLate(NameRecord record) {
        Instant now = clock.instant();
        Optional<Instant> dated = record.tooLate(now);
        dated.ifPresent(date -> ignored.put(
                record.name(),
                "a version is dated " + date.truncatedTo(ChronoUnit.SECONDS)
                        + ", more than a day after this node's clock (" + now.truncatedTo(ChronoUnit.SECONDS)
                        + "): correct the clock here or on the node that published it"));
        return dated.isPresent();
    }

    private NameRecord read(String name) {
        NameRecord record = cached.get(name);
        if (record == null) {
            try {
                Optional<byte[]> bytes = files.read(name);
                if (bytes.isEmpty()) {
                    return NameRecord.unknown(name);
                }
                record = RecordCodec.decode(PublishedVersion.parseFrom(bytes.get()));
                cached.put(name, record);
            } catch (IOException | IllegalArgumentException e) {
                log.warn("ignored the record of {}: {}", name, e.toString());
                return NameRecord.unknown(name);
            }
        }
        return record;
    }

    /** Returns the record when its stamp exceeds this one, or after the timeout. */
    public synchronized NameRecord await(String name, long stamp, Duration timeout) throws InterruptedException {
        long end = System.nanoTime() + timeout.toNanos();
        while (find(name).stamp() <= stamp && end - System.nanoTime() > 0) {
            TimeUnit.NANOSECONDS.timedWait(this, end - System.nanoTime());
        }
        return find(name);
    }

    /**
     * Merges what a member has sent. It is used from now on, even if it cannot be saved.
     *
     * @return false if it could not be saved
     * @throws IllegalArgumentException if it is dated too late
     */
    public synchronized boolean learn(NameRecord sent) {
        String name = sent.name();
        if (ignoreIfLate(sent)) {
            throw new IllegalArgumentException("the version is dated more than a day ahead: check the clocks");
        }
        NameRecord known = read(name);
        NameRecord merged = known.backdated(clock.instant()).merge(sent);
        if (!merged.equals(known)) {
            use(merged, known);
            unsaved.add(name);
        }
        try {
            if (unsaved.contains(name)) {
                files.write(name, RecordCodec.encode(merged));
                unsaved.remove(name);
            }
            return true;
        } catch (IOException e) {
            log.warn("cannot save the record of {}: {}", name, e.toString());
            return false;
        }
    }

    /** Changes a record for this node, and returns when it is on disk. After a failure, nothing has changed. */
    public synchronized NameRecord change(String name, UnaryOperator<NameRecord> change) throws IOException {
        NameRecord known = read(name);
        NameRecord dated = known.backdated(clock.instant());
        NameRecord next = dated.merge(change.apply(dated));
        if (next.isKnown() && !next.equals(dated)) {
            files.write(name, RecordCodec.encode(next));
            unsaved.remove(name);
            use(next, known);
        }
        return next;
    }

    private void use(NameRecord next, NameRecord before) {
        cached.put(next.name(), next);
        if (next.stamp() != before.stamp()) {
            ignored.remove(next.name());
        }
        notifyAll();
        listener.accept(next);
    }
}
