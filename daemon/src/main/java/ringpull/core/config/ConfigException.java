package ringpull.core.config;

import java.io.IOException;
import java.util.List;

/** The configuration cannot be used. Each problem is one line that says file, line, key, and what would be right. */
public final class ConfigException extends IOException {
    private static final long serialVersionUID = 1;

    private final transient List<String> problems;

    ConfigException(List<String> problems) {
        super(String.join("\n", problems));
        this.problems = List.copyOf(problems);
    }

    public List<String> problems() {
        return problems;
    }
}
