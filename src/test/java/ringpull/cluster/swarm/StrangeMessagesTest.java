package ringpull.cluster.swarm;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.cluster.swarm.TestRing.MILLIS;
import static ringpull.cluster.swarm.TestRing.SECONDS;
import static ringpull.cluster.swarm.TestRing.digest;
import static ringpull.cluster.swarm.TestRing.member;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import ringpull.Simulation;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.swarm.PullMessage.Report;
import ringpull.cluster.swarm.SwarmEvent.Outcome;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginPause;

/**
 * Whatever members say, as long as it can be read: a swarm goes on, and wants nothing that its blob does not have. This node
 * pulls one blob, and is the home of another; with racks it is its rack's home of the first, too.
 */
@Execution(ExecutionMode.CONCURRENT)
@Simulation
class StrangeMessagesTest {
    private static final double SCALE = Double.parseDouble(System.getenv().getOrDefault("RINGPULL_TEST_SCALE", "1.0"));
    private static final int STEPS = 200;
    private static final int CHUNKS = 7;
    private static final long BYTES = (CHUNKS - 1L) * Chunk.SIZE_BYTES + 5;
    private static final int CHUNKS_MAX = Chunk.count(Chunk.BLOB_BYTES_MAX);
    private static final Digest PULLED = digest(1);
    private static final Digest HOMED = digest(2);

    private final class Run {
        private final SplittableRandom random;
        private final TestRing ring;
        private final List<SwarmEffect.ReadOrigin> origin = new ArrayList<>();
        private final List<SwarmEffect.ReadMember> members = new ArrayList<>();
        private long nonce;
        private long reportedBytes = -1;

        /** Of the file; -1 while there is none: until then a read may reach past the blob's end. */
        private long openedBytes = -1;

        Run(long seed) {
            random = new SplittableRandom(seed);
            ring = new TestRing(seed);
            ring.order(PULLED, member(1), ring.self);
            ring.order(HOMED, ring.self, member(1));
            if (seed % 2 == 0) {
                ring.rack("near", ring.self, member(2));
                ring.rack("far", member(1), member(3));
            }
        }

        void go() {
            for (Digest digest : List.of(PULLED, HOMED)) {
                happens(new SwarmEvent.Start(
                        digest, 1, "registry.test/image", random.nextBoolean() ? -1 : BYTES, HolderSet.NONE, true));
            }
            for (int i = 0; i < STEPS; i++) {
                if (random.nextInt(4) == 0) {
                    own();
                } else {
                    happens(new SwarmEvent.Received(someone(), message()));
                }
                take(ring.passes(random.nextInt(5) == 0 ? SECONDS : 20 * MILLIS));
            }
        }

        private void happens(SwarmEvent event) {
            take(ring.happens(event));
        }

        private void take(List<SwarmEffect> effects) {
            for (SwarmEffect effect : effects) {
                switch (effect) {
                    case SwarmEffect.Open open when open.digest().equals(PULLED) -> reportedBytes = open.sizeBytes();
                    case SwarmEffect.ReadOrigin read
                    when read.digest().equals(PULLED) -> {
                        assertThat(read.run().first()).isLessThan(reportedBytes < 0 ? 1 : Chunk.count(reportedBytes));
                        if (openedBytes >= 0) {
                            assertThat(read.run().end()).isLessThanOrEqualTo(Chunk.count(openedBytes));
                        }
                        origin.add(read);
                    }
                    case SwarmEffect.ReadMember read
                    when read.digest().equals(PULLED) -> {
                        assertThat(read.run().end()).isLessThanOrEqualTo(Chunk.count(openedBytes));
                        members.add(read);
                    }
                    case SwarmEffect.Send(MemberId _, Report report)
                    when report.digest().equals(PULLED) ->
                        nonce = report.registered().nonce();
                    default -> {}
                }
            }
        }

        /** Something happens to what this node reads. */
        private void own() {
            if (reportedBytes >= 0 && random.nextBoolean()) {
                openedBytes = reportedBytes;
                happens(new SwarmEvent.Opened(PULLED, List.of()));
            }
            if (!origin.isEmpty()) {
                ends(origin.removeFirst().read(), 0);
            }
            if (!members.isEmpty()) {
                SwarmEffect.ReadMember read = members.removeFirst();
                ends(read.read(), read.run().first());
                happens(new SwarmEvent.Checked(PULLED, read.run().first(), random.nextBoolean()));
            }
        }

        private void ends(long read, int chunk) {
            happens(new SwarmEvent.Sized(PULLED, BYTES));
            happens(new SwarmEvent.ChunksReceived(PULLED, read, chunk, false));
            happens(new SwarmEvent.Ended(PULLED, read, any(Outcome.values()), number(2 * SECONDS)));
        }

        @SafeVarargs
        private <T> T any(T... of) {
            return of[random.nextInt(of.length)];
        }

        private MemberId someone() {
            return any(member(1), member(2), member(3), ring.self);
        }

        private String scope() {
            return any("", "", "near");
        }

        private long number(long most) {
            return random.nextInt(4) == 0 ? most : random.nextLong(Math.clamp(most, 1, 2 * CHUNKS));
        }

        private <T> List<T> some(Supplier<T> one) {
            return Stream.generate(one).limit(random.nextInt(4)).toList();
        }

        private ChunkRun run() {
            int first = (int) number(CHUNKS_MAX - 1);
            return new ChunkRun(first, first + 1 + (int) number(CHUNKS_MAX - first - 1));
        }

        private RunLease lease() {
            ChunkRun run = run();
            int next = run.first() + random.nextInt(run.count() + 1);
            return new RunLease(
                    random.nextInt(6), any(RunLease.Kind.values()), run.first(), next, run.end(), number(1L << 60));
        }

        private long size() {
            long large = any(64L << 20, 64L << 20, 64L << 20, Chunk.BLOB_BYTES_MAX); // which takes long to look through
            return any(-1L, 0L, 1L, BYTES, BYTES + 1, large);
        }

        private PullMessage message() {
            Digest about = any(PULLED, HOMED);
            return switch (random.nextInt(9)) {
                case 0, 1 ->
                    new PullMessage.Grant(
                            about,
                            scope(),
                            any(nonce, nonce, number(1L << 62)),
                            size(),
                            some(this::lease),
                            some(this::someone),
                            new PullerCounts((int) number(Integer.MAX_VALUE), 0, 0),
                            number(1L << 60),
                            some(this::run),
                            some(this::run),
                            random.nextInt(20) == 0,
                            some(this::run),
                            PullMessage.OriginAdvice.NONE,
                            pause());
                case 2, 3 -> report(about);
                case 4 -> new PullMessage.Hello(about, random.nextBoolean(), some(this::run), List.of(), 0);
                case 5 -> new PullMessage.Have(about, some(this::run), List.of(), 0);
                case 6 -> new PullMessage.Bye(about, random.nextBoolean());
                case 7 ->
                    any(new PullMessage.Probe(someone(), someone(), 1), new PullMessage.Alive(someone(), someone(), 1));
                default ->
                    any(
                            new PullMessage.Need(
                                    "registry.test", about, (int) number(1 << 30), (int) number(1 << 30), 0, someone()),
                            new PullMessage.Allow(
                                    "registry.test", about, (int) number(1 << 30), (int) number(1 << 30)));
            };
        }

        private Optional<OriginPause> pause() {
            return random.nextBoolean()
                    ? Optional.empty()
                    : Optional.of(new OriginPause(TestReport.BLOBS, true, 503, "", Duration.ofNanos(number(1L << 60))));
        }

        private Report report(Digest about) {
            return new Report(
                    about,
                    new Report.Route(scope(), someone(), any("", "near", "far"), random.nextInt(5)),
                    new Report.Registered(number(1L << 62), random.nextBoolean(), some(this::someone)),
                    new Report.Progress(size(), (int) number(Integer.MAX_VALUE), some(this::run)),
                    new Report.Leases(
                            some(this::lease),
                            some(() -> (long) random.nextInt(6)),
                            (int) number(Integer.MAX_VALUE),
                            new StreamDemand((int) number(Integer.MAX_VALUE), number(1L << 60))),
                    new Report.Upstream(any("", "registry.test/image"), any(PullMessage.Trouble.values()), pause()),
                    new Report.Neighbours((int) number(Integer.MAX_VALUE), some(this::someone)));
        }
    }

    @Test
    void nothingThatCanBeReadStopsASwarm() {
        for (long seed = 1; seed <= Math.round(10 * SCALE); seed++) {
            try {
                new Run(seed).go();
            } catch (RuntimeException | AssertionError e) {
                throw new AssertionError("seed " + seed, e);
            }
        }
    }
}
