package ringpull.cluster.swarm;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.swarm.PullMessage.Report;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginPause;

/** A report of a puller that wants nothing and has nothing, until it is said otherwise. */
final class TestReport {
    static final OriginPause.Key BLOBS = new OriginPause.Key(OriginPause.Requests.BLOBS, "a/b", "", "");

    private final Digest digest;
    private final MemberId puller;
    private int hops;
    private long nonce = 1;
    private String source = "";
    private long sizeBytes = -1;
    private List<ChunkRun> have = List.of();
    private List<RunLease> leases = List.of();
    private List<Long> ended = List.of();
    private int slots;
    private StreamDemand demand = StreamDemand.NONE;
    private PullMessage.Trouble trouble = PullMessage.Trouble.NONE;
    private Optional<OriginPause> pause = Optional.empty();
    private boolean isReregistering;
    private List<MemberId> silent = List.of();

    private TestReport(Digest digest, MemberId puller) {
        this.digest = digest;
        this.puller = puller;
    }

    static TestReport of(Digest digest, MemberId puller) {
        return new TestReport(digest, puller);
    }

    TestReport hops(int passed) {
        hops = passed;
        return this;
    }

    TestReport nonce(long number) {
        nonce = number;
        return this;
    }

    TestReport chunks(int count) {
        sizeBytes = (long) count * Chunk.SIZE_BYTES;
        return this;
    }

    TestReport have(ChunkRun run) {
        have = List.of(run);
        return this;
    }

    TestReport holds(List<RunLease> granted) {
        leases = granted;
        return this;
    }

    TestReport ended(List<Long> ids) {
        ended = ids;
        return this;
    }

    /** It would read from this origin. */
    TestReport wants(String origin, int streams) {
        source = origin;
        slots = streams;
        return this;
    }

    /** It has measured that it should have this many streams. */
    TestReport demands(int streams, long nanosPerChunk) {
        demand = new StreamDemand(streams, nanosPerChunk);
        slots = Math.max(slots, streams);
        return this;
    }

    TestReport busy(long nanos) {
        trouble = PullMessage.Trouble.BUSY;
        pause = Optional.of(new OriginPause(BLOBS, true, 429, "the origin answered 429", Duration.ofNanos(nanos)));
        return this;
    }

    /** It has been registered with another home. */
    TestReport reregisters() {
        isReregistering = true;
        return this;
    }

    TestReport silent(MemberId member) {
        silent = List.of(member);
        return this;
    }

    Report build() {
        return new Report(
                digest,
                new Report.Route("", puller, "", hops),
                new Report.Registered(nonce, isReregistering, silent),
                new Report.Progress(
                        sizeBytes, have.stream().mapToInt(ChunkRun::count).sum(), have),
                new Report.Leases(leases, ended, slots, demand),
                new Report.Upstream(source, trouble, pause),
                new Report.Neighbours(0, List.of(puller)));
    }
}
