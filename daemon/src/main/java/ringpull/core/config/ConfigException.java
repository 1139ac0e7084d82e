package ringpull.core.config;

import java.io.IOException;
import java.util.List;

/** The configuration is invalid. Each problem is one line with the file, line number, key and expected value. */
public final class ConfigException extends IOException {
    private static final long serialVersionUID = 1;

    private final transient List<String> problems;

    public ConfigException(List<String> problems) {
        super(String.join("\n", problems));
        this.problems = List.copyOf(problems);
    }

    public List<String> problems() {
        return problems;
    }
}
