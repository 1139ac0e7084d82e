package ringpull.fetch.chunked;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import ringpull.core.blob.ByteRange;
import ringpull.fetch.chunked.TableOfContents.Piece;

/** Decides which ranges of a new layer are copied from older layers, and which are requested from the registry. Not thread-safe. */
final class Plan {
    /** The base of a step that is read from the registry. */
    static final int REGISTRY = -1;

    /** Concurrent requests to the registry. */
    static final int STREAMS = 8;

    /** Longer ranges are split, because a range is kept in memory. */
    static final int RANGE_BYTES_MAX = 2 << 20;

    /** A rebuild must reuse at least this share of the layer. */
    static final double REUSED_SHARE_MIN = 0.2;

    /** S3 serves one range per request, and registries limit requests. So the shortest runs are downloaded with their neighbours. */
    static final int RUNS_MAX = 1_000;

    private static final int RUN_BYTES_MIN = 4 << 10;

    /** Two compressors differ if more than this share of the pieces with the same content have another length. */
    private static final double OTHER_LENGTH_SHARE_MAX = 0.02;

    /** The speed of copying from a base and hashing. */
    private static final double COPY_BYTES_PER_SECOND = 1e9;

    private final List<Piece> pieces;
    private final long sizeBytes;
    private final int[] bases;
    private final long[] baseOffsets;

    /** @param base the number of the older layer that has this range at {@code baseOffset}, or {@link #REGISTRY} */
    record Step(ByteRange range, int base, long baseOffset) {}

    /** The estimated cost of reading from the registry. */
    record Link(double requestSeconds, double bytesPerSecond) {}

    /** Adjacent pieces that older layers have, from {@code first} to before {@code end}. */
    private record Span(int first, int end, long bytes) {}

    Plan(List<Piece> pieces, long sizeBytes) {
        this.pieces = pieces;
        this.sizeBytes = sizeBytes;
        bases = new int[pieces.size()];
        baseOffsets = new long[pieces.size()];
        Arrays.fill(bases, REGISTRY);
    }

    /**
     * Takes the pieces that no earlier base had from this one. Equal content and equal length almost always mean equal bytes, unless
     * another compressor or level wrote the base. Many unequal lengths reveal that.
     */
    void offer(int base, List<Piece> old) {
        int[] found = match(old);
        if (!haveEqualLengths(old, found, false)) {
            return;
        }
        boolean takesHeaders = haveEqualLengths(old, found, true);
        for (int i = 0; i < found.length; i++) {
            Piece piece = pieces.get(i);
            if (bases[i] == REGISTRY
                    && found[i] >= 0
                    && old.get(found[i]).length() == piece.length()
                    && (takesHeaders || !piece.isHeaders())) {
                bases[i] = base;
                baseOffsets[i] = old.get(found[i]).offset();
            }
        }
    }

    /** For each piece, the index of an old one with its key, or -1. Prefers the one after the last match, for sequential reads. */
    private int[] match(List<Piece> old) {
        Map<Long, Integer> byKey = HashMap.newHashMap(old.size());
        for (int i = 0; i < old.size(); i++) {
            byKey.putIfAbsent(old.get(i).key(), i);
        }
        int[] found = new int[pieces.size()];
        int next = 0;
        for (int i = 0; i < found.length; i++) {
            long key = pieces.get(i).key();
            found[i] = next < old.size() && old.get(next).key() == key ? next : byKey.getOrDefault(key, -1);
            next = found[i] < 0 ? next + 1 : found[i] + 1;
        }
        return found;
    }

    private boolean haveEqualLengths(List<Piece> old, int[] found, boolean ofHeaders) {
        int matched = 0;
        int different = 0;
        for (int i = 0; i < found.length; i++) {
            if (found[i] >= 0 && pieces.get(i).isHeaders() == ofHeaders) {
                matched++;
                different += old.get(found[i]).length() == pieces.get(i).length() ? 0 : 1;
            }
        }
        return different <= matched * OTHER_LENGTH_SHARE_MAX;
    }

    /** The bytes of the new layer that the bases have. */
    long knownBytes() {
        return spans().stream().mapToLong(Span::bytes).sum();
    }

    /**
     * The steps that download the fewest bytes without being slower than a plain download. They cover the layer in order.
     *
     * @return empty if there are none that reuse enough
     */
    Optional<List<Step>> steps(Link link) {
        List<Span> runs = new ArrayList<>(spans());
        for (long least = RUN_BYTES_MIN; ; least += least / 4) {
            long bytesMin = least;
            runs.removeIf(run -> run.bytes < bytesMin);
            long reused = runs.stream().mapToLong(Span::bytes).sum();
            if (reused == 0 || reused < sizeBytes * REUSED_SHARE_MIN) {
                return Optional.empty();
            }
            double savedSeconds = reused / link.bytesPerSecond - reused / COPY_BYTES_PER_SECOND;
            long requests = runs.size() + 1 + (sizeBytes - reused) / RANGE_BYTES_MAX;
            if (runs.size() <= RUNS_MAX && requests * link.requestSeconds / STREAMS <= savedSeconds) {
                return Optional.of(steps(runs));
            }
        }
    }

    private List<Span> spans() {
        List<Span> spans = new ArrayList<>();
        for (int i = 0; i < bases.length; i++) {
            if (bases[i] == REGISTRY) {
                continue;
            }
            Piece piece = pieces.get(i);
            boolean goesOn =
                    i > 0 && bases[i - 1] != REGISTRY && pieces.get(i - 1).end() == piece.offset();
            Span before = goesOn ? spans.removeLast() : new Span(i, i, 0);
            spans.add(new Span(before.first, i + 1, before.bytes + piece.length()));
        }
        return spans;
    }

    private List<Step> steps(List<Span> runs) {
        List<Step> steps = new ArrayList<>();
        long offset = 0;
        for (Span run : runs) {
            request(offset, pieces.get(run.first).offset(), steps);
            for (int i = run.first; i < run.end; i++) {
                Piece piece = pieces.get(i);
                boolean goesOn = i > run.first
                        && bases[i - 1] == bases[i]
                        && baseOffsets[i - 1] + pieces.get(i - 1).length() == baseOffsets[i];
                Step before = goesOn
                        ? steps.removeLast()
                        : new Step(new ByteRange(piece.offset(), 0), bases[i], baseOffsets[i]);
                steps.add(new Step(
                        new ByteRange(before.range.offset(), before.range.length() + piece.length()),
                        bases[i],
                        before.baseOffset));
                offset = piece.end();
            }
        }
        request(offset, sizeBytes, steps);
        return steps;
    }

    private static void request(long from, long end, List<Step> steps) {
        for (long offset = from; offset < end; offset += RANGE_BYTES_MAX) {
            steps.add(new Step(new ByteRange(offset, Math.min(RANGE_BYTES_MAX, end - offset)), REGISTRY, 0));
        }
    }
}
