package ringpull.cli.pull;

import java.util.Optional;
import java.util.Set;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Json;
import ringpull.cli.pull.PullCommand.Placed;
import ringpull.core.blob.Reference;
import ringpull.v1.KeepRequest;
import ringpull.volume.pull.PullReport;

/** The option {@code --unpack} of {@code pull} and {@code pin}. */
final class SnapshotsOption {
    static final String REMAINS =
            "images are unpacked at their first start; for containerd, add --unpack to do that in advance";

    @Option(
            names = "--unpack",
            description =
                    "Also unpack images, so that containers start at once. Needs ringpull setup containerd --unpack.")
    private boolean unpack;

    private final long startMillis = System.currentTimeMillis();
    private boolean hasRemarked;

    boolean isWanted() {
        return unpack;
    }

    /** Runs before any download. */
    void check(ControlClient daemon, boolean hasDestination) throws CommandFailed {
        if (unpack && hasDestination) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE, "--unpack cannot be combined with --to, --into or --squashfs");
        }
        if (unpack && !daemon.isAdministrator()) {
            throw new CommandFailed(
                    ExitCode.FAILED, "only an administrator may use --unpack: leave it out, or use sudo");
        }
    }

    /** Follows a download to this node, and unpacks it if that is wanted. */
    Optional<Placed> after(ControlClient daemon, PullReport pull, boolean isPinned) throws CommandFailed {
        return unpack && pull.failed() == 0 ? keep(daemon, pull, isPinned) : Optional.empty();
    }

    /** The digests whose private copies the daemon may unpack after this download. */
    static Set<String> granted(PullReport pull) {
        return pull.contents().getUsedLogin() ? pull.arrived() : Set.of();
    }

    /** Says once for all names that unpacking remains. Call it before the summary, which scripts expect in the last line. */
    void remark(ControlCommand command, ControlClient daemon, PullReport pull) {
        boolean applies = pull.failed() == 0 && pull.contents().getIsContainerImage() && daemon.isAdministrator();
        if (applies && !unpack && !hasRemarked && !command.json()) {
            hasRemarked = true;
            command.out().println(REMAINS);
        }
    }

    /** Unpacks a name that this command has downloaded to this node. Returns empty if it is not a container image. */
    private Optional<Placed> keep(ControlClient daemon, PullReport pull, boolean isPinned) throws CommandFailed {
        String name = pull.image();
        if (name.isEmpty() || !(Reference.parse(name) instanceof Reference.Image image && image.isInRegistry())) {
            return Optional.empty();
        }
        KeepRequest request = KeepRequest.newBuilder()
                .setName(
                        pull.contents().getListedName().isEmpty()
                                ? name
                                : pull.contents().getListedName())
                .setVersion(pull.root())
                .addAllGranted(granted(pull))
                .setIsPinned(isPinned)
                .setSinceMs(startMillis)
                .build();
        var reply = daemon.keepUnpacked(request);
        String failure = reply.getDeclined();
        if (!failure.isEmpty()) {
            daemon.checkRunning();
        } else if (reply.getLayers() == 0) {
            return Optional.empty();
        }
        return Optional.of(new Placed(
                "unpack",
                Json.object().put("layers", reply.getLayers()).put("declined", failure),
                failure.isEmpty() ? "unpacked " + name + " for containerd" : "",
                failure));
    }
}
