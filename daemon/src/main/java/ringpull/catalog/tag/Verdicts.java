package ringpull.catalog.tag;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.home.HomeAnswers.Notice;
import ringpull.cluster.home.HomeAnswers.Recalled;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.blob.Source;
import ringpull.core.limits.FoldedLog;
import ringpull.store.TagRecords;
import ringpull.store.TagRecords.TagRecord;

/**
 * The origin's last verdict on each tag and repository, stored and shared with the ring. The later of two verdicts wins. Members
 * exchange ages, so their clocks need not agree. Thread-safe.
 *
 * <p>A withdrawal, and the end of one, is sent to all members. Other changes of a repository go to the few members that are asked
 * in a recall: they know whether anyone was served before, and broadcast a refusal if so.
 */
public final class Verdicts {
    private static final FoldedLog log = FoldedLog.of(Verdicts.class);

    /** Notices that are being sent at one time. */
    private static final int SENDING_MAX = 256;

    private final TagRecords records;
    private final HomeAnswers peers;
    private final BooleanSupplier hasPeers;
    private final Function<Source, String> credentials;
    private final InstantSource clock;
    private final Map<Pending, CountDownLatch> pending = new ConcurrentHashMap<>();
    private final Semaphore broadcasts = new Semaphore(SENDING_MAX);
    private final Semaphore notices = new Semaphore(SENDING_MAX);

    private record Pending(ImageName name, boolean broadcast) {}

    /** @param credentials identifies this node's own credentials for a repository; empty if it has none */
    public Verdicts(
            TagRecords records,
            HomeAnswers peers,
            BooleanSupplier hasPeers,
            Function<Source, String> credentials,
            InstantSource clock) {
        this.records = records;
        this.peers = peers;
        this.hasPeers = hasPeers;
        this.credentials = credentials;
        this.clock = clock;
    }

    static boolean isRepository(ImageName name) {
        return name.reference().equals(TagRecords.REPOSITORY);
    }

    TagRecords records() {
        return records;
    }

    Instant now() {
        return clock.instant();
    }

    boolean hasPeers() {
        return hasPeers.getAsBoolean();
    }

    String credential(Source repository) {
        return credentials.apply(repository);
    }

    /** Stores an answer that the origin gave just now, and returns the record that it replaces. */
    synchronized Optional<TagRecord> record(ImageName name, TagRecord answer) {
        Optional<TagRecord> before = records.find(name);
        OriginVerdict verdict =
                before.map(old -> answer.verdict().after(old.verdict())).orElse(answer.verdict());
        records.record(name, verdict.isRefusal() ? TagRecord.of(verdict, answer.resolvedAt()) : answer);
        return before;
    }

    /** This node's record, however old. */
    Optional<Recalled> find(ImageName name) {
        return records.find(name).map(record -> {
            Duration age = Duration.between(record.resolvedAt(), now());
            return new Recalled(
                    new HomeAnswers.Tag(record.digest(), record.mediaType(), record.sizeBytes()),
                    age.isNegative() ? Duration.ZERO : age, // the wall clock went back
                    "",
                    record.verdict());
        });
    }

    /** This node's record, if it applies to a member with this credential. */
    Optional<Recalled> find(ImageName name, String credential) {
        return find(name).filter(known -> applies(name, known.verdict(), credential));
    }

    private boolean applies(ImageName name, OriginVerdict verdict, String credential) {
        return !(isRepository(name) || verdict.isDenial()) || credential.equals(credential(name.source()));
    }

    /** Asks members for the latest verdict, and adopts it. Blocks for about a second at most. */
    Optional<Recalled> recall(ImageName name) throws InterruptedException {
        return recall(name, peers);
    }

    Optional<Recalled> recall(ImageName name, HomeAnswers members) throws InterruptedException {
        Instant asked = now();
        Optional<Recalled> recalled = members.recall(name, credential(name.source()));
        recalled.ifPresent(latest -> adopt(name, latest.verdict(), asked.minus(latest.age())));
        return recalled;
    }

    void receive(Notice notice) {
        ImageName name = notice.name();
        if (!applies(name, notice.verdict(), notice.credential())) {
            return;
        }
        boolean wasFound = verdict(name).equals(Optional.of(OriginVerdict.FOUND));
        adopt(name, notice.verdict(), now().minus(notice.age()));
        if (!verdict(name)
                .map(OriginVerdict::isRefusal)
                .equals(Optional.of(notice.verdict().isRefusal()))) {
            return; // this node knows a later answer
        }
        if (notice.broadcast()) {
            Optional.ofNullable(pending.remove(new Pending(name, true))).ifPresent(CountDownLatch::countDown);
        } else if (wasFound && notice.verdict().isRefusal()) {
            announce(name, true);
        }
    }

    /** Stores the digest that a drained member has for a tag, unless this node knows a later answer. */
    synchronized void takeOver(ImageName tag, TagRecord handed) {
        if (records.find(tag)
                .filter(own -> !handed.resolvedAt().isAfter(own.resolvedAt()))
                .isEmpty()) {
            record(tag, handed);
        }
    }

    Optional<OriginVerdict> verdict(ImageName name) {
        return records.find(name).map(TagRecord::verdict);
    }

    /**
     * Stores another member's verdict. A tag's digest is not adopted: a member reports only digests that it resolved
     * itself, through the tag's home, or that a drain gave it.
     */
    private synchronized void adopt(ImageName name, OriginVerdict recalled, Instant at) {
        if ((!recalled.isRefusal() && !isRepository(name)) || at.isBefore(Instant.EPOCH)) {
            return;
        }
        TagRecord own = records.find(name).orElse(null);
        if (own == null || at.isAfter(own.resolvedAt()) || own.resolvedAt().isAfter(now())) {
            record(name, TagRecord.of(recalled, at));
        } else if (own.verdict().after(recalled) != own.verdict()) {
            records.record(name, TagRecord.of(own.verdict().after(recalled), own.resolvedAt()));
        }
    }

    /** Sends this node's record to other members in the background. It is repeated for members that miss it. */
    void announce(ImageName name, boolean broadcast) {
        Pending notice = new Pending(name, broadcast);
        CountDownLatch sentByOther = new CountDownLatch(1);
        if (!hasPeers() || pending.putIfAbsent(notice, sentByOther) != null) {
            return;
        }
        Semaphore slots = broadcast ? broadcasts : notices;
        if (!slots.tryAcquire()) {
            pending.remove(notice);
            log.warn(
                    "cannot notify other nodes that access to {} changed: {} notices are already being sent",
                    name.source(),
                    SENDING_MAX);
            return;
        }
        Thread.ofVirtual().name("notice").start(() -> {
            try {
                send(notice, sentByOther);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            } finally {
                pending.remove(notice, sentByOther);
                slots.release();
            }
        });
    }

    private void send(Pending notice, CountDownLatch sentByOther) throws InterruptedException {
        Duration delay = notice.broadcast() ? peers.broadcastDelay() : Duration.ZERO;
        if (sentByOther.await(delay.toNanos(), TimeUnit.NANOSECONDS)) {
            return;
        }
        pending.remove(notice, sentByOther); // a change from now on needs a notice of its own
        ImageName name = notice.name();
        Optional<Recalled> own = find(name);
        if (own.isPresent()) {
            peers.announce(new Notice(
                    name, own.get().verdict(), own.get().age(), credential(name.source()), notice.broadcast()));
        }
    }
}
