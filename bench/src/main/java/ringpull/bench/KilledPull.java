package ringpull.bench;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import ringpull.cluster.ring.Holders;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.config.Config;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.Sources;
import ringpull.fetch.TestFetchers;
import ringpull.fetch.service.Fetcher;
import ringpull.origin.Origin;
import ringpull.origin.OriginStream;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;
import ringpull.store.rocksdb.RocksBlobStore;
import ringpull.transport.ReadSink;
import ringpull.transport.TransferException;
import ringpull.transport.Transport;

/**
 * Kills a process halfway through a download with the daemon's fetcher and store, and inspects the state that a restart would find.
 * {@code main} is that process.
 */
final class KilledPull {
    private static final double ORIGIN_BYTES_PER_SECOND = 100e6;
    private static final int LINE_BYTES = 16 << 20;

    /** The daemon's default period is longer than this whole download. */
    private static final Duration RECORD_PERIOD = Duration.ofMillis(500);

    private KilledPull() {}

    /** Returns the bytes that were stored and hashed before the kill, and have to be hashed again after it. */
    static long rehashed(Path blob, Digest digest, long bytes, Path state, long killAt)
            throws IOException, InterruptedException {
        Process child = new ProcessBuilder(
                        Run.JAVA,
                        "-Xmx128m",
                        "--enable-native-access=ALL-UNNAMED",
                        "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED",
                        "-cp",
                        System.getProperty("java.class.path"),
                        KilledPull.class.getName(),
                        blob.toString(),
                        digest.toString(),
                        state.toString())
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        try (BufferedReader progress = child.inputReader()) {
            for (String line = progress.readLine(); line != null; line = progress.readLine()) {
                if (Long.parseLong(line) >= killAt) {
                    child.toHandle().destroyForcibly();
                }
            }
        }
        if (child.waitFor() != 128 + 9) {
            throw new IOException("the pull ended before it was killed");
        }
        try (RocksBlobStore store = RocksBlobStore.open(state, Config.Store.UNLIMITED, InstantSource.system());
                PartialBlob partial = store.receive(digest, bytes)) {
            if (partial.presentBytes() == 0) {
                throw new IOException("nothing was recorded before the kill");
            }
            BitSet hashed = partial.savedVerification()
                    .map(kept -> kept.verification().matched())
                    .orElse(new BitSet());
            hashed.set(0, partial.rungs().count());
            return partial.presentBytes() - (long) hashed.cardinality() * Chunk.SIZE_BYTES;
        } catch (StoreFull e) {
            throw new IOException(e);
        }
    }

    public static void main(String[] arguments) throws IOException, InterruptedException {
        Path blob = Path.of(arguments[0]);
        Digest digest = Digest.parse(arguments[1]);
        RocksBlobStore store = RocksBlobStore.open(
                Path.of(arguments[2]), Config.Store.UNLIMITED, InstantSource.system(), RECORD_PERIOD);
        Fetcher fetcher = TestFetchers.of(
                store,
                Sources.of(new NoHolders(), new NoTransport(), new SlowOrigin(blob)),
                new Journal(InstantSource.system()),
                new Meters(new SimpleMeterRegistry()));
        Repository repository = new Repository("registry.test", "bench");
        if (fetcher.deliver(new BlobRequest(digest, ContentKind.BLOB, Optional.of(repository)))
                instanceof Delivery.Arriving(var fetch)) {
            long reported = 0;
            while (fetch.state() == Fetch.State.RUNNING) {
                if (fetch.receivedBytes() - reported >= LINE_BYTES) {
                    reported = fetch.receivedBytes();
                    System.out.println(reported);
                }
                Thread.sleep(2);
            }
        }
        System.exit(0);
    }

    /** Serves the blob from a file, at the speed of a network. */
    private record SlowOrigin(Path blob) implements Origin {
        @Override
        public TagAnswer resolve(Source repository, String tag) {
            throw new UnsupportedOperationException();
        }

        @Override
        public OriginStream open(Source repository, ContentKind kind, Digest digest, long offsetBytes) {
            try {
                return new SlowStream(FileChannel.open(blob).position(offsetBytes), Files.size(blob));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        @Override
        public OriginStream openRun(Source repository, Digest digest, ByteRange run) {
            throw new UnsupportedOperationException();
        }

        @Override
        public void close() {}
    }

    private record SlowStream(FileChannel channel, long sizeBytes, long startNanos, long startBytes)
            implements OriginStream {
        SlowStream(FileChannel channel, long sizeBytes) throws IOException {
            this(channel, sizeBytes, System.nanoTime(), channel.position());
        }

        @Override
        public String mediaType() {
            return "";
        }

        @Override
        public boolean authentic() {
            return true;
        }

        @Override
        public String endpoint() {
            return "bench";
        }

        @Override
        public int read(ByteBuffer into) throws IOException {
            double due = (channel.position() - startBytes) / ORIGIN_BYTES_PER_SECOND;
            long wait = (long) (due * 1e9) - (System.nanoTime() - startNanos);
            try {
                TimeUnit.NANOSECONDS.sleep(Math.max(0, wait));
            } catch (InterruptedException e) {
                throw new IOException(e);
            }
            return channel.read(into);
        }

        @Override
        public void close() {
            try {
                channel.close();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    private static final class NoHolders implements Holders {
        @Override
        public List<Holder> holders(Digest digest) {
            return List.of();
        }

        @Override
        public int distance(Member member) {
            return 0;
        }

        @Override
        public void disown(MemberId member, Digest digest) {}
    }

    private static final class NoTransport implements Transport {
        @Override
        public String name() {
            return "none";
        }

        @Override
        public void read(InetSocketAddress holder, Digest blob, ByteRange range, ReadSink sink)
                throws TransferException {
            throw new TransferException.Unreachable("there is nobody");
        }

        @Override
        public void close() {}
    }
}
