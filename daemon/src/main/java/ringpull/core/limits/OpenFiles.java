package ringpull.core.limits;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The number of file descriptors that this process may have open. */
public final class OpenFiles {
    private static final Pattern LIMIT = Pattern.compile("Max open files +(\\d{1,18}) ");

    private OpenFiles() {}

    /** Returns {@link Long#MAX_VALUE} if the limit is unknown. */
    public static long limit() {
        try {
            Matcher found = LIMIT.matcher(Files.readString(Path.of("/proc/self/limits")));
            return found.find() ? Long.parseLong(found.group(1)) : Long.MAX_VALUE;
        } catch (IOException e) {
            return Long.MAX_VALUE;
        }
    }
}
