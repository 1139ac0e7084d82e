package ringpull.origin.hub;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A Content-Range header that states the size of the whole file.
 *
 * @param end the offset after the last byte
 */
public record ContentRange(long offset, long end, long sizeBytes) {
    private static final Pattern FORM = Pattern.compile("bytes[ =:]*([0-9]{1,18})-([0-9]{1,18})/([0-9]{1,18})");

    /** Empty if the header has another form. */
    public static Optional<ContentRange> parse(String header) {
        Matcher range = FORM.matcher(header.strip());
        return range.matches()
                ? Optional.of(new ContentRange(
                        Long.parseLong(range.group(1)),
                        Long.parseLong(range.group(2)) + 1,
                        Long.parseLong(range.group(3))))
                : Optional.empty();
    }
}
