package ringpull.cli.pull;

import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.core.files.PathFilter;

/** The options that select files. */
public final class FilterOptions {
    @Option(
            names = "--include",
            paramLabel = "PATTERN",
            description =
                    "Of a model or a folder, take only the files whose paths match, such as '*.safetensors'. * also"
                            + " matches /. May be repeated.")
    private List<String> include = new ArrayList<>();

    @Option(
            names = "--exclude",
            paramLabel = "PATTERN",
            description =
                    "Leave out the files whose paths match, such as 'original/' or 'optimizer.*'. May be repeated.")
    private List<String> exclude = new ArrayList<>();

    public PathFilter filter() throws CommandFailed {
        try {
            return new PathFilter(include, exclude);
        } catch (IllegalArgumentException e) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, String.valueOf(e.getMessage()));
        }
    }
}
