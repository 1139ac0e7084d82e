package ringpull.cli.pull;

import java.io.PrintWriter;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.NameArgument;
import ringpull.v1.NewestReply;
import ringpull.v1.NewestRequest;
import ringpull.volume.pull.PullTarget;

/** The option {@code --wait} of {@code ringpull pull}. */
final class WaitOption {
    @Option(names = "--wait", description = "First wait for a newer version of ring://NAME.")
    private boolean isWanted;

    /** The caller's version when the command began. The node may get a newer one before a restarted daemon is asked. */
    private @Nullable String had;

    /** Returns when the name has a version that the caller does not have. */
    void await(
            ControlClient daemon,
            List<PullTarget> targets,
            Function<String, Optional<String>> versionInFolder,
            PrintWriter err)
            throws CommandFailed {
        if (!isWanted) {
            return;
        }
        if (targets.size() != 1 || !targets.getFirst().isPublished()) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "--wait needs a single name of the form ring://NAME");
        }
        String name = targets.getFirst().reference().text();
        NewestRequest request = NewestRequest.newBuilder().setName(name).build();
        NewestReply first = daemon.newest(request);
        if (had == null) {
            had = versionInFolder.apply(name).orElse(first.getIsHere() ? first.getRoot() : "");
        }
        NewestRequest waiting = request.toBuilder().setOtherThan(had).build();
        String root = first.getRoot();
        if (root.isEmpty() || root.equals(had)) {
            err.println("ringpull: waiting for a "
                    + (root.isEmpty()
                            ? "first version of " + name
                            : "version of " + name + " after " + NameArgument.brief(root)));
            err.flush();
        }
        String reported = "";
        for (NewestReply reply = first;
                reply.getRoot().isEmpty() || reply.getRoot().equals(had);
                reply = daemon.newest(waiting)) {
            if (reported.isEmpty() && !reply.getDoubt().isEmpty()) {
                err.println("ringpull: this node may miss new versions: " + reply.getDoubt());
                err.flush();
            }
            reported = reply.getDoubt();
        }
    }
}
