package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.Uninterruptibles;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import ringpull.LongRun;
import ringpull.Slow;
import ringpull.cli.Ran;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.http.HostileServer;

/**
 * The second half of the table of {@link SpoiledRequestsTest}: faults that last. All nodes of a ring run one pull, and each row bounds the
 * requests that reach the source. The pauses are a tenth as long as in production, so that six seconds stand for a minute. {@code
 * -Dringpull.rows=REGEX} selects rows of the whole table.
 */
@Slow
class LastingFaultsTest {
    private static final Timeouts SCALED = Timeouts.STRETCHED
            .with(Wait.ORIGIN_FAULT, Duration.ofSeconds(6))
            .with(Wait.ORIGIN_FAULT_HUB, Duration.ofSeconds(6));

    /** These waits are shorter than a slow answer. */
    private static final Timeouts IMPATIENT = Timeouts.STRETCHED
            .withStandard(Wait.GRANT)
            .with(Wait.LEASE_STALL, Duration.ofSeconds(2))
            .with(Wait.HOME_CALL, Duration.ofSeconds(2));

    private static final Duration SLOW_ANSWER = Duration.ofSeconds(3);
    private static final Pattern CONTENT =
            Pattern.compile("^(cdn|storage|web) GET |GET \\S*/(weights\\.bin|config\\.json)$|GET \\S*/m/[wc]");
    private static final Pattern TOKEN_SERVER = Pattern.compile("^(sts|oauth2\\S+|login\\S+) ");

    @TempDir
    Path temp;

    enum Fault {
        CONTENT_503,
        CONTENT_500,
        CONTENT_429,
        CONTENT_403,
        ALL_503,
        ALL_429,
        /** Content gets 503 for the equivalent of 45 seconds. */
        PASSING_503,
        /** The same for every request. */
        PASSING_OUTAGE,
        SLOW,
        LOGIN;

        /** A command lists a bucket itself, with the timeouts of production. */
        boolean appliesTo(SpoiledSource source) {
            return switch (this) {
                case ALL_503, ALL_429 -> !source.isBucket();
                case LOGIN -> source.isBucket() || source == SpoiledSource.REGISTRY;
                default -> true;
            };
        }

        int status() {
            return switch (this) {
                case CONTENT_429, ALL_429 -> 429;
                case CONTENT_403 -> 403;
                case CONTENT_500 -> 500;
                case LOGIN -> 401;
                default -> 503;
            };
        }

        boolean meets(String kind, HostileServer.Request request) {
            return switch (this) {
                case ALL_503, ALL_429, PASSING_OUTAGE -> true;
                case LOGIN ->
                    TOKEN_SERVER.matcher(kind).find()
                            || request.header("authorization").orElse("").startsWith("Basic ");
                default -> CONTENT.matcher(kind).find();
            };
        }

        boolean passes() {
            return this == PASSING_503 || this == PASSING_OUTAGE;
        }
    }

    static Stream<Arguments> rows() {
        Pattern selected = Pattern.compile(System.getProperty("ringpull.rows", ""));
        return Stream.of(SpoiledSource.values())
                .flatMap(source -> Stream.of(Fault.values())
                        .filter(fault -> fault.appliesTo(source)
                                && selected.matcher(source + " " + fault).find())
                        .flatMap(fault -> Stream.of(Arguments.of(source, fault, 3), Arguments.of(source, fault, 6))));
    }

    @ParameterizedTest
    @CsvSource({
        "REGISTRY, CONTENT_503, 6",
        "REGISTRY, PASSING_OUTAGE, 3",
        "REGISTRY, LOGIN, 3",
        "REGISTRY, SLOW, 3",
        "HUB, CONTENT_500, 3",
        "HUB, CONTENT_403, 3",
        "HUB, PASSING_503, 3",
        "URL, ALL_429, 3",
        "S3, PASSING_503, 3",
        "S3, CONTENT_403, 3",
        "GOOGLE, PASSING_503, 3"
    })
    void sample(SpoiledSource source, Fault fault, int nodes) throws Exception {
        check(source, fault, nodes);
    }

    @LongRun
    @ParameterizedTest
    @MethodSource("rows")
    void wholeTable(SpoiledSource source, Fault fault, int nodes) throws Exception {
        check(source, fault, nodes);
    }

    private void check(SpoiledSource source, Fault fault, int size) throws Exception {
        try (SpoilingFront front = new SpoilingFront(Optional.empty());
                LocalRing ring = LocalRing.withSecret(temp)) {
            SpoiledSource.Pull pull = source.start(front, temp);
            String login = fault == Fault.LOGIN && source == SpoiledSource.REGISTRY
                    ? "\nusername = 'node'\npassword = 'old'"
                    : "";
            ring.useTimeouts(
                    fault == Fault.SLOW
                            ? IMPATIENT
                            : fault.passes() ? SCALED.withStandard(Wait.ORIGIN_FAULT, Wait.ORIGIN_FAULT_HUB) : SCALED);
            List<LocalNode> nodes = ring.grow(size, config -> config.more(pull.tables() + login));
            List<Long> spoiledAtNanos = spoil(front, fault);

            List<Ran> commands = ring.atOnce(
                    nodes,
                    node -> Ran.pull(
                            node.socket(),
                            pull.environment(),
                            Stream.concat(
                                            Stream.of("--to="
                                                    + node.config().directory().resolve("to")),
                                            pull.arguments().stream())
                                    .toArray(String[]::new)));
            ring.awaitIdle();

            System.out.printf(
                    "%s %s on %d nodes: %d spoiled requests of %d%n",
                    source, fault, size, spoiledAtNanos.size(), front.requests());
            // The image and the bucket at S3 can be read without a login.
            boolean succeeds = fault.passes()
                    || fault == Fault.SLOW
                    || (fault == Fault.LOGIN && (source == SpoiledSource.REGISTRY || source == SpoiledSource.S3));
            for (Ran ran : commands) {
                assertThat(ran.exitCode() == 0).as(ran.toString()).isEqualTo(succeeds);
                if (!succeeds) {
                    assertThat(ran.err())
                            .as("the status that a direct client gets")
                            .contains(String.valueOf(fault.status()));
                }
            }
            assertThat(spoiledAtNanos)
                    .isNotEmpty()
                    .hasSizeLessThanOrEqualTo(bound(source, fault, size, spoiledAtNanos));
            if (!login.isEmpty()) {
                assertThat(nodes).anyMatch(node -> node.run("status").out().contains("rejects this node's login"));
            }
        }
    }

    /** Returns the times of the requests that meet the fault, as they arrive. */
    private static List<Long> spoil(SpoilingFront front, Fault fault) {
        List<Long> spoiledAtNanos = new CopyOnWriteArrayList<>();
        front.spoilAll((kind, request, out) -> {
            boolean hasPassed = fault.passes()
                    && !spoiledAtNanos.isEmpty()
                    && System.nanoTime() - spoiledAtNanos.getFirst() > 45 * SCALED.nanos(Wait.ORIGIN_PAUSE);
            if (hasPassed || !fault.meets(kind, request)) {
                return false;
            }
            spoiledAtNanos.add(System.nanoTime());
            if (fault == Fault.SLOW) {
                Uninterruptibles.sleepUninterruptibly(SLOW_ANSWER);
                return false;
            }
            HostileServer.send(out, fault.status());
            return true;
        });
        return spoiledAtNanos;
    }

    /**
     * Each node may begin with one request for each of the two files, as a direct client would. A file at a URL has more first requests.
     * Otherwise a second node must fail before the pause applies to all.
     */
    private static int bound(SpoiledSource source, Fault fault, int nodes, List<Long> spoiledAtNanos) {
        int files = source == SpoiledSource.URL ? 1 : 2;
        boolean isUrl = source != SpoiledSource.REGISTRY && source != SpoiledSource.HUB;
        // Each pull checks its name, and has another member try the registry.
        boolean failsCheck = source == SpoiledSource.REGISTRY && (fault == Fault.ALL_503 || fault == Fault.ALL_429);
        int firstAttempts = isUrl || failsCheck || fault == Fault.PASSING_OUTAGE ? files * nodes : 2 * files + 2;
        // Google and Azure give each command a token of its own, and a pause never applies to another credential.
        int credentials = source == SpoiledSource.GOOGLE || source == SpoiledSource.AZURE ? nodes : 1;
        int probes = credentials * probes(spoiledAtNanos);
        // The hub still answers HEAD. A node that probes with it ends the pause, but only once, and the short pauses
        // then recur.
        boolean answersHead = source == SpoiledSource.HUB
                && Set.of(Fault.CONTENT_429, Fault.CONTENT_500, Fault.CONTENT_503, Fault.PASSING_503)
                        .contains(fault);
        int repeated = answersHead ? 5 * (nodes - 1) : 0;
        return repeated
                + switch (fault) {
                    case LOGIN -> 2 * nodes;
                    // Each command first asks for the version of one of a bucket's objects.
                    case CONTENT_403 -> (isUrl ? 4 : 3) * files * nodes + (source.isBucket() ? nodes : 0);
                    // Each command lists a bucket itself, and sends up to five requests of its own in that time.
                    // Each node may ask a registry once more after ORIGIN_FAULT_BRIEF.
                    case PASSING_OUTAGE ->
                        firstAttempts
                                + probes
                                + (source.isBucket() ? 5 * nodes : source == SpoiledSource.REGISTRY ? nodes : 0);
                    case SLOW -> 2 * firstAttempts + 2 * nodes;
                    case CONTENT_500 -> 2 * firstAttempts + probes;
                    default -> firstAttempts + probes;
                };
    }

    /** The probes that the schedule has between the first and the last request. */
    private static int probes(List<Long> spoiledAtNanos) {
        long leftNanos = spoiledAtNanos.getLast() - spoiledAtNanos.getFirst();
        int probes = 0;
        while (leftNanos > 0) {
            leftNanos -= Retry.pause(SCALED, probes++).toNanos();
        }
        return probes;
    }
}
