package ringpull.cli.join;

import java.nio.file.Path;
import java.util.List;

/** Thrown if the configuration uses syntax that cannot be edited automatically and must be changed by hand. */
public final class ManualEditRequired extends Exception {
    private static final long serialVersionUID = 1;

    private final transient List<String> lines;

    /** @param lines the lines that the user should write into the file */
    ManualEditRequired(Path file, List<String> lines) {
        super(file + " writes [ring] or [peer] in a form that this command cannot edit safely");
        this.lines = List.copyOf(lines);
    }

    public List<String> lines() {
        return lines;
    }
}
