package ringpull.fetch.chunked;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import ringpull.cluster.ring.Holders;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.hash.HashThreads;
import ringpull.core.limits.Wait;
import ringpull.core.trace.BlobTrace;
import ringpull.fetch.Recipe;
import ringpull.fetch.chunked.Plan.Step;

/** Rebuilds one zstd:chunked layer, unless another member does or a download is faster. Used by the download thread. */
final class LayerRecipe implements Recipe {

    /** The first read from a member may include a handshake, or pass a rate limit as a burst. The fastest of the others counts. */
    private static final int SAMPLE_CHUNKS = 4;

    private final ChunkedLayers.Node node;
    private final long sizeBytes;
    private final List<ChunkedLayers.Base> bases;
    private final Semaphore turns;
    private final BlobTrace trace;
    private final LayerBuilder builder;
    private final RegistryRanges registry;
    private final List<OldBlob> opened = new ArrayList<>();
    private long baseNanos;

    LayerRecipe(
            ChunkedLayers.Node node,
            RegistryRanges registry,
            long sizeBytes,
            List<ChunkedLayers.Base> bases,
            Semaphore turns,
            BlobTrace trace) {
        this.node = node;
        this.sizeBytes = sizeBytes;
        this.bases = bases;
        this.turns = turns;
        this.trace = trace;
        builder = new LayerBuilder(node, trace);
        this.registry = registry;
    }

    @Override
    public long sizeBytes() {
        return sizeBytes;
    }

    @Override
    public Optional<Reuse> write(Output out) throws IOException, InterruptedException {
        if (!builder.becomeOrAwait(sizeBytes)) {
            return Optional.empty();
        }
        if (!turns.tryAcquire(node.timeouts().nanos(Wait.REBUILD_TURN), TimeUnit.NANOSECONDS)) {
            return skipped("this node is busy rebuilding other layers");
        }
        try (registry) {
            if (node.fetcher().isKnownAsHeld(trace.digest())) {
                return Optional.empty(); // the others did not wait for this turn
            }
            Optional<List<Step>> steps = plan();
            if (steps.isPresent()) {
                carryOut(steps.get(), out);
            }
            return steps.map(this::reuse);
        } finally {
            turns.release();
        }
    }

    private Optional<List<Step>> plan() throws IOException, InterruptedException {
        Plan plan;
        try (HashThreads parsing = new HashThreads("toc")) {
            ByteRange table = registry.readTail();
            byte[] compressed = registry.readTable(table);
            plan = new Plan(parsing.call(() -> TableOfContents.pieces(compressed, table.offset())), sizeBytes);
            for (ChunkedLayers.Base base : bases) {
                try {
                    offer(base, plan, parsing);
                } catch (IOException e) {
                    trace.fallback(base.digest().brief(), "cannot reuse this layer: " + e.getMessage());
                }
            }
        }
        return steps(plan);
    }

    private Optional<List<Step>> steps(Plan plan) throws InterruptedException {
        Plan.Link link = registry.link();
        Optional<List<Step>> steps = plan.steps(link);
        if (plan.knownBytes() < sizeBytes * Plan.REUSED_SHARE_MIN) {
            return skipped("older layers have only " + 100 * plan.knownBytes() / sizeBytes + " % of it");
        }
        if (steps.isEmpty()) {
            return skipped(String.format(
                    Locale.ROOT,
                    "one download at about %.0f MB/s is faster than ranges at %.1f ms each",
                    link.bytesPerSecond() / 1e6,
                    link.requestSeconds() * 1e3));
        }
        double savedSeconds = registry.wholeSeconds() * reuse(steps.get()).bytes() / sizeBytes;
        if (registry.wholeSeconds() - savedSeconds
                > node.timeouts().of(Wait.REBUILD_ELSEWHERE_MAX).toSeconds()) {
            return skipped("it would take longer than other nodes wait");
        }
        return isPassedOnWithin(savedSeconds)
                ? steps
                : skipped("the link to other nodes is not much faster than the registry");
    }

    private <T> Optional<T> skipped(String why) {
        trace.note("rebuild", "", 0, "skipped: " + why);
        return Optional.empty();
    }

    /**
     * Other members get a rebuilt layer only when it is complete, but a downloaded one while it arrives. So the rebuild must save the time
     * that the layer then takes between members. That is measured with one that has a base, because it will want the new layer too.
     */
    private boolean isPassedOnWithin(double seconds) throws InterruptedException {
        Digest base = bases.getFirst().digest();
        List<Member> holders = node.fetcher().trustedHolders(base).stream()
                .map(Holders.Holder::member)
                .toList();
        long baseBytes = bases.getFirst().sizeBytes();
        if (holders.isEmpty() || baseBytes < SAMPLE_CHUNKS * Chunk.SIZE_BYTES) {
            return true;
        }
        try (OldBlob old = new OldBlob(base, baseBytes, null, holders, node.sources(), trace)) {
            old.read(Chunk.range(0, baseBytes));
            for (int chunk = 1; chunk < SAMPLE_CHUNKS; chunk++) {
                long start = node.nanoTime().getAsLong();
                old.read(Chunk.range(chunk, baseBytes));
                if ((node.nanoTime().getAsLong() - start) / 1e9 * sizeBytes / Chunk.SIZE_BYTES < seconds) {
                    return true;
                }
            }
            return false;
        } catch (IOException e) {
            return true; // a member that has gone says nothing about the link
        }
    }

    private void offer(ChunkedLayers.Base base, Plan plan, HashThreads parsing)
            throws IOException, InterruptedException {
        BlobFile file = node.store().inspect(base.digest()).orElse(null);
        OldBlob old = new OldBlob(base.digest(), base.sizeBytes(), file, base.holders(), node.sources(), trace);
        opened.add(old);
        int number = opened.size() - 1;
        ByteRange footer = new ByteRange(old.sizeBytes() - TableOfContents.FOOTER_BYTES, TableOfContents.FOOTER_BYTES);
        ByteRange table = TableOfContents.locate(old.read(footer), old.sizeBytes());
        byte[] compressed = old.read(table);
        parsing.call(() -> {
            plan.offer(number, TableOfContents.pieces(compressed, table.offset()));
            return plan;
        });
    }

    /** Writes the steps in order, while the next few ranges are requested. */
    private void carryOut(List<Step> steps, Output out) throws IOException, InterruptedException {
        Iterator<Step> toRequest =
                steps.stream().filter(step -> step.base() == Plan.REGISTRY).iterator();
        Deque<Future<byte[]>> requested = new ArrayDeque<>();
        for (Step step : steps) {
            while (requested.size() < Plan.STREAMS && toRequest.hasNext()) {
                requested.add(registry.begin(toRequest.next().range()));
            }
            if (step.base() == Plan.REGISTRY) {
                out.write(ByteBuffer.wrap(registry.await(requested.remove())));
            } else {
                copy(step, out);
            }
        }
    }

    private void copy(Step step, Output out) throws IOException, InterruptedException {
        long length = step.range().length();
        for (long done = 0; done < length; done += Chunk.SIZE_BYTES) {
            ByteRange part = new ByteRange(step.baseOffset() + done, Math.min(Chunk.SIZE_BYTES, length - done));
            long start = node.nanoTime().getAsLong();
            byte[] bytes = opened.get(step.base()).read(part);
            baseNanos += node.nanoTime().getAsLong() - start;
            if (baseNanos / 1e9
                    > registry.wholeSeconds()
                            + node.timeouts().of(Wait.REBUILD_LATE).toSeconds()) {
                throw new IOException("reading " + opened.get(step.base()) + " is slower than a download");
            }
            out.write(ByteBuffer.wrap(bytes));
            letOthersRun();
        }
    }

    /** A copy from the page cache never blocks, and virtual threads are not preempted. */
    @SuppressWarnings("ThreadPriorityCheck")
    private static void letOthersRun() {
        Thread.yield();
    }

    private Reuse reuse(List<Step> steps) {
        List<Step> copied =
                steps.stream().filter(step -> step.base() != Plan.REGISTRY).toList();
        return new Reuse(
                copied.stream()
                        .map(Step::base)
                        .distinct()
                        .map(base -> opened.get(base).toString())
                        .collect(Collectors.joining(", ")),
                copied.stream().mapToLong(step -> step.range().length()).sum());
    }

    @Override
    public void close() throws IOException {
        try (builder) {
            for (OldBlob old : opened) {
                old.close();
            }
        }
    }
}
