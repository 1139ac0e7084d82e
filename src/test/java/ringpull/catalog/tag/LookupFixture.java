package ringpull.catalog.tag;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.home.SilentHome;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.TestClock;
import ringpull.core.limits.Timeouts;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;

/** One node with a scripted origin and scripted members. */
abstract class LookupFixture {
    static final Repository REPOSITORY = new Repository("registry.test", "team/app");
    static final ImageName TAG = new ImageName(REPOSITORY, "v1");
    static final Digest OLD = Digest.of(new byte[1]);
    static final Digest NEW = Digest.of(new byte[2]);

    final TestClock clock = new TestClock(Timeouts.STRETCHED);
    private volatile Instant now = Instant.parse("2026-01-01T00:00:00Z");
    final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    final AtomicInteger requests = new AtomicInteger();
    final Members members = new Members();
    volatile Script origin = () -> OLD;
    private final List<LocalTags> opened = new ArrayList<>();

    final Origin scripted = new Origin() {
        @Override
        public TagAnswer resolve(Source source, String tag) throws OriginException, InterruptedException {
            Script script = origin;
            requests.incrementAndGet();
            return new TagAnswer(script.answer(), "", 1);
        }

        @Override
        public OriginStream open(Source source, ContentKind kind, Digest digest, long offsetBytes) {
            throw new AssertionError("a lookup downloads nothing");
        }

        @Override
        public OriginStream openRun(Source source, Digest digest, ByteRange run) {
            throw new AssertionError("a lookup downloads nothing");
        }

        @Override
        public void close() {}
    };

    interface Script {
        Digest answer() throws OriginException, InterruptedException;
    }

    static final class Members extends SilentHome {
        volatile Callable<TagResolution> home = () -> NoDigest.UNKNOWN;
        volatile Optional<Recalled> record = Optional.empty();
        volatile Optional<String> witness = Optional.empty();
        final List<Notice> notices = new CopyOnWriteArrayList<>();

        void remember(Digest digest, Duration age) {
            record = Optional.of(new Recalled(new Tag(digest, "", -1), age, "n2", OriginVerdict.FOUND));
        }

        @Override
        public TagResolution tag(ImageName tag, boolean mayChange, ResponseWatch watch) throws InterruptedException {
            return Tasks.result(Tasks.start("home", home), IllegalStateException::new);
        }

        @Override
        public Optional<Recalled> recall(ImageName name) {
            return record.filter(_ -> !Verdicts.isRepository(name));
        }

        @Override
        public Optional<String> witness(ImageName name, Reader reader) {
            return witness;
        }

        @Override
        public void announce(Notice notice) {
            notices.add(notice);
        }
    }

    LocalTags node(boolean mutualTls) {
        RepositoryAccess access = new RepositoryAccess(
                new Verdicts(new MemoryTags(), members, () -> true, _ -> new HomeAnswers.Reader("", "own"), () -> now),
                _ -> {},
                clock.timeouts());
        opened.add(new LocalTags(
                scripted,
                new RecordedTags(access, _ -> false, _ -> false, Duration.ofHours(1), mutualTls),
                clock.timeouts()));
        return opened.getLast();
    }

    void failWith(OriginException failure) {
        origin = () -> {
            throw failure;
        };
    }

    /** The origin answers with this digest when the latch opens. */
    CountDownLatch hold(Digest digest) {
        CountDownLatch gate = new CountDownLatch(1);
        origin = () -> {
            gate.await();
            return digest;
        };
        return gate;
    }

    synchronized void later(Duration time) {
        now = now.plus(time);
    }

    static Optional<Digest> digest(Tags.TagOutcome outcome) {
        return outcome instanceof Tags.TagOutcome.Resolved resolved ? Optional.of(resolved.digest()) : Optional.empty();
    }

    @AfterEach
    void stop() {
        threads.shutdownNow();
        opened.forEach(LocalTags::close);
    }
}
