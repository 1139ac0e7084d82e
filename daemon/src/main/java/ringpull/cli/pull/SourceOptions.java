package ringpull.cli.pull;

import com.google.common.base.Suppliers;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.BucketOption;
import ringpull.cli.common.ControlCommand;
import ringpull.core.blob.Reference;
import ringpull.core.files.PathFilter;
import ringpull.v1.ResolveRequest;
import ringpull.volume.pull.BucketLister;
import ringpull.volume.pull.PullRequests;

/** The options of {@code pull}, {@code pin} and {@code mount} that say what to take from a source. */
final class SourceOptions {
    @Option(
            names = "--platform",
            paramLabel = "OS/ARCH[/VARIANT]",
            defaultValue = "",
            description =
                    "Which image or artifact of a multi-platform index, such as linux/arm64. The store can also take"
                            + " all. Default: the daemon's platform.")
    private String platform = "";

    @Mixin
    private FilterOptions selection = new FilterOptions();

    @Mixin
    private BucketOption buckets = new BucketOption();

    private @Nullable PullRequests requests;

    /** The token is read at most once. */
    PullRequests requests(ControlCommand command, Map<String, String> environment) throws CommandFailed {
        if (requests == null) {
            requests = new PullRequests(
                    ResolveRequest.newBuilder().setPlatform(platform).build(),
                    filter(),
                    Suppliers.memoize(() -> command.hubToken(environment)));
        }
        return requests;
    }

    BucketLister lister(Map<String, String> environment) {
        return buckets.lister(environment);
    }

    PathFilter filter() throws CommandFailed {
        return selection.filter();
    }

    /** Throws if the patterns would be ignored, or if one of them was taken for a name. */
    void checkAppliesTo(List<String> names, boolean writesFiles) throws CommandFailed {
        if (filter().selectsAll()) {
            return;
        }
        boolean applies = false;
        for (String name : names) {
            Reference reference = writesFiles ? Reference.parse(name) : Reference.parseName(name);
            if (!reference.hasScheme() && (name.contains("*") || name.endsWith("/"))) {
                throw new CommandFailed(
                        ExitCode.WRONG_USAGE, "each pattern needs its own --include or --exclude: " + name);
            }
            if (reference instanceof Reference.Published) {
                throw new CommandFailed(
                        ExitCode.WRONG_USAGE,
                        "--include and --exclude do not apply to " + name
                                + ", which is always pulled whole: name it in a command without them");
            }
            applies |= reference instanceof Reference.Model
                    || reference instanceof Reference.Bucket
                    || reference instanceof Reference.Shared;
        }
        if (!applies) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE,
                    "--include and --exclude need a model, hf://org/model, or a folder of a bucket or a share, such as"
                            + " s3://bucket/folder/"
                            + (writesFiles ? ". For an image, use --path" : ""));
        }
    }
}
