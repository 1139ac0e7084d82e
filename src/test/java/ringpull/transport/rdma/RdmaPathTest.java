package ringpull.transport.rdma;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executor;
import org.junit.jupiter.api.Test;
import ringpull.transport.TransferException;

/** The choice of a holder's route, with a simulated clock and fabric. */
class RdmaPathTest {
    private static final Route BEST = route(0);
    private static final Route OTHER = route(1);

    private long nowNanos = -5_000_000_000L; // a monotonic clock may be below zero
    private boolean full;
    private boolean grantsSessions = true;
    private final Set<Route> dead = new HashSet<>();
    private final List<Route> attempts = new ArrayList<>();
    private final RdmaPath<Connection> path = path(Duration.ZERO, Runnable::run);

    private static Route route(int rail) {
        return new Route(
                InetAddress.ofLiteral("10.8." + rail + ".1"),
                new InetSocketAddress(InetAddress.ofLiteral("10.8." + rail + ".2"), 7));
    }

    private static final class Connection implements RdmaPath.Connection {
        private final Route route;
        private Optional<IOException> failure = Optional.empty();
        private boolean retired;

        Connection(Route route) {
            this.route = route;
        }

        @Override
        public Route route() {
            return route;
        }

        @Override
        public boolean isOpen() {
            return !retired && failure.isEmpty();
        }

        @Override
        public Optional<IOException> failure() {
            return failure;
        }

        @Override
        public void retire() {
            retired = true;
        }
    }

    private RdmaPath<Connection> path(Duration grace, Executor background) {
        RdmaPath.Connector<Connection> fabric = new RdmaPath.Connector<>() {
            @Override
            public List<Route> routes() throws TransferException {
                if (!grantsSessions) {
                    throw new TransferException.Unreachable("no session");
                }
                return List.of(BEST, OTHER);
            }

            @Override
            public Connection connect(Route route) throws IOException, TransferException {
                attempts.add(route);
                if (dead.contains(route)) {
                    throw new IOException("no answer");
                }
                if (full) {
                    throw new TransferException.Busy("full");
                }
                return new Connection(route);
            }
        };
        return new RdmaPath<>(BEST.target(), fabric, grace, background, () -> nowNanos);
    }

    private Connection connection() throws TransferException, InterruptedException {
        return path.connection(Duration.ZERO);
    }

    private void pass(long millis) {
        nowNanos += millis * 1_000_000;
        path.retry();
    }

    @Test
    void isNotReadyWhileConnecting() throws Exception {
        List<Runnable> searches = new ArrayList<>();
        RdmaPath<Connection> slow = path(Duration.ofMillis(1), searches::add);

        assertThat(slow.isReady()).isFalse();
        assertThatThrownBy(() -> slow.connection(Duration.ofMillis(1)))
                .isInstanceOf(TransferException.Unreachable.class);

        assertThat(searches).hasSize(1);
        searches.getFirst().run();
        assertThat(slow.isReady()).isTrue();
    }

    @Test
    void firstReadUsesConnectionThatIsMadeWithinTheGrace() throws Exception {
        assertThat(path(Duration.ofHours(1), Thread::startVirtualThread).isReady())
                .isTrue();
    }

    @Test
    void leavesFailedRouteAndReturnsToIt() throws Exception {
        connection().failure = Optional.of(new IOException("timed out"));
        dead.add(BEST);
        Connection detour = connection();
        assertThat(attempts).containsExactly(BEST, OTHER);

        pass(1000);
        pass(2000);
        assertThat(connection()).isSameAs(detour);
        assertThat(path.fault()).isEmpty();
        assertThat(path.fault(BEST.rail())).isPresent();
        assertThat(path.fault(OTHER.rail())).isEmpty();

        dead.clear();
        pass(4000);
        assertThat(connection().route).isEqualTo(BEST);
        assertThat(detour.retired).isTrue();
    }

    @Test
    void ordinaryEndCausesNoBackoff() throws Exception {
        connection().retire();

        assertThat(path.isReady()).isTrue();
        assertThat(attempts).containsExactly(BEST, BEST);
    }

    @Test
    void deadFabricIsRetriedLessOftenAndReportedUntilItReturns() throws Exception {
        dead.addAll(List.of(BEST, OTHER));
        assertThat(path.isReady()).isFalse();
        assertThat(path.fault()).isEmpty();
        for (long pause : new long[] {1000, 2000, 4000, 8000, 16_000, 32_000, 32_000}) {
            attempts.clear();
            pass(pause - 1000);
            assertThat(attempts).isEmpty();
            pass(1000);
            assertThat(attempts).containsExactly(BEST, OTHER);
        }
        assertThat(path.fault()).contains("from 10.8.0.1 to 10.8.0.2: no answer");

        dead.clear();
        pass(32_000);
        assertThat(path.fault()).isEmpty();
    }

    @Test
    void fabricThatConnectsButCarriesNothingIsReportedUntilAReadSucceeds() throws Exception {
        for (int i = 0; i < 3; i++) {
            connection().failure = Optional.of(new IOException("timed out"));
        }
        Connection last = connection();
        assertThat(path.fault()).isPresent();

        path.succeeded(last);
        assertThat(path.fault()).isEmpty();
    }

    @Test
    void fullHolderIsNoFaultAndIsNotTriedOnOtherRails() {
        full = true;
        for (int i = 0; i < 5; i++) {
            assertThatThrownBy(this::connection).isInstanceOf(TransferException.Unreachable.class);
        }

        assertThat(attempts).containsOnly(BEST);
        assertThat(path.fault()).isEmpty();
    }

    @Test
    void missedSessionCausesNoBackoff() throws Exception {
        grantsSessions = false;
        assertThat(path.isReady()).isFalse();

        grantsSessions = true;
        assertThat(path.isReady()).isTrue();
    }

    @Test
    void failedTransfersAreForgottenWithoutFurtherReads() throws Exception {
        for (int i = 0; i < 3; i++) {
            connection().failure = Optional.of(new IOException("timed out"));
        }
        pass(0);
        assertThat(path.fault()).isPresent();

        pass(600_000);
        assertThat(path.fault()).isEmpty();
    }

    @Test
    void reconnectsOverTheLastWorkingRouteFirst() throws Exception {
        dead.add(BEST);
        connection().retire();
        pass(600_000);

        assertThat(path.isReady()).isTrue();
        assertThat(attempts).containsExactly(BEST, OTHER, OTHER);
    }

    @Test
    void afterCloseNothingIsTried() throws Exception {
        Connection last = connection();
        path.close();

        assertThatThrownBy(this::connection).isInstanceOf(TransferException.Unreachable.class);
        assertThat(attempts).hasSize(1);
        assertThat(last.retired).isTrue();
    }
}
