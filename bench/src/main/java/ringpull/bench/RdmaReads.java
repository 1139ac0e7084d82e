package ringpull.bench;

import com.sun.management.OperatingSystemMXBean;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.config.AddressRange;
import ringpull.transport.ChunkSource;
import ringpull.transport.TransferException;
import ringpull.transport.rdma.RdmaServer;
import ringpull.transport.rdma.RdmaTransport;
import ringpull.transport.session.Admission;
import ringpull.transport.session.HolderSessions;
import ringpull.transport.session.Session;
import ringpull.transport.session.Sessions;

/**
 * The part of {@link Rdma} that runs on the machine with the device. It alternates between the C reader and the product, both ends of
 * which run in this process.
 */
final class RdmaReads {
    /** Enough for the JIT compiler to compile the code that runs for each piece. On one processor, compiling slows down the rounds. */
    private static final int WARM_UP_ROUNDS = 4;

    private static final Duration MAX_WAIT = Duration.ofSeconds(20);

    private final Path directory;
    private final String reader;
    private final String address;
    private final long bytes;
    private final Rounds rounds;
    private final List<Double> readerCpu = new ArrayList<>();

    /** The CPU time of the transport's threads by their names, during the counted reads. */
    private final Map<String, Long> threadNanos = new TreeMap<>();

    private long countedBytes;

    private RdmaReads(String[] arguments) {
        directory = Path.of(arguments[0]);
        reader = arguments[1];
        address = arguments[2];
        bytes = Long.parseLong(arguments[3]);
        rounds = Turns.rounds(Integer.parseInt(arguments[4]));
    }

    public static void main(String[] arguments) throws IOException, InterruptedException, TransferException {
        new RdmaReads(arguments).measure();
        System.exit(0);
    }

    /** Opens sessions directly on the server in this process. */
    private record LocalAdmission(Sessions sessions, RdmaServer server) implements Admission {
        @Override
        public boolean isPlain(InetSocketAddress holder) {
            return true;
        }

        @Override
        public boolean offersRdma(InetSocketAddress holder) {
            return true;
        }

        @Override
        public Session ask(InetSocketAddress holder) {
            return sessions.make("bench").at(server.addresses());
        }
    }

    private void measure() throws IOException, InterruptedException, TransferException {
        Path blob = directory.resolve("blob");
        Digest digest = RandomBlob.fill(blob, 1, bytes);
        ChunkSource source = name -> Optional.of(new BlobFile(name, bytes, FileChannel.open(blob)));
        Sessions sessions = new Sessions(System::nanoTime);
        InetAddress device = InetAddress.ofLiteral(address);
        Turns turns = new Turns(bytes, digest, directory.resolve("copy"));
        try (RdmaServer server = new RdmaServer(source, sessions, 2, MAX_WAIT, Duration.ZERO, (rail, served) -> {});
                RdmaTransport transport = new RdmaTransport(
                        16,
                        new HolderSessions(new LocalAdmission(sessions, server), System::nanoTime),
                        MAX_WAIT,
                        Duration.ZERO,
                        (rail, fetched) -> {})) {
            InetSocketAddress holder = server.listen(new InetSocketAddress(device, 0), 0);
            transport.addRail(new AddressRange(device, 0), 0, 0);
            for (int round = 1; round < WARM_UP_ROUNDS || rounds.next(); round++) {
                boolean counts = round > WARM_UP_ROUNDS;
                if (counts) {
                    addThreadTimes(-1);
                }
                turns.round(
                        sink -> {
                            transport.read(holder, digest, new ByteRange(0, bytes), sink);
                            countedBytes += counts ? bytes : 0;
                        },
                        mode -> readerSeconds(mode, counts),
                        RdmaReads::cpuSeconds,
                        counts);
                if (counts) {
                    addThreadTimes(1);
                }
            }
        }
        threadNanos.forEach(
                (name, nanos) -> Bench.print("thread %-27s %.2f CPU s/GB", name, (double) nanos / countedBytes));
        double cpu = turns.cpuSecondsPerGb();
        double plainCpu = Measure.median(readerCpu);
        turns.report(
                Bench.format(", %.2f CPU s/GB at both ends", cpu),
                Bench.format(", %.2f CPU s/GB at both ends", plainCpu),
                Bench.format("\"cpu_s_per_gb\":%.3f,\"reader_cpu_s_per_gb\":%.3f", cpu, plainCpu));
    }

    private double readerSeconds(String mode, boolean counts) throws IOException, InterruptedException {
        String[] fields = Turns.plainReader(reader, address, Long.toString(bytes), mode);
        if (counts && mode.equals("verify")) {
            readerCpu.add(Double.parseDouble(fields[1]) * 1e9 / bytes);
        }
        return Double.parseDouble(fields[0]);
    }

    /** The rest of the process's time is mostly that of the reading thread, which copies and hashes. */
    private void addThreadTimes(int sign) {
        for (Thread thread : Thread.getAllStackTraces().keySet()) {
            if (thread.getName().contains("rdma")) {
                long nanos = Math.max(0, ManagementFactory.getThreadMXBean().getThreadCpuTime(thread.threadId()));
                threadNanos.merge(thread.getName().replaceFirst("-\\d+$", ""), sign * nanos, Long::sum);
            }
        }
    }

    /** Returns the CPU time of this process, which includes both ends. */
    private static double cpuSeconds() {
        OperatingSystemMXBean system = (OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean();
        return system.getProcessCpuTime() / 1e9;
    }
}
