package ringpull.cli;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Option;
import ringpull.core.files.TextFile;

/** The option {@code --file}, which reads further names to pull from a file. */
final class NamesOption {
    private static final int BYTES_MAX = 1 << 20;

    @Option(
            names = {"-f", "--file"},
            paramLabel = "FILE",
            description = "Also pull the names in this file, one per line; \"#\" starts a comment.")
    private Optional<Path> file = Optional.empty();

    /** @throws CommandFailed if there is no name at all */
    List<String> with(List<String> typed) throws CommandFailed {
        List<String> names = new ArrayList<>(typed);
        if (file.isPresent()) {
            try {
                TextFile.read(file.get(), BYTES_MAX)
                        .lines()
                        .map(line -> line.replaceFirst("(^|\\s)#.*", "").strip())
                        .filter(line -> !line.isEmpty())
                        .forEach(names::add);
            } catch (IOException e) {
                throw new CommandFailed(ExitCode.FAILED, String.valueOf(e.getMessage()));
            }
        }
        if (names.isEmpty()) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE,
                    file.map(empty -> empty + " names nothing").orElse("name an image or a model, or a file with -f"));
        }
        return names;
    }
}
