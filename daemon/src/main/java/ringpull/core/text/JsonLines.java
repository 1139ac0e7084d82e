package ringpull.core.text;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Turns the lines of standard error into one JSON object for each event. The logger prints a message, then its stack trace, and
 * then flushes. Not thread-safe.
 */
final class JsonLines {
    private static final Pattern MESSAGE = Pattern.compile("(ERROR|WARN|INFO|DEBUG|TRACE) (\\S+) - (.*)");

    private final InstantSource clock;
    private final Consumer<String> target;
    private final List<String> stackTrace = new ArrayList<>();
    private @Nullable ObjectNode pending;

    JsonLines(InstantSource clock, Consumer<String> target) {
        this.clock = clock;
        this.target = target;
    }

    void add(String line) {
        Matcher message = MESSAGE.matcher(line);
        if (message.matches()) {
            flush();
            pending = event(message.group(1).toLowerCase(Locale.ROOT), message.group(2), message.group(3));
        } else if (pending != null) {
            stackTrace.add(line);
        } else if (!line.isBlank()) {
            // A warning of the JVM, or the reason why the daemon cannot start.
            target.accept(event(line.startsWith("WARNING") ? "warn" : "error", "stderr", line)
                    .toString());
        }
    }

    private ObjectNode event(String level, String logger, String message) {
        return JsonNodeFactory.instance
                .objectNode()
                .put("time", clock.instant().truncatedTo(ChronoUnit.MILLIS).toString())
                .put("level", level)
                .put("logger", logger)
                .put("message", message);
    }

    /** Ends the current event. */
    void flush() {
        ObjectNode event = pending;
        if (event != null) {
            if (!stackTrace.isEmpty()) {
                event.put("exception", String.join("\n", stackTrace));
            }
            pending = null;
            stackTrace.clear();
            target.accept(event.toString());
        }
    }
}
