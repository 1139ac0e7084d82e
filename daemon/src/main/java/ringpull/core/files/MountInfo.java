package ringpull.core.files;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A line of {@code /proc/PID/mountinfo}.
 *
 * @param device as {@code major:minor}
 * @param root the folder of the file system that appears at the mount point
 * @param readOnly whether this mount is read-only; other mounts of the file system may be writable
 * @param options those of the file system, with the kernel's escapes
 */
public record MountInfo(
        String device, String root, String point, boolean readOnly, String type, String source, String options) {
    /** The table of this process. */
    public static final Path OWN = Path.of("/proc/self/mountinfo");

    /** The kernel escapes only spaces, tabs, line feeds and backslashes. A source may be empty. */
    private static final Pattern LINE =
            Pattern.compile("(?s)\\d+ \\d+ (\\d+:\\d+) ([^ ]+) ([^ ]+) (r[ow]).*? - ([^ ]+) ([^ ]*) (.*)");

    private static final Pattern ESCAPE = Pattern.compile("\\\\([0-3][0-7]{2})");

    /** Bytes that are not UTF-8 are replaced, so that one odd path does not hide the other mounts. */
    public static List<MountInfo> read(Path table) throws IOException {
        return parse(new String(Files.readAllBytes(table), StandardCharsets.UTF_8));
    }

    public static List<MountInfo> parse(String table) {
        return Stream.of(table.split("\n", -1))
                .map(LINE::matcher)
                .filter(Matcher::matches)
                .map(line -> new MountInfo(
                        line.group(1),
                        unescape(line.group(2)),
                        unescape(line.group(3)),
                        line.group(4).equals("ro"),
                        line.group(5),
                        unescape(line.group(6)),
                        line.group(7)))
                .toList();
    }

    private static String unescape(String field) {
        return ESCAPE.matcher(field)
                .replaceAll(octal -> Matcher.quoteReplacement(Character.toString(Integer.parseInt(octal.group(1), 8))));
    }
}
