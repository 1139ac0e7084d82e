package ringpull.cli.content;

import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.core.files.PathFilter;

/** The options of {@code ringpull add} that select files. */
final class FilterOptions {
    @Option(
            names = "--include",
            paramLabel = "PATTERN",
            description = "Add only the files whose paths below the folder match, such as '*.safetensors'. * also"
                    + " matches /. May be repeated.")
    private List<String> include = new ArrayList<>();

    @Option(
            names = "--exclude",
            paramLabel = "PATTERN",
            description = "Leave out the files whose paths match, such as 'optimizer.*'. May be repeated.")
    private List<String> exclude = new ArrayList<>();

    PathFilter filter() throws CommandFailed {
        try {
            return new PathFilter(include, exclude);
        } catch (IllegalArgumentException e) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, String.valueOf(e.getMessage()));
        }
    }
}
