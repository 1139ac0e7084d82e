package ringpull.transport.rdma;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.ibm.disni.verbs.IbvPd;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.EndToEnd;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.transport.Await;
import ringpull.transport.FallbackTransport;
import ringpull.transport.TransferException;
import ringpull.transport.memory.MemoryTransport;
import ringpull.transport.session.Session;
import ringpull.transport.session.TestAdmission;

/** Strangers, forgeries, readers that keep what they were lent, holders that forget, and a device that leaks nothing. */
@EnabledIfEnvironmentVariable(named = Fabric.VARIABLE, matches = ".+", disabledReason = "there is no RDMA device here")
@EndToEnd
class RdmaFaultsTest {
    private static final int SCALE =
            Integer.parseInt(Objects.requireNonNullElse(System.getenv("RINGPULL_TEST_SCALE"), "1"));
    /** 10,000 at a scale of 10. */
    private static final int CONNECTIONS = 100 * SCALE * SCALE;

    /** Not so short that a guest on a busy machine cannot read what it was lent. */
    private static final RdmaTimes SHORT_LEASE = new RdmaTimes(
            Duration.ofSeconds(10),
            Duration.ofSeconds(1),
            Duration.ofSeconds(40),
            Duration.ofSeconds(3),
            Duration.ofSeconds(60),
            Duration.ZERO);

    private static final RdmaTimes SHORT_STALL =
            RdmaFixture.times(RdmaFixture.LONG_TIMEOUTS.connect(), Duration.ofSeconds(4), Duration.ZERO);

    @TempDir
    Path folder;

    private @Nullable RdmaFixture fixture;

    private RdmaFixture fixture(RdmaTimes times, int windows) throws IOException {
        RdmaFixture made = new RdmaFixture(folder, times, windows);
        fixture = made;
        return made;
    }

    @AfterEach
    void close() throws InterruptedException {
        if (fixture != null) {
            fixture.close();
        }
    }

    /** Requests a connection with these private data; returns why that failed. */
    private static IOException request(InetSocketAddress holder, byte[] data) throws IOException {
        Deadline deadline = Deadline.in(Duration.ofSeconds(20));
        try (CmEndpoint endpoint = new CmEndpoint();
                Closing closing = new Closing()) { // goes before its device
            endpoint.resolve(Fabric.host(3), holder, deadline);
            IbvPd domain = Rail.domain(endpoint, closing);
            try (Link _ = new Link(endpoint, domain)) {
                endpoint.connect(data, deadline);
                endpoint.disconnect();
            } catch (IOException e) {
                return e;
            }
            throw new AssertionError("was let in");
        }
    }

    @Test
    void refusesEveryRequestWithoutAuthenticatedSession() throws Exception {
        RdmaFixture holder = fixture(RdmaFixture.LONG_TIMEOUTS, 1);
        Session known = holder.sessions.make("reader");
        Session unknown = Session.of(new byte[16], new byte[32], Duration.ofMinutes(1));
        byte[] wrongNonce = new Handshake.Request(known).data();
        wrongNonce[20] ^= 1;
        byte[] wrongTag = new Handshake.Request(known).data();
        wrongTag[55] ^= 1;
        byte[] otherVersion = new Handshake.Request(known).data();
        otherVersion[3]++;
        // The fabric pads with zeros, which would make a request whole again that ends in one.
        byte[] cutShort = Stream.generate(() -> new Handshake.Request(known).data())
                .filter(data -> data[55] != 0)
                .map(data -> Arrays.copyOf(data, 55))
                .findFirst()
                .orElseThrow();
        List<byte[]> forgeries = List.of(
                new byte[0],
                new byte[1],
                new byte[56],
                new Handshake.Request(unknown).data(),
                wrongNonce,
                wrongTag,
                otherVersion,
                cutShort);
        for (byte[] forgery : forgeries) {
            IOException refused = request(holder.holder(), forgery);
            assertThat(refused).isInstanceOf(CmEndpoint.Rejected.class);
            assertThat(((CmEndpoint.Rejected) refused).why()).contains(Handshake.Rejection.UNKNOWN);
        }
        assertThat(holder.server.refusals()).isEqualTo(forgeries.size());
        assertThat(holder.server.connections()).isZero();
        assertThat(holder.read(holder.reader(RdmaFixture.LONG_TIMEOUTS))).isEqualTo(holder.blob);
    }

    /** A request that was overheard gets a connection, and nothing on it. */
    @Test
    void unauthenticatedRangeRequestClosesConnection() throws Exception {
        RdmaFixture holder = fixture(RdmaFixture.LONG_TIMEOUTS, 1);
        ByteRange range = new ByteRange(0, 100);
        try (RawReader raw = new RawReader(holder, holder.sessions.make("reader"))) {
            raw.send(new RdmaMessage.Ask(1, holder.digest, range, new byte[RdmaMessage.AUTH_TAG_BYTES]));
            raw.awaitEnd();
        }
        assertThat(holder.blobs.opened()).isZero();
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2, 3})
    void whatBreaksTheProtocolEndsTheConnectionAndNothingElse(int kind) throws Exception {
        RdmaFixture holder = fixture(RdmaFixture.LONG_TIMEOUTS, 2);
        try (RawReader raw = new RawReader(holder, holder.sessions.make("reader"))) {
            raw.send(
                    switch (kind) {
                        case 0 -> new RdmaMessage.Done(1, 0, 1); // what was not lent
                        case 1 -> new RdmaMessage.Done(1, 1 << 20, 1);
                        case 2 -> new RdmaMessage.Refuse(1, RdmaMessage.Reason.BUSY, "no");
                        default -> new RdmaMessage.Piece(1, 0, 1, 0, 0, 0, 0, 0);
                    });
            raw.awaitEnd();
        }
        assertThat(holder.read(holder.reader(RdmaFixture.LONG_TIMEOUTS))).isEqualTo(holder.blob);
    }

    /** The lease is over, and two deadlines later the memory is not the reader's to read any more. */
    @Test
    void whoKeepsAnOfferLosesTheConnection() throws Exception {
        RdmaFixture holder = fixture(SHORT_LEASE, 1);
        try (RawReader raw = new RawReader(holder, holder.sessions.make("reader"))) {
            raw.ask(1, holder.digest, new ByteRange(0, 2 << 20));
            Await.until("offers", () -> raw.pump() && raw.pieces().size() == 2);
            holder.blobs.remove(holder.digest); // evicted meanwhile: what is lent stays readable
            assertThat(raw.fetch(raw.pieces().getFirst())).isTrue();
            raw.awaitEnd();
        }
        Await.until("the window is free", () -> holder.server.connections() == 0);
        assertThat(holder.server.pinnedBytes()).isZero();
    }

    @Test
    void aFullHolderIsBusyAndAnIdleReaderMakesRoom() throws Exception {
        RdmaFixture holder = fixture(RdmaFixture.LONG_TIMEOUTS, 1);
        RdmaTransport first = holder.reader(RdmaFixture.LONG_TIMEOUTS);
        RdmaTransport second = holder.reader(RdmaFixture.LONG_TIMEOUTS);
        holder.source.holdAfter(0);
        Thread reading = Thread.ofVirtual().start(() -> {
            try {
                holder.read(first);
            } catch (TransferException | InterruptedException e) {
                // asserted below by what the second sees
            }
        });
        Await.until("the first is served", () -> holder.blobs.opened() == 1);

        assertThatThrownBy(() -> holder.read(second)).hasMessageContaining("too many RDMA connections");

        holder.source.heal();
        reading.join();
        Await.until("the second gets the room of the first", () -> {
            try {
                return Arrays.equals(holder.read(holder.reader(RdmaFixture.LONG_TIMEOUTS)), holder.blob);
            } catch (TransferException | IOException e) {
                return false;
            } catch (InterruptedException e) {
                throw new AssertionError(e);
            }
        });
    }

    /** Every byte lands once, in order: the landing insists on that. */
    @Test
    void anotherTransportTakesOverInTheMiddleOfARange() throws Exception {
        RdmaFixture holder = fixture(RdmaFixture.LONG_TIMEOUTS, 1);
        holder.source.failAfter(2 << 20);
        AtomicInteger fellBack = new AtomicInteger();
        Map<String, Long> brought = new HashMap<>();
        MemoryTransport memory = new MemoryTransport();
        memory.serve(holder.holder(), holder.blobs);
        RdmaTransport rdma = holder.reader(RdmaFixture.LONG_TIMEOUTS);
        FallbackTransport both = new FallbackTransport(
                List.of(rdma.preferred()),
                memory,
                (name, bytes) -> brought.merge(name, bytes, Long::sum),
                (from, to) -> fellBack.incrementAndGet());

        Await.until("a connection", () -> rdma.isReady(holder.holder()));

        assertThat(holder.read(both)).isEqualTo(holder.blob);

        assertThat(fellBack).hasValue(1);
        assertThat(brought)
                .isEqualTo(Map.of(RdmaTransport.NAME, 2L << 20, memory.name(), (long) RdmaFixture.SIZE - (2 << 20)));
    }

    @Test
    void deadFabricFailsNoReadAndIsReported() throws Exception {
        RdmaFixture holder = fixture(RdmaFixture.LONG_TIMEOUTS, 1);
        InetSocketAddress nobody = new InetSocketAddress(Fabric.host(99), 4711);
        RdmaTransport rdma = holder.reader(
                RdmaTimes.of(Duration.ofMillis(500), Duration.ZERO),
                new TestAdmission(at -> holder.sessions.make("reader").at(List.of(nobody))));
        AtomicInteger fellBack = new AtomicInteger();
        MemoryTransport memory = new MemoryTransport();
        memory.serve(holder.holder(), holder.blobs);
        FallbackTransport both = new FallbackTransport(
                List.of(rdma.preferred()), memory, (name, bytes) -> {}, (from, to) -> fellBack.incrementAndGet());

        assertThat(holder.read(both)).isEqualTo(holder.blob);

        assertThat(fellBack).hasValue(0);
        Await.until("a fault", () -> {
            rdma.retry();
            return rdma.faults().containsKey(holder.holder());
        });
    }

    /** As over iWARP with the cable pulled: nothing fails, and nothing arrives. */
    @Test
    void silentHolderLosesOnlyItsOwnConnection() throws Exception {
        RdmaFixture healthy = fixture(RdmaFixture.LONG_TIMEOUTS, 1);
        Session session = healthy.sessions.make("reader");
        RdmaTransport rdma = healthy.reader(SHORT_STALL, new TestAdmission(at -> session.at(List.of(at))));
        Await.until("a connection", () -> rdma.isReady(healthy.holder()));
        try (RawHolder silent = new RawHolder(session);
                ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            InetSocketAddress address = silent.address();
            Future<byte[]> read = threads.submit(() -> healthy.read(rdma, address));
            silent.accept();

            silent.awaitEnd();

            assertThatThrownBy(read::get).hasRootCauseInstanceOf(RdmaTimeout.class);
        }
        Await.until("one connection is left", () -> rdma.connections() == 1);
        assertThat(healthy.read(rdma)).isEqualTo(healthy.blob);
    }

    @Test
    void holderWithStalledDiskKeepsItsConnection() throws Exception {
        RdmaFixture holder = fixture(RdmaFixture.LONG_TIMEOUTS, 1);
        RdmaTransport rdma = holder.reader(SHORT_STALL);
        holder.source.holdAfter(0);

        assertThatThrownBy(() -> holder.read(rdma))
                .isInstanceOf(TransferException.Unreachable.class)
                .hasMessageContaining("offered nothing");

        assertThat(rdma.isReady(holder.holder())).isTrue();
    }

    @Test
    void stalledReadsTakeWholeWindowsOnlyFromHalfOfTheMemory() throws Exception {
        RdmaSupport.check();
        try (SlotMemory memory = new SlotMemory(32)) {
            int[] taken = new int[6];
            for (int i = 0; i < taken.length; i++) {
                RdmaRead read = new RdmaRead(Digest.of(new byte[0]), new ByteRange(0, 32 << 20), memory);
                while (read.reserve() && memory.take(() -> false) >= 0) {
                    taken[i]++;
                }
            }

            assertThat(taken).containsExactly(8, 8, 4, 4, 4, 4);
        }
    }

    @Test
    void aHolderThatEndsAllSessionsIsAskedForAnother() throws Exception {
        RdmaFixture holder = fixture(RdmaFixture.LONG_TIMEOUTS, 2);
        TestAdmission admission =
                new TestAdmission(at -> holder.sessions.make("reader").at(List.of(at)));
        RdmaTransport reader = holder.reader(RdmaFixture.LONG_TIMEOUTS, admission);
        assertThat(holder.read(reader)).isEqualTo(holder.blob);

        holder.sessions.clear();

        assertThat(holder.read(reader)).isEqualTo(holder.blob);
        assertThat(admission.asked()).isEqualTo(2);
    }

    @Test
    void connectionsComeAndGoAndLeaveNothing() throws Exception {
        RdmaFixture holder = fixture(RdmaFixture.LONG_TIMEOUTS, 2);
        RdmaTransport first = holder.reader(RdmaFixture.LONG_TIMEOUTS);
        assertThat(holder.read(first)).isEqualTo(holder.blob);
        first.close();
        Await.until("the first has gone", () -> holder.server.connections() == 0);
        RdmaTransport idle = holder.reader(RdmaFixture.LONG_TIMEOUTS);
        assertThat(idle.connections()).isZero();
        Session known = holder.sessions.make("reader");
        int handles = Native.handles();
        int descriptors = descriptors();
        long pinned = kilobytes("VmPin");
        assertThat(pinned).as("kB pinned by a reader without connections").isPositive();
        for (int i = 0; i < CONNECTIONS; i++) {
            if (i % 2 == 0) {
                assertThat(request(holder.holder(), new byte[56])).isInstanceOf(CmEndpoint.Rejected.class);
            } else {
                try (RawReader raw = new RawReader(holder, known)) {
                    assertThat(raw.pieces()).isEmpty();
                }
            }
            Await.until("the holder let go", () -> Native.handles() == handles && holder.server.connections() == 0);
        }
        Await.until("every descriptor closed", () -> descriptors() <= descriptors);
        Await.until("no more kB pinned", () -> kilobytes("VmPin") == pinned);
    }

    @Test
    void reportsSystemErrorWithItsOwnMessage() {
        assertThatThrownBy(() -> Native.map(-1)).hasMessage("mapping memory: Invalid argument");
    }

    /** A daemon that starts again in this process needs it. */
    @Test
    void pinnedMemoryIsFreedAlsoWhenNobodyWaitsForTheEnd() throws Exception {
        RdmaFixture holder = fixture(RdmaFixture.LONG_TIMEOUTS, 1);
        long pinned = kilobytes("VmPin");
        RdmaTransport reader = holder.reader(RdmaFixture.LONG_TIMEOUTS);
        assertThat(holder.read(reader)).isEqualTo(holder.blob);
        assertThat(kilobytes("VmPin")).isGreaterThan(pinned);

        Thread.currentThread().interrupt();
        reader.close();

        assertThat(Thread.interrupted()).isTrue();
        Await.until("no more kB pinned", () -> kilobytes("VmPin") <= pinned);
    }

    /** What the kernel says of this process. */
    private static long kilobytes(String what) {
        try (Stream<String> lines = Files.lines(Path.of("/proc/self/status"))) {
            return lines.filter(line -> line.startsWith(what + ":"))
                    .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
                    .findFirst()
                    .orElseThrow();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static int descriptors() {
        String[] open = new File("/proc/self/fd").list();
        return open == null ? 0 : open.length;
    }
}
