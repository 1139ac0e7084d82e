package ringpull.cli.pull;

import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.volume.pull.PullTarget;

/** The option {@code --path} of {@code pull} and {@code mount}. */
final class PathOption {

    @Option(
            names = "--path",
            paramLabel = "FOLDER",
            defaultValue = "",
            description = "Of an image, take only the files in this folder, such as /models.")
    private String path = "";

    String path() {
        return path;
    }

    /** Gives the targets their path. An option that was ignored would download much more than the user asked for. */
    List<PullTarget> applyTo(List<PullTarget> targets, boolean writesFiles) throws CommandFailed {
        if (!path.isEmpty() && !writesFiles) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "--path needs --to");
        }
        List<PullTarget> selected = new ArrayList<>();
        for (PullTarget target : targets) {
            selected.add(target.withPath(path));
        }
        return selected;
    }
}
