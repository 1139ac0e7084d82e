package ringpull;

import java.net.InetAddress;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.config.Config;
import ringpull.host.os.HostAddress;

/**
 * Notices when a host changes what its daemon has settled at the start: the address that other members know it by, and RDMA devices,
 * whose driver may come up late. A daemon cannot take either anew while it runs; another one in its place does.
 */
final class HostWatch implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(HostWatch.class);
    private static final Duration PERIOD = Duration.ofSeconds(2);

    /** An address may go for a moment while it is renewed. */
    private static final int LOOKS_WITHOUT_ADDRESS = 2;

    /** IPv6 often stays while IPv4 is renewed, and other members may not have it. */
    private static final int LOOKS_FOR_ANOTHER_FAMILY = 15;

    /** To look for devices costs more. */
    private static final int LOOKS_FOR_EACH_AT_RDMA = 15;

    private final InetAddress address;
    private final Host host;
    private final BlockingQueue<String> changes = new ArrayBlockingQueue<>(1);
    private final ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().daemon().name("host-watch").factory());
    private volatile List<String> problems = List.of();

    /** Devices that go and come back, as while a switch restarts, are no change. */
    private boolean hadRdma;

    private int looks;
    private int looksWithoutAddress;

    /** What is watched. */
    interface Host {
        boolean has(InetAddress address);

        /** An address that may take the place of the one that is gone. */
        InetAddress choose() throws HostAddress.Unusable;

        /** Whether RDMA is wanted, and all the devices for it are there. */
        boolean hasRdma();
    }

    /** @param address that this daemon has taken */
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
                // Without the key another interface might be the next best, and stay so when the first is back.
                return config.peer().address().isPresent() || same.isEmpty()
                        ? HostAddress.choose(config.peer(), config.ring()).address()
                        : HostAddress.named("interface", same.get());
            }

            @Override
            public boolean hasRdma() {
                return RdmaSide.isPossible(config.peer().rdma());
            }
        });
        var _ = watch.thread.scheduleWithFixedDelay(
                watch::lookAndTell, PERIOD.toMillis(), PERIOD.toMillis(), TimeUnit.MILLISECONDS);
        return watch;
    }

    private void lookAndTell() {
        try {
            look().ifPresent(changes::offer);
        } catch (RuntimeException e) {
            log.error("looking at this host met a defect", e);
        }
    }

    /** What has changed, if another daemon would do better now. */
    Optional<String> look() {
        Optional<String> change = lookAtAddress();
        if (change.isEmpty() && !hadRdma && ++looks % LOOKS_FOR_EACH_AT_RDMA == 0) {
            hadRdma = host.hasRdma();
            if (hadRdma) {
                return Optional.of("the RDMA devices of [peer] rdma have come up");
            }
        }
        return change;
    }

    private Optional<String> lookAtAddress() {
        if (host.has(address)) {
            looksWithoutAddress = 0;
            problems = List.of();
            return Optional.empty();
        }
        if (++looksWithoutAddress < LOOKS_WITHOUT_ADDRESS) {
            return Optional.empty();
        }
        String gone = "the address " + address.getHostAddress() + ", by which other members know this node, is gone";
        try {
            InetAddress next = host.choose();
            boolean sameFamily = next.getClass() == address.getClass();
            if (!next.equals(address) && (sameFamily || looksWithoutAddress >= LOOKS_FOR_ANOTHER_FAMILY)) {
                return Optional.of(gone + "; " + next.getHostAddress() + " takes its place");
            }
            problems = List.of(gone + "; " + next.getHostAddress() + " takes its place if it does not come back soon");
        } catch (HostAddress.Unusable e) {
            if (problems.isEmpty()) {
                log.error("{}: {}", gone, e.getMessage());
            }
            problems = List.of(gone + ", and nobody can read from it until the address is back or there is another: "
                    + e.getMessage());
        }
        return Optional.empty();
    }

    /** What is wrong with this host and keeps other members away, a sentence each. */
    List<String> problems() {
        return problems;
    }

    /** Waits until another daemon would do better on this host; why. */
    String awaitChange() throws InterruptedException {
        return changes.take();
    }

    @Override
    public void close() {
        thread.shutdownNow();
    }
}
