package ringpull.api.mirror.exchange;

import io.netty.handler.codec.http.HttpResponseStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.ByteRange;

/** What a Range header asks for, before the blob's size is known. */
public sealed interface RequestedRange {
    /** No Range header, or one that RFC 9110 says to ignore. */
    record Whole() implements RequestedRange {}

    /** {@code bytes=first-last}; {@code last} is the greatest long if it was left out. */
    record From(long first, long last) implements RequestedRange {
        /** The selected bytes of a blob that is longer than {@code first}. */
        ByteRange in(long sizeBytes) {
            return new ByteRange(first, Math.min(last, sizeBytes - 1) + 1 - first);
        }
    }

    /** {@code bytes=-count}. */
    record Last(long count) implements RequestedRange {}

    /**
     * More than one range.
     *
     * @param ranges in ascending order, without overlaps; empty if the request has another form or too many ranges, and is
     *     refused
     */
    record Many(List<From> ranges) implements RequestedRange {
        public Many {
            ranges = List.copyOf(ranges);
        }
    }

    /** Clients of zstd:chunked request up to this many ranges at once. */
    int RANGES_MAX = 1024;

    /** @param partial whether the answer is 206 */
    record Selection(ByteRange bytes, boolean partial) {
        static Selection whole(long sizeBytes) {
            return new Selection(new ByteRange(0, sizeBytes), false);
        }

        HttpResponseStatus status() {
            return partial ? HttpResponseStatus.PARTIAL_CONTENT : HttpResponseStatus.OK;
        }
    }

    Pattern ONE = Pattern.compile("([0-9]*)[ \\t]*-[ \\t]*([0-9]*)");

    static RequestedRange parse(@Nullable String header) {
        if (header == null || !header.regionMatches(true, 0, "bytes=", 0, 6)) {
            return new Whole();
        }
        String set = header.substring(6).strip();
        return set.indexOf(',') >= 0 ? many(set.split(",", RANGES_MAX + 1)) : one(set);
    }

    private static RequestedRange many(String[] set) {
        List<From> ranges = new ArrayList<>();
        for (String text : set) {
            if (!(one(text.strip()) instanceof From range)
                    || (!ranges.isEmpty() && range.first <= ranges.getLast().last)) {
                return new Many(List.of());
            }
            ranges.add(range);
        }
        return new Many(ranges.size() <= RANGES_MAX ? ranges : List.of());
    }

    private static RequestedRange one(String set) {
        Matcher one = ONE.matcher(set);
        if (!one.matches()) {
            return new Whole();
        }
        String first = one.group(1);
        String last = one.group(2);
        if (first.isEmpty()) {
            return last.isEmpty() ? new Whole() : new Last(number(last));
        }
        From range = new From(number(first), last.isEmpty() ? Long.MAX_VALUE : number(last));
        return range.last < range.first ? new Whole() : range;
    }

    /** Numbers too large for any blob become {@link Long#MAX_VALUE}. */
    private static long number(String digits) {
        try {
            return Long.parseLong(digits);
        } catch (NumberFormatException e) {
            return Long.MAX_VALUE;
        }
    }

    /** Whether the response may start after the first byte, as it does for a resume. */
    default boolean isRange() {
        return !(this instanceof Whole);
    }

    /** Whether the range has an end. Clients that resume, or read in parallel, leave it open. */
    default boolean isBounded() {
        return this instanceof From from ? from.last() != Long.MAX_VALUE : isRange();
    }

    /** Whether the client asks for the rest of a blob, and so probably has its beginning. */
    default boolean isResume() {
        return this instanceof From(long first, long last) && first > 0 && last == Long.MAX_VALUE;
    }

    /** The first byte that is wanted of a blob of this size. */
    default long firstByte(long sizeBytes) {
        return switch (this) {
            case Whole _, Many _ -> 0;
            case From(long first, long last) -> first;
            case Last(long count) -> Math.max(0, sizeBytes - count);
        };
    }

    /**
     * The bytes to send of a blob of this size. A range of an empty blob is ignored: some clients put one on every
     * request.
     */
    default Selection select(long sizeBytes) throws Refusal {
        if (sizeBytes == 0) {
            return Selection.whole(0);
        }
        return switch (this) {
            case Whole w -> Selection.whole(sizeBytes);
            case Many m -> throw Refusal.manyRanges();
            case From range -> {
                if (range.first >= sizeBytes) {
                    throw Refusal.notSatisfiable(sizeBytes);
                }
                yield new Selection(range.in(sizeBytes), true);
            }
            case Last(long count) -> {
                if (count == 0) {
                    throw Refusal.notSatisfiable(sizeBytes);
                }
                long length = Math.min(count, sizeBytes);
                yield new Selection(new ByteRange(sizeBytes - length, length), true);
            }
        };
    }

    /**
     * As {@link #select}, for a manifest, where a range is tolerated and never an error: some containerd releases put
     * {@code bytes=0-} on every request.
     */
    default Selection selectLeniently(long sizeBytes) {
        try {
            return select(sizeBytes);
        } catch (Refusal e) {
            return Selection.whole(sizeBytes);
        }
    }
}
