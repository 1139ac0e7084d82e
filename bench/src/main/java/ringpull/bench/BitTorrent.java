package ringpull.bench;

import com.sun.net.httpserver.HttpExchange;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.demo.LocalServer;

/**
 * Distributes a file with aria2, a BitTorrent client. Some hosts seed it, and the others download and share it. A tracker in this
 * process gives each client the addresses of all that have announced themselves.
 */
final class BitTorrent implements AutoCloseable {
    private static final int PIECE_BYTES = 256 << 10;
    private static final int PORT = 6881;
    private static final long POLL_MILLIS = 10;
    private static final long NANOS_MAX = 120_000_000_000L;
    private static final Pattern ANNOUNCED = Pattern.compile("(?:^|&)port=([0-9]{1,5})(?:&|$)");

    private final Run run;
    private final Path directory;
    private final LocalServer tracker;
    private final Set<InetSocketAddress> peers = Collections.synchronizedSet(new LinkedHashSet<>());
    private final List<Process> clients = new ArrayList<>();

    /**
     * @param last the seconds until the slowest host had the file
     * @param seedEgress the bytes that the seeds sent, in copies of the file
     * @param cpuSeconds the CPU time of all clients, including the seeds
     * @param residentMib the resident memory of one downloading client
     * @param busy the share of time that the machine's CPUs were busy
     */
    record Outcome(double last, double seedEgress, double cpuSeconds, double residentMib, double busy) {}

    private BitTorrent(Run run) throws IOException {
        this.run = run;
        this.directory = Files.createTempDirectory(run.directory(), "torrent");
        tracker = LocalServer.start(
                new InetSocketAddress(Lab.OWN_ADDRESS, 0), Optional.empty(), "/announce", this::announce);
    }

    static boolean isInstalled() throws IOException, InterruptedException {
        return new ProcessBuilder("sh", "-c", "command -v aria2c").start().waitFor() == 0;
    }

    /**
     * Distributes the file once.
     *
     * @param seeds the hosts that have the file at first
     * @param hosts the hosts that download it
     */
    static Outcome distribute(Run run, List<Lab.Host> seeds, List<Lab.Host> hosts, Path file)
            throws IOException, InterruptedException {
        BitTorrent swarm = new BitTorrent(run);
        try (swarm) {
            return swarm.distribute(seeds, hosts, file);
        } finally {
            run.seconds("rm", "-r", swarm.directory.toString());
        }
    }

    private Outcome distribute(List<Lab.Host> seeds, List<Lab.Host> hosts, Path file)
            throws IOException, InterruptedException {
        Path torrent = Files.write(directory.resolve("blob.torrent"), torrent(file));
        Path whole = Files.writeString(directory.resolve("whole.sh"), "#!/bin/sh\n: > \"$3.whole\"\n");
        run.seconds("chmod", "+x", whole.toString());
        for (Lab.Host seed : seeds) {
            Files.createLink(folder(seed).resolve(file.getFileName()), file);
            start(seed, torrent, "--bt-seed-unverified=true");
        }
        await("the seeds to announce themselves", () -> peers.size() == seeds.size());
        long sent = Lab.sentBy(seeds);
        double cpu = cpuSeconds();
        long[] ticks = Measure.cpuTicks();
        long start = System.nanoTime();
        List<Path> done = new ArrayList<>();
        for (Lab.Host host : hosts) {
            start(host, torrent, "--on-bt-download-complete=" + whole);
            done.add(folder(host).resolve(file.getFileName() + ".whole"));
        }
        await("all to have the file", () -> done.stream().allMatch(Files::exists));
        return new Outcome(
                Measure.secondsSince(start),
                (double) (Lab.sentBy(seeds) - sent) / Files.size(file),
                cpuSeconds() - cpu,
                Measure.mib(clients.getLast().pid(), "VmRSS"),
                Measure.busyShare(ticks, Measure.cpuTicks()));
    }

    private double cpuSeconds() throws IOException {
        double seconds = 0;
        for (Process client : clients) {
            seconds += Measure.cpuSeconds(client.pid());
        }
        return seconds;
    }

    private Path folder(Lab.Host host) throws IOException {
        return Files.createDirectories(directory.resolve(host.name()));
    }

    private void start(Lab.Host host, Path torrent, String more) throws IOException {
        clients.add(run.start(host.command(
                "aria2c",
                "--quiet=true",
                "--no-conf=true",
                "--dir=" + folder(host),
                "--listen-port=" + PORT,
                "--seed-ratio=0.0",
                "--bt-tracker-interval=1",
                "--enable-dht=false",
                "--bt-enable-lpd=false",
                "--file-allocation=none",
                more,
                torrent.toString())));
    }

    private void await(String what, BooleanSupplier condition) throws IOException, InterruptedException {
        long deadline = System.nanoTime() + NANOS_MAX;
        while (!condition.getAsBoolean()) {
            for (Process client : clients) {
                if (!client.isAlive()) {
                    throw new IOException("aria2c ended: " + Files.readString(run.log()));
                }
            }
            if (System.nanoTime() > deadline) {
                throw new IOException("waited too long for " + what);
            }
            Thread.sleep(POLL_MILLIS);
        }
    }

    /** Answers a tracker request with the compact peer list, which has six bytes per peer. */
    private void announce(HttpExchange exchange) throws IOException {
        Matcher port = ANNOUNCED.matcher(exchange.getRequestURI().getRawQuery());
        if (port.find()) {
            peers.add(new InetSocketAddress(exchange.getRemoteAddress().getAddress(), Integer.parseInt(port.group(1))));
        }
        ByteArrayOutputStream compact = new ByteArrayOutputStream();
        for (InetSocketAddress peer : List.copyOf(peers)) {
            compact.writeBytes(peer.getAddress().getAddress());
            compact.write(peer.getPort() >> 8);
            compact.write(peer.getPort());
        }
        ByteArrayOutputStream response = new ByteArrayOutputStream();
        text(response, "d8:intervali1e5:peers" + compact.size() + ":");
        response.writeBytes(compact.toByteArray());
        text(response, "e");
        LocalServer.send(exchange, 200, response.toByteArray());
    }

    /** Returns the torrent file. Bencoding requires sorted dictionary keys. */
    private byte[] torrent(Path file) throws IOException {
        byte[] pieces = pieces(file);
        String announce = tracker.url() + "/announce";
        String name = file.getFileName().toString();
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        text(out, "d8:announce" + announce.length() + ":" + announce + "4:infod");
        text(out, "6:lengthi" + Files.size(file) + "e4:name" + name.length() + ":" + name);
        text(out, "12:piece lengthi" + PIECE_BYTES + "e6:pieces" + pieces.length + ":");
        out.writeBytes(pieces);
        text(out, "ee");
        return out.toByteArray();
    }

    private static void text(ByteArrayOutputStream out, String text) {
        out.writeBytes(text.getBytes(StandardCharsets.US_ASCII));
    }

    private static byte[] pieces(Path file) throws IOException {
        ByteArrayOutputStream hashes = new ByteArrayOutputStream();
        try (InputStream in = Files.newInputStream(file)) {
            MessageDigest sha1 = MessageDigest.getInstance("SHA-1");
            for (byte[] piece = in.readNBytes(PIECE_BYTES); piece.length > 0; piece = in.readNBytes(PIECE_BYTES)) {
                hashes.writeBytes(sha1.digest(piece));
            }
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-1", e);
        }
        return hashes.toByteArray();
    }

    @Override
    public void close() {
        for (Process client : clients) {
            client.destroyForcibly();
            client.onExit().join();
        }
        tracker.close();
    }
}
