package ringpull.fetch.source;

import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.cluster.ring.Holders.Holder;

/**
 * The order in which a download tries its sources. Holders that announce different sizes are never used in the same
 * attempt. The size from the manifest is tried first, then the other sizes by their number of holders, the smallest
 * first in a tie. A size that the origin reports overrides those of the holders, and verification overrides both. Not
 * thread-safe.
 */
public final class SourceOrder {
    /**
     * Maximum number of distinct announced sizes to try, counted separately for holders in and not in good standing.
     */
    private static final int SIZES_MAX = 8;

    private final Deque<Attempt> attempts = new ArrayDeque<>();
    private final Map<Long, List<Holder>> bySize;
    private boolean originAlone;
    private boolean originReportedSize;

    /**
     * The sources of one attempt.
     *
     * @param holders all announce the same size
     * @param origin whether the origin is asked for what the holders do not deliver
     */
    public record Attempt(List<Holder> holders, boolean origin) {}

    /**
     * @param well holders in good standing; the origin is the fallback for the first group of them
     * @param lowered the other holders, which are tried after the origin
     * @param named the size from the blob's manifest; holders that announce it are tried first
     */
    SourceOrder(List<Holder> well, List<Holder> lowered, OptionalLong named) {
        bySize = Stream.concat(well.stream(), lowered.stream()).collect(Collectors.groupingBy(Holder::sizeBytes));
        bySize(well, named).forEach(holders -> attempts.add(new Attempt(holders, attempts.isEmpty())));
        if (attempts.isEmpty()) {
            attempts.add(new Attempt(List.of(), true));
        }
        bySize(lowered, named).forEach(holders -> attempts.add(new Attempt(holders, false)));
    }

    private static Stream<List<Holder>> bySize(List<Holder> holders, OptionalLong named) {
        return holders.stream().collect(Collectors.groupingBy(Holder::sizeBytes)).entrySet().stream()
                .sorted(Comparator.comparing(
                                (Map.Entry<Long, List<Holder>> group) -> !named.equals(OptionalLong.of(group.getKey())))
                        .thenComparingInt(group -> -group.getValue().size())
                        .thenComparingLong(Map.Entry::getKey))
                .limit(SIZES_MAX)
                .map(Map.Entry::getValue);
    }

    public Optional<Attempt> next() {
        return Optional.ofNullable(attempts.pollFirst());
    }

    /** Schedules the same attempt again, as the next one. */
    public void again(Attempt attempt) {
        attempts.addFirst(attempt);
    }

    /** Schedules holders that were left while they were silent, as the last source. */
    public void last(List<Holder> holders) {
        if (!holders.isEmpty()) {
            attempts.addLast(new Attempt(holders, false));
        }
    }

    /** Schedules an origin-only attempt next, because a client named another origin. */
    public void origin() {
        attempts.addFirst(new Attempt(List.of(), true));
    }

    /**
     * Handles a digest mismatch in an attempt that used holders. Schedules the origin alone, once per download, and
     * then each holder of the attempt alone, except known liars. Does nothing if the attempt had one holder as its only
     * source.
     */
    public void refuted(Attempt attempt, Predicate<Holder> liar) {
        if (!attempt.origin && attempt.holders.size() == 1) {
            return;
        }
        attempt.holders.reversed().stream()
                .filter(liar.negate())
                .forEach(holder -> attempts.addFirst(new Attempt(List.of(holder), false)));
        if (!originAlone) {
            originAlone = true;
            attempts.addFirst(new Attempt(List.of(), true));
        }
    }

    /**
     * Handles an origin that reports a different size than the holders of an attempt: schedules an attempt with that
     * size.
     *
     * @return false if the origin has already reported a different size once, so that it cannot be trusted either
     */
    public boolean originReports(long sizeBytes) {
        if (originReportedSize) {
            return false;
        }
        originReportedSize = true;
        List<Holder> agreeing = bySize.getOrDefault(sizeBytes, List.of());
        attempts.removeIf(attempt -> attempt.holders.equals(agreeing));
        attempts.addFirst(new Attempt(agreeing, true));
        return true;
    }
}
