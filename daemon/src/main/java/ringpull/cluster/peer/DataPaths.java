package ringpull.cluster.peer;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import ringpull.cluster.peer.PathProbe.Finding;
import ringpull.cluster.ring.Address;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.Membership.MemberState;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;
import ringpull.core.limits.Timeouts;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.host.os.Ports;
import ringpull.transport.ReadSink;
import ringpull.transport.TransferException;
import ringpull.transport.Transport;

/**
 * TCP reads that use the best of a member's addresses, and skip members whose data port is known not to work. A failed or
 * silent read starts a {@link PathProbe}, which is repeated until the port works or the member is gone. Thread-safe.
 */
public final class DataPaths implements Transport {
    private static final long REFRESH_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final Duration PROBE_PAUSE = Duration.ofSeconds(3);

    /** The limit for members that are probed. Reads from further ones fail by their own timeouts. */
    private static final int PROBED_MAX = 256;

    /** How long a probe outweighs the ring's check of a port, which is repeated less often. */
    private static final Duration PROBE_OUTWEIGHS = Duration.ofMinutes(1);

    private final Transport tcp;
    private final Timeouts timeouts;
    private final Membership ring;
    private final Function<Member, Address> choice;
    private final LongSupplier nanoTime;
    private final Map<InetSocketAddress, Probed> probed = new ConcurrentHashMap<>();
    private final Set<InetSocketAddress> working;
    private final Set<InetSocketAddress> foundSilent;
    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor(
            Thread.ofVirtual().name("data-paths").factory());
    private volatile Members members;

    /** @param member as it was when the read failed; a restart ends the finding */
    private record Probed(Member member, Finding finding) {}

    private record Members(Map<InetSocketAddress, MemberState> byPort, long atNanos) {}

    /** @param choice returns the best address of a member's control port */
    public DataPaths(
            Transport tcp,
            Membership ring,
            Function<Member, Address> choice,
            LongSupplier nanoTime,
            Timeouts timeouts) {
        this.timeouts = timeouts;
        this.tcp = tcp;
        this.ring = ring;
        this.choice = choice;
        this.nanoTime = nanoTime;
        this.working = Caches.set(PROBED_MAX, PROBE_OUTWEIGHS, nanoTime);
        this.foundSilent = Caches.set(PROBED_MAX, PROBE_PAUSE, nanoTime);
        this.members = new Members(Map.of(), nanoTime.getAsLong() - REFRESH_NANOS);
    }

    @Override
    public String name() {
        return tcp.name();
    }

    @Override
    public void read(InetSocketAddress holder, Digest blob, ByteRange range, ReadSink sink)
            throws TransferException, InterruptedException {
        MemberState state = find(holder).orElse(null);
        if (state == null) {
            tcp.read(holder, blob, range, sink);
            return;
        }
        Member member = state.member();
        if (isReportedClosed(state) && !working.contains(holder)) {
            watch(member, Finding.CLOSED);
        }
        Probed known = probed.get(holder);
        if (known != null && known.finding != Finding.NOTHING && known.member.equals(member)) {
            throw new TransferException.Unreachable(member.name() + " is skipped: "
                    + (known.finding == Finding.CLOSED ? "its data port is closed" : "large packets do not reach it"));
        }
        try {
            tcp.read(port(member), blob, range, sink);
        } catch (TransferException.Unreachable e) {
            watch(member, Finding.NOTHING);
            throw e;
        }
    }

    @Override
    public boolean isSilent(InetSocketAddress holder) {
        Optional<Member> member = find(holder).map(MemberState::member);
        boolean isSilent = tcp.isSilent(member.map(this::port).orElse(holder));
        if (isSilent && !foundSilent.contains(holder)) {
            foundSilent.add(holder);
            // The caller turns to another source and cancels its read, which therefore never fails.
            member.ifPresent(silent -> watch(silent, Finding.NOTHING));
        }
        return isSilent;
    }

    /** Whether another member has found this node's data port closed. */
    public boolean isOwnPortClosed() {
        return find(ring.self().dataAddress())
                .filter(DataPaths::isReportedClosed)
                .isPresent();
    }

    private static boolean isReportedClosed(MemberState state) {
        return state.problemType() == ProblemType.DATA_PORT_UNREACHABLE;
    }

    private Optional<MemberState> find(InetSocketAddress port) {
        Members known = members;
        if (nanoTime.getAsLong() - known.atNanos >= REFRESH_NANOS) {
            known = new Members(
                    ring.members().stream()
                            .filter(state -> state.status().counts())
                            .collect(Collectors.toMap(
                                    state -> state.member().dataAddress(),
                                    state -> state,
                                    (a, b) -> a.member().epoch() > b.member().epoch() ? a : b)),
                    nanoTime.getAsLong());
            members = known;
        }
        return Optional.ofNullable(known.byPort.get(port));
    }

    private InetSocketAddress port(Member member) {
        return member.addresses().size() == 1
                ? member.dataAddress()
                : new InetSocketAddress(
                        InetAddress.ofLiteral(choice.apply(member).host()), member.dataPort());
    }

    private void watch(Member member, Finding assumed) {
        if (probed.size() < PROBED_MAX
                && probed.putIfAbsent(member.dataAddress(), new Probed(member, assumed)) == null) {
            probeAfter(Duration.ZERO, member);
        }
    }

    private void probeAfter(Duration pause, Member member) {
        try {
            var _ = timer.schedule(
                    () -> Thread.ofVirtual().name("path-probe").start(() -> probe(member)),
                    pause.toMillis(),
                    TimeUnit.MILLISECONDS);
        } catch (RejectedExecutionException e) {
            // The daemon is stopping.
        }
    }

    private void probe(Member member) {
        InetSocketAddress holder = member.dataAddress();
        boolean isMember =
                find(holder).filter(state -> state.member().equals(member)).isPresent();
        Finding finding = isMember ? new PathProbe(timeouts).of(port(member), member.controlPort()) : Finding.NOTHING;
        if (finding == Finding.UNKNOWN) {
            probeAfter(PROBE_PAUSE, member);
        } else if (finding == Finding.NOTHING) {
            working.add(holder);
            probed.remove(holder);
        } else {
            probed.put(holder, new Probed(member, finding));
            probeAfter(PROBE_PAUSE, member);
        }
    }

    /** The members that are being skipped, except those whose problem the ring reports. */
    public List<Problem> problems() {
        return probed.values().stream()
                .filter(known -> known.finding != Finding.NOTHING)
                .filter(known -> find(known.member.dataAddress())
                        .filter(state -> !isReportedClosed(state))
                        .isPresent())
                .map(known -> new Problem(
                        known.finding == Finding.CLOSED ? ProblemType.DATA_PORT_CLOSED : ProblemType.MTU_BLACK_HOLE,
                        known.member.name(),
                        problem(known)))
                .sorted(Comparator.comparing(Problem::text))
                .toList();
    }

    private String problem(Probed known) {
        String name = known.member.name();
        String port = Ports.text(port(known.member));
        return known.finding == Finding.CLOSED
                ? "the data port of " + name + " is closed to this node (" + port
                        + "), so its blobs are downloaded elsewhere: open the port in the firewall"
                : "large packets do not reach " + name + " (" + port
                        + ") although small ones do, so its blobs are downloaded elsewhere: the likely cause is an MTU"
                        + " black hole; set the MTU of both hosts to one that every switch and tunnel between them"
                        + " carries";
    }

    @Override
    public void reportCorruption(InetSocketAddress holder) {
        tcp.reportCorruption(holder);
    }

    @Override
    public void close() {
        timer.shutdownNow();
        tcp.close();
    }
}
