package ringpull.cli.pull;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.core.blob.Reference;
import ringpull.core.files.TextFile;

/** The option {@code --file}, which reads further names from a file, and the names of a list that have failed. */
final class NamesOption {
    static final String HELP = "If one of several names fails, the command continues, and exits with code 1.";

    private static final int BYTES_MAX = 1 << 20;

    @Option(
            names = {"-f", "--file"},
            paramLabel = "FILE",
            description = "Also take the names in this file, one per line; \"#\" starts a comment.")
    private Optional<Path> file = Optional.empty();

    private final Map<String, String> locations = new HashMap<>();

    /** These outlast a restart of the daemon. The list may come from standard input, so it is read once. */
    private List<String> all = List.of();

    private final Set<String> failed = new HashSet<>();

    /** The file and line of a name, as a prefix for an error; empty if the name is not in the file. */
    String location(String name) {
        return locations.getOrDefault(name, "");
    }

    /** @throws CommandFailed if there is no name at all */
    List<String> with(List<String> typed) throws CommandFailed {
        if (all.isEmpty()) {
            all = read(typed);
        }
        return all;
    }

    /** Reports a name's failure, so that the command can continue. Throws it if there is no other name, or no daemon. */
    void skip(String name, CommandFailed failure, PrintWriter err) throws CommandFailed {
        if (all.size() == 1 || failure.exitCode() == ExitCode.NO_DAEMON) {
            throw failure;
        }
        failed.add(name);
        err.println("ringpull: " + location(name) + Reference.parse(name).withoutCredentials() + ": "
                + failure.getMessage());
    }

    boolean isSkipped(String name) {
        return failed.contains(name);
    }

    int skipped() {
        return failed.size();
    }

    void checkNoneSkipped() throws CommandFailed {
        if (!failed.isEmpty()) {
            throw new CommandFailed(ExitCode.FAILED, skipped() + " of " + all.size() + " names failed");
        }
    }

    private List<String> read(List<String> typed) throws CommandFailed {
        List<String> names = new ArrayList<>(typed);
        if (file.isPresent()) {
            try {
                List<String> lines =
                        TextFile.read(file.get(), BYTES_MAX).lines().toList();
                for (int i = 0; i < lines.size(); i++) {
                    String name = lines.get(i).replaceFirst("(^|\\s)#.*", "").strip();
                    if (!name.isEmpty()) {
                        names.add(name);
                        locations.putIfAbsent(name, file.get() + ":" + (i + 1) + ": ");
                    }
                }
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
