package ringpull.cli.inspect;

import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Json;
import ringpull.cli.common.Table;
import ringpull.v1.RingOrderReply;

/** {@code ringpull ring}. */
@Command(
        name = "ring",
        header = "Show the order in which members are responsible for a digest.",
        description = {
            "Lists the nodes that would coordinate the download of a blob that no node has, in order. The first one is"
                + " called the home of the digest. Nodes with the same member list compute the same order. A node is"
                + " eligible once it has the full member list, until it leaves or is declared dead. The list is this"
                + " node's view; no other node is contacted.",
            "",
            "Exits with code 5 if no node is eligible yet."
        },
        footer = {
            "  ringpull ring sha256:4bc453b53cb3...",
            "",
            "Keys of --json: digest, eligible, members [name, id, state, rack, zone, weight, holds, self]"
        })
public final class RingCommand extends ControlCommand {
    @Parameters(paramLabel = "DIGEST", description = "sha256:<64 hex digits>.")
    private String digest = "";

    @Option(
            names = "--limit",
            paramLabel = "COUNT",
            defaultValue = "10",
            description = "How many members to list. Default: ${DEFAULT-VALUE}.")
    private int limit;

    @Override
    protected int ask(ControlClient daemon) throws CommandFailed {
        RingOrderReply reply = daemon.ringOrder(digest, limit);
        if (json()) {
            Json.print(out(), Json.of(reply));
        } else if (reply.getMembersCount() > 0) {
            Table table = new Table("RANK", "MEMBER", "ID", "STATE", "RACK/ZONE", "WEIGHT", "HOLDS BLOB");
            int rank = 0;
            for (RingOrderReply.Entry member : reply.getMembersList()) {
                rank++;
                table.row(
                        Integer.toString(rank),
                        member.getName() + (member.getSelf() ? "*" : ""),
                        MembersCommand.briefId(member.getId()),
                        member.getState(),
                        MembersCommand.place(member.getRack(), member.getZone()),
                        Integer.toString(member.getWeight()),
                        member.getHolds() ? "yes" : "no");
            }
            table.print(out());
            out().println(reply.getMembersCount() + " of " + reply.getEligible() + " eligible members");
        }
        if (reply.getMembersCount() == 0) {
            throw new CommandFailed(
                    ExitCode.NOT_FOUND,
                    "no member is eligible yet: a node becomes eligible a few seconds after it receives the full"
                            + " member list");
        }
        return ExitCode.DONE;
    }
}
