package ringpull.cli.content;

import java.time.Duration;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Json;
import ringpull.cli.common.MissedNodes;
import ringpull.cli.common.NameArgument;
import ringpull.cli.common.NodesOption;
import ringpull.cli.common.OtherNames;
import ringpull.cli.common.Table;
import ringpull.cli.common.Text;
import ringpull.core.text.MountPoints;
import ringpull.v1.ListReply;
import ringpull.v1.ListRequest;
import ringpull.v1.ListedMount;

/** {@code ringpull ls --mounts}. */
record MountList(ControlCommand command, NodesOption nodes) {
    int run(ControlClient daemon, ListRequest request) throws CommandFailed {
        ListReply reply = daemon.list(request);
        if (command.json()) {
            Json.print(command.out(), Json.of(reply).retain("total", "selected", "missed", "mounts"));
        } else {
            print(reply);
        }
        MissedNodes.print(reply.getMissedList(), command.err());
        if (reply.getMissedCount() > 0) {
            return ExitCode.ACTION_NEEDED;
        }
        if (request.getName().isEmpty() || reply.getTotal() > 0) {
            return ExitCode.DONE;
        }
        boolean isStored =
                daemon.list(request.toBuilder().clearMounts().build()).getTotal() > 0;
        if (!isStored) {
            command.err()
                    .println("ringpull: " + OtherNames.withTag(request.getName()) + " is not on " + nodes.anyNode());
        }
        return isStored ? ExitCode.DONE : ExitCode.NOT_FOUND;
    }

    private void print(ListReply reply) {
        Table table = new Table("NODE", "MOUNT", "NAME", "VERSION", "WAITED").hidingIfEmpty("NODE", "WAITED");
        for (ListedMount mount : reply.getMountsList()) {
            table.row(
                    nodes.isWanted() ? mount.getNode() : "-",
                    mount.getPod().isEmpty()
                            ? MountPoints.label(mount.getMountPoint())
                            : "volume " + mount.getVolume() + " of Pod " + mount.getNamespace() + "/" + mount.getPod(),
                    mount.getName(),
                    NameArgument.brief(mount.getVersion()),
                    mount.hasWaitedSeconds()
                            ? Text.age(Duration.ofSeconds(Math.round(mount.getWaitedSeconds())))
                            : "-");
        }
        table.print(command.out());
        if (reply.getTotal() > reply.getMountsCount()) {
            command.out().println((reply.getTotal() - reply.getMountsCount()) + " more are not shown");
        }
    }
}
