package ringpull;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import ringpull.core.config.Config;
import ringpull.core.config.ConfigException;
import ringpull.core.config.ConfigFile;
import ringpull.core.files.FileCheck;

/** Reports a configuration file that was edited after the daemon loaded it. Comments and layout do not count. */
final class ConfigWatch {
    private final Path file;
    private final Config loaded;
    private final boolean optional;
    private final FileCheck check = new FileCheck(this::compare);

    /** @param optional whether a missing file stands for the defaults */
    ConfigWatch(Path file, Config loaded, boolean optional) {
        this.file = file;
        this.loaded = loaded;
        this.optional = optional;
    }

    List<String> problems() {
        return check.problems();
    }

    private List<String> compare(Consumer<Path> input) {
        input.accept(file);
        try {
            Config written = optional && Files.notExists(file) ? ConfigFile.defaults() : ConfigFile.load(file);
            return written.equals(loaded)
                    ? List.of()
                    : List.of(file
                            + " was edited, and the daemon still uses the previous settings: run systemctl"
                            + " restart ringpull");
        } catch (ConfigException e) {
            return List.of(file + " can no longer be loaded (" + e.problems().getFirst()
                    + "): correct it, or the daemon will not start again");
        }
    }
}
