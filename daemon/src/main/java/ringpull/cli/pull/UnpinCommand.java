package ringpull.cli.pull;

import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Json;
import ringpull.cli.common.MissedNodes;
import ringpull.cli.common.NameArgument;
import ringpull.cli.common.NodesOption;
import ringpull.cli.common.OtherNames;
import ringpull.core.blob.Reference;
import ringpull.core.text.HostList;
import ringpull.v1.PinRequest;
import ringpull.v1.ReleaseOnReply;
import ringpull.v1.ReleaseOnRequest;

/** {@code ringpull unpin}. */
@Command(
        name = "unpin",
        header = "Let pinned content be evicted again.",
        description = {
            "Releases the pins that ringpull pin and ringpull add --pin have set on this node, for every version of"
                    + " the name. The content stays until its space is needed, or until ringpull rm removes it.",
            "",
            "The copies that a ring:// name keeps are released only with --everywhere, or in a ring of one node. The"
                    + " name still resolves while any node has the files.",
            "",
            "Exits with code 5 if the name is not pinned. With --everywhere or --on, exits with code 1 if a node did"
                    + " not answer, or has pinned the content only for [prefetch] or a mount."
        },
        footer = {
            "  ringpull unpin hf://Qwen/Qwen3-8B",
            "  ringpull unpin --on gpu=h100 registry.example/team/image:tag",
            "",
            "Keys of --json: entries [name, version, size_bytes, blobs]; with --everywhere or --on also nodes (that"
                    + " had a pin), left (that have left after a drain), "
                    + NodesOption.MISSED_KEYS
        })
public final class UnpinCommand extends ControlCommand {
    @Parameters(paramLabel = "NAME", description = NameArgument.HELP)
    private String name = "";

    @Mixin
    private NodesOption nodes = new NodesOption();

    @Override
    protected int ask(ControlClient daemon) throws CommandFailed {
        OtherNames others = new OtherNames(daemon, nodes, entry -> entry.getPinnedByCount() > 0);
        Optional<String> keptFiles = others.underPath(NameArgument.of(name));
        int exitCode = nodes.isWanted() ? askNodes(daemon) : askThisNode(daemon);
        if (exitCode == ExitCode.NOT_FOUND && keptFiles.isEmpty()) {
            err().println("ringpull: "
                    + OtherNames.withTag(Reference.parse(name).withoutCredentials())
                    + " is not pinned on " + nodes.anyNode() + ": see ringpull ls" + NameArgument.hint(daemon, name)
                    + nodes.pathHint(name));
        }
        keptFiles
                .or(() -> others.inRepository(name, exitCode != ExitCode.NOT_FOUND))
                .ifPresent(kept -> err().println("ringpull: " + kept));
        return exitCode;
    }

    private int askThisNode(ControlClient daemon) throws CommandFailed {
        PinRequest request =
                PinRequest.newBuilder().setName(NameArgument.of(name)).build();
        try {
            PinCommand.print(this, "unpinned", daemon.release(request));
            return ExitCode.DONE;
        } catch (CommandFailed e) {
            if (e.exitCode() == ExitCode.NOT_FOUND) {
                return ExitCode.NOT_FOUND;
            }
            throw e.with(NameArgument.hint(daemon, name));
        }
    }

    private int askNodes(ControlClient daemon) throws CommandFailed {
        ReleaseOnRequest request = ReleaseOnRequest.newBuilder()
                .setName(NameArgument.of(name))
                .setOn(nodes.selector())
                .build();
        ReleaseOnReply reply = daemon.release(request);
        if (json()) {
            Json.print(out(), Json.of(reply).without("notes"));
        } else if (reply.getNodesCount() > 0) {
            reply.getEntriesList().forEach(entry -> out().println(PinCommand.line("unpinned", entry)));
            out().println("on " + reply.getNodesCount() + (reply.getNodesCount() == 1 ? " node: " : " nodes: ")
                    + HostList.compress(reply.getNodesList()));
        }
        reply.getNotesList().forEach(note -> err().println("ringpull: " + note));
        MissedNodes.print(reply.getMissedList(), err());
        MissedNodes.printLeft(reply.getLeftList(), err());
        if (reply.getMissedCount() == 0 && reply.getNodesCount() == 0) {
            return ExitCode.NOT_FOUND;
        }
        return reply.getMissedCount() == 0 ? ExitCode.DONE : ExitCode.FAILED;
    }
}
