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
import ringpull.cluster.home.HomeAnswers.Reader;
import ringpull.cluster.home.HomeAnswers.Recalled;
import ringpull.cluster.records.SharedRecords;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.FoldedLog;
import ringpull.store.TagRecords;
import ringpull.store.TagRecords.TagRecord;

/**
 * The origin's last verdict on each tag, digest and repository, stored and shared with the ring. The later of two verdicts wins. Members
 * exchange ages, so their clocks need not agree. Thread-safe.
 *
 * <p>A withdrawal, and the end of one, is sent to all members. Other answers go to the few members that are asked
 * in a recall: they know whether anyone was served before, and broadcast a refusal if so.
 */
public final class Verdicts {
    private static final FoldedLog log = FoldedLog.of(Verdicts.class);

    /** Notices that are being sent at one time. */
    private static final int SENDING_MAX = 256;

    private final TagRecords records;
    private final HomeAnswers peers;
    private final BooleanSupplier hasPeers;
    private final Function<Source, Reader> readers;
    private final InstantSource clock;
    private final Map<Pending, CountDownLatch> pending = new ConcurrentHashMap<>();
    private final Semaphore broadcasts = new Semaphore(SENDING_MAX);
    private final Semaphore notices = new Semaphore(SENDING_MAX);

    private record Pending(ImageName name, boolean broadcast) {}

    /** @param readers describes how this node reads a repository */
    public Verdicts(
            TagRecords records,
            HomeAnswers peers,
            BooleanSupplier hasPeers,
            Function<Source, Reader> readers,
            InstantSource clock) {
        this.records = records;
        this.peers = peers;
        this.hasPeers = hasPeers;
        this.readers = readers;
        this.clock = clock;
    }

    static boolean isRepository(ImageName name) {
        return name.reference().equals(TagRecords.REPOSITORY);
    }

    static boolean isTag(ImageName name) {
        return ImageName.isTag(name.reference());
    }

    HomeAnswers peers() {
        return peers;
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

    Reader reader(Source repository) {
        return readers.apply(repository);
    }

    String credential(Source repository) {
        return reader(repository).credential();
    }

    /** Stores an answer of the origin. A registry that denies a tag has blocked the manifest that it named, too. */
    synchronized void record(ImageName name, TagRecord answer) {
        Optional<TagRecord> before = records.find(name);
        OriginVerdict verdict =
                before.map(old -> answer.verdict().after(old.verdict())).orElse(answer.verdict());
        records.record(name, verdict.isRefusal() ? TagRecord.of(verdict, answer.resolvedAt()) : answer);
        if (verdict.isDenial() && isTag(name) && name.source() instanceof Repository) {
            before.filter(old -> !old.verdict().isRefusal())
                    .ifPresent(old -> recordIfLatest(
                            new ImageName(name.source(), old.digest().toString()),
                            TagRecord.of(verdict, answer.resolvedAt())));
        }
    }

    /** The same, unless this node knows a later answer. A record from the future is none: the wall clock went back. */
    synchronized void recordIfLatest(ImageName name, TagRecord answer) {
        if (records.find(name)
                .filter(own -> own.resolvedAt().isAfter(answer.resolvedAt())
                        && !own.resolvedAt().isAfter(now()))
                .isEmpty()) {
            record(name, answer);
        }
    }

    /** Records the refusal of a request that began at this time, and tells the whole ring if that withdraws the name. */
    void refused(ImageName name, boolean isDenial, Instant asked) {
        boolean wasServed = verdict(name).equals(Optional.of(OriginVerdict.FOUND));
        recordIfLatest(name, TagRecord.of(isDenial ? OriginVerdict.DENIED : OriginVerdict.MISSING, asked));
        announce(name, wasServed);
    }

    /** The key of a member's answer. One for a tag from other endpoints is kept apart from this node's own. */
    private ImageName key(ImageName name, Reader member) {
        boolean isOwn = !isTag(name)
                || member.endpoints().isEmpty()
                || member.endpoints().equals(reader(name.source()).endpoints());
        return isOwn ? name : SharedRecords.key(member.endpoints() + " " + name.wireName(), TagRecords.ANONYMOUS);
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

    /** This node's record, if it applies to this member. */
    Optional<Recalled> find(ImageName name, Reader member) {
        return find(key(name, member)).filter(known -> applies(name, known.verdict(), member.credential()));
    }

    private boolean applies(ImageName name, OriginVerdict verdict, String credential) {
        return !(isRepository(name) || verdict.isDenial()) || credential.equals(credential(name.source()));
    }

    /** Asks members for the latest verdict, and adopts it. Blocks for about a second at most. */
    Optional<Recalled> recall(ImageName name) throws InterruptedException {
        Instant asked = now();
        Optional<Recalled> recalled = peers.recall(name, reader(name.source()));
        recalled.ifPresent(latest -> adopt(name, latest.verdict(), asked.minus(latest.age())));
        return recalled;
    }

    void receive(Notice notice) {
        ImageName name = notice.name();
        if (!applies(name, notice.verdict(), notice.reader().credential())) {
            return;
        }
        Instant at = now().minus(notice.age());
        ImageName key = key(name, notice.reader());
        if (!notice.verdict().isRefusal() && !isRepository(name)) {
            notice.digest()
                    .filter(_ -> name.source() instanceof Repository && !at.isBefore(Instant.EPOCH))
                    .ifPresent(digest -> recordIfLatest(key, new TagRecord(digest, "", -1, at)));
            return;
        }
        if (!key.equals(name)) {
            adopt(key, notice.verdict(), at);
            return;
        }
        boolean wasFound = verdict(name).equals(Optional.of(OriginVerdict.FOUND));
        adopt(name, notice.verdict(), at);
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

    Optional<OriginVerdict> verdict(ImageName name) {
        return records.find(name).map(TagRecord::verdict);
    }

    /** Stores another member's refusal, or its verdict on a repository. */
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
                    "cannot tell other nodes what {} has answered: {} notices are already being sent",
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
                    name,
                    own.get().verdict(),
                    Optional.of(own.get().tag().digest()).filter(digest -> !digest.equals(TagRecords.NO_DIGEST)),
                    own.get().age(),
                    reader(name.source()),
                    notice.broadcast()));
        }
    }
}
