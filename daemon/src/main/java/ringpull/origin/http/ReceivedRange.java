package ringpull.origin.http;

import java.util.Optional;
import java.util.OptionalLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.origin.OriginException;

/**
 * The range of a partial response. It may start earlier than requested. If it ends earlier, the rest is requested again.
 *
 * @param to the end, exclusive
 * @param sizeBytes the size of the whole blob
 */
record ReceivedRange(long from, long to, long sizeBytes) {
    private static final Pattern CONTENT_RANGE =
            Pattern.compile("bytes[ =:]*([0-9]{1,18})-([0-9]{1,18})/([0-9]{1,18}|\\*)");

    /** Whether the header has a star for the blob's size. */
    static boolean leavesSizeOpen(HttpAnswer answer) {
        return answer.header("Content-Range").orElse("").strip().endsWith("/*");
    }

    /**
     * @param end the end of the requested range, exclusive
     * @param known the size to use if the response has none
     */
    static ReceivedRange of(HttpAnswer answer, long offset, long end, OptionalLong known) throws OriginException {
        Matcher header =
                CONTENT_RANGE.matcher(answer.header("Content-Range").orElse("").strip());
        Optional<Long> length = answer.length();
        if (header.matches()) {
            long from = Long.parseLong(header.group(1));
            long to = Long.parseLong(header.group(2)) + 1;
            long size = header.group(3).equals("*") ? size(to, end, known) : Long.parseLong(header.group(3));
            boolean complete = length.isEmpty() || length.get() == to - from;
            if (complete && from <= offset && offset < to && to <= size) {
                return new ReceivedRange(from, to, size);
            }
        } else if (answer.header("Content-Range").isEmpty() && length.isPresent() && known.isPresent()) {
            long size = known.getAsLong();
            if (length.get() == Math.min(end, size) - offset) {
                return new ReceivedRange(offset, offset + length.get(), size);
            }
        }
        String wanted =
                end == Long.MAX_VALUE ? "from byte " + offset + " to the end" : "bytes " + offset + " to " + (end - 1);
        throw answer.malformed("a different range than " + wanted);
    }

    /** For a size of "*": a range that ends earlier than requested ends at the end of the blob. */
    private static long size(long to, long end, OptionalLong known) {
        return to < end ? known.orElse(to) : known.orElse(0);
    }

    /** Whether Content-Range covers only part of the blob, and Content-Length, if present, matches that range. */
    static boolean isLessThanAll(HttpAnswer answer) {
        Matcher header =
                CONTENT_RANGE.matcher(answer.header("Content-Range").orElse("").strip());
        if (!header.matches()) {
            return false;
        }
        String length = Long.toString(Long.parseLong(header.group(2)) + 1 - Long.parseLong(header.group(1)));
        return !length.equals(header.group(3))
                && answer.header("Content-Length").orElse(length).equals(length);
    }
}
