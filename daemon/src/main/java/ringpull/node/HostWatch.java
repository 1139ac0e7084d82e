package ringpull.node;

import java.net.InetAddress;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import ringpull.core.config.Config;
import ringpull.core.limits.Periodic;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.host.os.HostAddress;

/**
 * Detects changes of the host that require a restart of the daemon: a change of the advertised address, and RDMA
 * devices that appear late because their driver loads after the daemon starts.
 */
final class HostWatch implements AutoCloseable {

    private static final Duration PERIOD = Duration.ofSeconds(2);

    /** An address can disappear briefly while it is renewed. */
    private static final int POLLS_WITHOUT_ADDRESS = 2;

    /**
     * Wait longer before switching the address family: IPv6 often stays up while IPv4 is renewed, and other members may
     * lack it.
     */
    private static final int POLLS_FOR_ANOTHER_FAMILY = 15;

    /** RDMA devices are polled less often, because that is more expensive. */
    private static final int POLLS_PER_RDMA_CHECK = 15;

    private final InetAddress address;
    private final Host host;
    private final BlockingQueue<String> changes = new ArrayBlockingQueue<>(1);
    private final Periodic timer = Periodic.platform("host-watch");
    private volatile List<Problem> problems = List.of();

    /** Once true it stays true: devices that disappear and return, as during a switch restart, need no restart. */
    private boolean hadRdma;

    private int polls;
    private int pollsWithoutAddress;

    /** The state of the host. */
    interface Host {
        boolean has(InetAddress address);

        /** Chooses a replacement for the lost address. */
        InetAddress choose() throws HostAddress.Unusable;

        /** Whether RDMA is configured and any device is present. Further devices need no restart. */
        boolean hasRdma();
    }

    /** @param address the address that this daemon advertises */
    HostWatch(InetAddress address, Host host) {
        this.address = address;
        this.host = host;
        this.hadRdma = host.hasRdma();
    }

    static HostWatch start(Config config, InetAddress address) {
        Optional<String> same = HostAddress.interfaceOf(address);
        HostWatch watch = new HostWatch(address, new Host() {
            @Override
            public boolean has(InetAddress address) {
                return HostAddress.isHere(address);
            }

            @Override
            public InetAddress choose() throws HostAddress.Unusable {
                // Without [peer] address, keep the same interface: a switch to another one would not be undone when the
                // first returns.
                return config.peer().address().isPresent() || same.isEmpty()
                        ? HostAddress.choose(config.peer(), config.ring()).address()
                        : HostAddress.named("interface", same.get());
            }

            @Override
            public boolean hasRdma() {
                return RdmaSide.isPossible(config.peer().rdma());
            }
        });
        watch.timer.start(PERIOD, watch::pollAndReport);
        return watch;
    }

    private void pollAndReport() {
        poll().ifPresent(changes::offer);
    }

    /** Polls the host once, and describes the change if it requires a restart. */
    Optional<String> poll() {
        Optional<String> change = checkAddress();
        if (change.isEmpty() && !hadRdma && ++polls % POLLS_PER_RDMA_CHECK == 0) {
            hadRdma = host.hasRdma();
            if (hadRdma) {
                return Optional.of("the RDMA devices of [peer] rdma have come up");
            }
        }
        return change;
    }

    private Optional<String> checkAddress() {
        if (host.has(address)) {
            pollsWithoutAddress = 0;
            problems = List.of();
            return Optional.empty();
        }
        if (++pollsWithoutAddress < POLLS_WITHOUT_ADDRESS) {
            return Optional.empty();
        }
        String gone = "the address " + address.getHostAddress() + ", which this node advertises, is gone";
        try {
            InetAddress next = host.choose();
            boolean sameFamily = next.getClass() == address.getClass();
            if (!next.equals(address) && (sameFamily || pollsWithoutAddress >= POLLS_FOR_ANOTHER_FAMILY)) {
                return Optional.of(gone + "; " + next.getHostAddress() + " takes its place");
            }
            problems = List.of(new Problem(
                    ProblemType.ADDRESS_LOST,
                    gone + "; " + next.getHostAddress() + " takes its place if it does not come back soon"));
        } catch (HostAddress.Unusable e) {

            problems = List.of(new Problem(
                    ProblemType.ADDRESS_LOST,
                    gone + ", and other nodes cannot download from this node until it has an address again: "
                            + e.getMessage()));
        }
        return Optional.empty();
    }

    /** Describes the problems that make this host unreachable for other members. */
    List<Problem> problems() {
        return problems;
    }

    /** Waits for a change that requires a restart, and returns its description. */
    String awaitChange() throws InterruptedException {
        return changes.take();
    }

    @Override
    public void close() {
        timer.close();
    }
}
