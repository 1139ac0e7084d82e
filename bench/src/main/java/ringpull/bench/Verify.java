package ringpull.bench;

import com.sun.management.ThreadMXBean;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.LadderVerification;
import ringpull.core.blob.Verification;
import ringpull.core.hash.Sha256;

/**
 * Compares building a ladder and verifying against it with OpenSSL's SHA-256. All variants read one cached file in the same way, and
 * run alternately in this process. Single-core rates use the thread's CPU time, so other load on the machine does not affect them.
 *
 * <p>The download that is killed records its progress twice per second. A daemon normally does so every 30 s.
 */
final class Verify {
    private static final int STEP_BYTES = 256 << 10;
    private static final int BATCH = 4 * LadderVerification.LANES;
    private static final Duration TIME = Duration.ofSeconds(55);

    /** The number of downloads that are killed, each at a different offset. */
    private static final int KILLS = 3;

    private final Run run;
    private final Path path;
    private final long bytes;
    private final ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    private final ByteBuffer step = ByteBuffer.allocateDirect(STEP_BYTES);

    private final List<Double> openssl = new ArrayList<>();
    private final List<Double> make = new ArrayList<>();
    private final List<Double> makeRatios = new ArrayList<>();
    private final List<Double> verify = new ArrayList<>();
    private final List<Double> verifyRatios = new ArrayList<>();
    private final List<Double> allCores = new ArrayList<>();
    private final List<Double> scalings = new ArrayList<>();
    private final List<Double> allocated = new ArrayList<>();
    private final List<Double> rehashed = new ArrayList<>();

    Verify(Run run) throws IOException {
        this.run = run;
        this.path = run.file("blob");
        this.bytes = run.number("--bytes", 512L << 20);
    }

    String measure() throws IOException, InterruptedException {
        Rounds rounds = run.rounds(Rounds.DEFAULT, TIME);
        int cores = Runtime.getRuntime().availableProcessors();
        write();
        try (Libcrypto libcrypto = new Libcrypto();
                FileChannel channel = FileChannel.open(path);
                ExecutorService pool = Executors.newFixedThreadPool(cores)) {
            Digest digest = Digest.ofBytes(hash(libcrypto, channel));
            BlobFile file = new BlobFile(digest, bytes, channel);
            Ladder ladder = make(file);
            while (rounds.next()) {
                if (!rounds.warmUp() && rounds.measured() <= KILLS) {
                    long killAt = bytes / 2 + (rounds.measured() - 1) * (bytes / 6);
                    Path state = run.file("state-" + rounds.measured());
                    rehashed.add((double) KilledPull.rehashed(path, digest, bytes, state, killAt));
                }
                round(libcrypto, file, ladder, pool, cores, !rounds.warmUp());
            }
        } catch (DigestMismatch | ExecutionException e) {
            throw new IOException("what was measured is wrong: " + e.getMessage(), e);
        }
        return report(cores, rounds);
    }

    private void round(
            Libcrypto libcrypto, BlobFile file, Ladder ladder, ExecutorService pool, int cores, boolean counts)
            throws IOException, InterruptedException, ExecutionException, DigestMismatch {
        long start = cpu();
        if (!Digest.ofBytes(hash(libcrypto, file.channel())).equals(file.digest())) {
            throw new IOException("OpenSSL's digests differ");
        }
        double opensslSeconds = (cpu() - start) / 1e9;

        start = cpu();
        make(file);
        double makeSeconds = (cpu() - start) / 1e9;

        LadderVerification one = new LadderVerification(file.digest(), ladder);
        long allocatedBefore =
                threads.getThreadAllocatedBytes(Thread.currentThread().threadId());
        start = cpu();
        check(one, file, new AtomicInteger());
        double verifySeconds = (cpu() - start) / 1e9;
        long allocatedAfter =
                threads.getThreadAllocatedBytes(Thread.currentThread().threadId());
        one.finish();

        LadderVerification all = new LadderVerification(file.digest(), ladder);
        AtomicInteger next = new AtomicInteger();
        List<Callable<Double>> workers = new ArrayList<>();
        for (int i = 0; i < cores; i++) {
            workers.add(() -> {
                long began = cpu();
                check(all, file, next);
                return (cpu() - began) / 1e9;
            });
        }
        long wall = System.nanoTime();
        double cpuSeconds = 0;
        for (Future<Double> worker : pool.invokeAll(workers)) {
            cpuSeconds += worker.get();
        }
        double wallSeconds = Measure.secondsSince(wall);
        all.finish();

        if (counts) {
            openssl.add(bytes / opensslSeconds / 1e9);
            make.add(bytes / makeSeconds / 1e9);
            makeRatios.add(opensslSeconds / makeSeconds);
            verify.add(bytes / verifySeconds / 1e9);
            verifyRatios.add(opensslSeconds / verifySeconds);
            allCores.add(bytes / wallSeconds / 1e9);
            scalings.add(verifySeconds / cpuSeconds);
            allocated.add((allocatedAfter - allocatedBefore) * 1e9 / bytes);
        }
    }

    private long cpu() {
        return threads.getCurrentThreadCpuTime();
    }

    private byte[] hash(Libcrypto libcrypto, FileChannel channel) throws IOException {
        long address = MemorySegment.ofBuffer(step.clear()).address();
        libcrypto.begin();
        for (long at = 0; at < bytes; at += step.position()) {
            channel.read(step.clear(), at);
            libcrypto.update(address, step.position());
        }
        return libcrypto.finish();
    }

    private Ladder make(BlobFile file) throws IOException, DigestMismatch {
        Verification verification = new Verification(file.digest());
        while (verification.hashedBytes() < bytes) {
            file.channel().read(step.clear(), verification.hashedBytes());
            verification.update(step.flip());
        }
        return verification.finish().ladder();
    }

    private static void check(LadderVerification verification, BlobFile file, AtomicInteger next) throws IOException {
        int links = verification.links();
        for (int from = next.getAndAdd(BATCH); from < links; from = next.getAndAdd(BATCH)) {
            BitSet batch = new BitSet();
            batch.set(from, Math.min(from + BATCH, links));
            if (!verification.check(file, batch).isEmpty()) {
                throw new IOException("chunks from " + from + " on fail verification");
            }
        }
    }

    private void write() throws IOException {
        Random random = new Random(1);
        byte[] chunk = new byte[Chunk.SIZE_BYTES];
        try (FileChannel out = FileChannel.open(path, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            for (long at = 0; at < bytes; at += chunk.length) {
                random.nextBytes(chunk);
                out.write(ByteBuffer.wrap(chunk, 0, (int) Math.min(chunk.length, bytes - at)));
            }
        }
    }

    private String report(int cores, Rounds rounds) {
        boolean noisy = Measure.spread(openssl) > Measure.NOISE || rounds.cutShort();
        Bench.print("hasher                    %s", Sha256.fastest().name());
        Bench.print("openssl, one core         %.2f GB/s", Measure.median(openssl));
        Bench.print(
                "make a ladder, one core   %.2f GB/s, %.2f x openssl",
                Measure.median(make), Measure.median(makeRatios));
        Bench.print(
                "verify by it, one core    %.2f GB/s, %.2f x openssl; %.0f KB allocated a GB",
                Measure.median(verify), Measure.median(verifyRatios), Measure.median(allocated) / 1e3);
        Bench.print(
                "verify by it, %d cores     %.2f GB/s, scaling %.2f by CPU seconds%s",
                cores, Measure.median(allCores), Measure.median(scalings), noisy ? "; NOISY" : "");
        Bench.print(
                "hashed again after a kill %.0f bytes at most, of %d pulls",
                Collections.max(rehashed), rehashed.size());
        return Bench.format(
                "{\"hasher\":\"%s\",\"bytes\":%d,\"rounds\":%d,\"openssl_one_core_gbps\":%.3f,"
                        + "\"make_one_core_gbps\":%.3f,\"make_ratio\":%.3f,\"prove_one_core_gbps\":%.3f,"
                        + "\"prove_ratio\":%.3f,\"prove_all_cores_gbps\":%.3f,\"cores\":%d,\"scaling\":%.3f,"
                        + "\"alloc_bytes_per_gb\":%.0f,\"rehash_bytes_after_kill\":%.0f,\"noisy\":%b}",
                Sha256.fastest().name(),
                bytes,
                rounds.measured(),
                Measure.median(openssl),
                Measure.median(make),
                Measure.median(makeRatios),
                Measure.median(verify),
                Measure.median(verifyRatios),
                Measure.median(allCores),
                cores,
                Measure.median(scalings),
                Measure.median(allocated),
                Collections.max(rehashed),
                noisy);
    }
}
