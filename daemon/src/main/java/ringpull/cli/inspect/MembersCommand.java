package ringpull.cli.inspect;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.PrintWriter;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Json;
import ringpull.cli.common.MissedNodes;
import ringpull.cli.common.NodesOption;
import ringpull.cli.common.Table;
import ringpull.cli.common.Text;
import ringpull.core.text.HostList;
import ringpull.v1.ForgetReply;
import ringpull.v1.ForgetRequest;
import ringpull.v1.MembersReply;

/** {@code ringpull members}. */
@Command(
        name = "members",
        header = "List the members of the ring and their problems.",
        description = {
            "Lists every node that this node knows. This node comes first and is marked with a star. The columns show"
                + " each node's state (alive, suspect, dead, left), its health (from 0, healthy, to 8, very slow), its"
                + " rack and zone, its addresses with the control port and the data port, its transports and protocol"
                + " features (such as swarm and private), the number of blobs that it announces, when it started, when"
                + " it was last heard from, its version (a dash for releases that do not announce it), and its"
                + " problems. The list is this node's view; no other node is contacted.",
            "",
            "A node is \"quarantined\" if it signed a statement about a blob that failed verification. Until the time"
                + " shown, this node neither downloads from it nor trusts it. A node is \"lowered\" if it sent wrong"
                + " or damaged data, or sent nearly nothing while the registry was faster. This node then prefers"
                + " other nodes. The evidence is in audit.log in the state directory. Each node decides"
                + " independently.",
            "",
            "Other nodes avoid reading from a node that is marked \"paused\" (see ringpull pause) or \"pressure\" (its"
                + " host is short of CPU, memory or I/O). A \"cordoned\" node is read as usual, but gets no copies.",
            "",
            "If this node could not connect to another node, the problem names the address and the port to open.",
            "",
            "The table is followed by the problems that the nodes announce, grouped by type, and by notes on slow"
                    + " nodes and on rate limits that delay transfers. ringpull status --everywhere adds the details."
        },
        footer = {
            "  ringpull members",
            "  ringpull members --forget node-7",
            "  ringpull members --json | jq '.members[] | select(.problems != [])'",
            "",
            "Keys of --json: total, members [name, id, state, health, eligible, epoch, rack, zone, addresses,"
                + " control_port, data_port, transports, blobs, last_heard_age_seconds, accusers, problem, standing,"
                + " standing_reason, standing_until, self, version, restraint, problems, notes], problems and notes"
                + " [id, summary, nodes, details [text, nodes], details_omitted]. With --forget: forgotten, "
                    + NodesOption.MISSED_KEYS
        })
public final class MembersCommand extends ControlCommand {
    private static final int ID_CHARS = 8;

    @Option(
            names = "--forget",
            paramLabel = "NODE",
            description =
                    "Tell all nodes that a dead or stopped node will not return. Commands for several nodes then no"
                            + " longer fail because it does not answer. Also takes a host list, such as gpu[01-04]. The"
                            + " node can still join again.")
    private @Nullable String forgotten;

    @Override
    protected int ask(ControlClient daemon) throws CommandFailed {
        if (forgotten != null) {
            return forget(daemon, forgotten);
        }
        MembersReply members = daemon.members();
        if (json()) {
            Json.print(out(), json(members));
        } else {
            print(members, out());
            RingReport.print(members.getProblemsList(), members.getNotesList(), out());
        }
        return ExitCode.DONE;
    }

    private int forget(ControlClient daemon, String nodes) throws CommandFailed {
        ForgetReply reply =
                daemon.forget(ForgetRequest.newBuilder().setNodes(nodes).build());
        if (json()) {
            Json.print(out(), Json.of(reply));
        } else {
            out().println("forgot " + HostList.compress(reply.getForgottenList()));
        }
        MissedNodes.print(reply.getMissedList(), err());
        return reply.getMissedCount() == 0 ? ExitCode.DONE : ExitCode.FAILED;
    }

    public static void print(MembersReply members, PrintWriter out) {
        Table table = new Table(
                "NAME",
                "ID",
                "STATE",
                "HEALTH",
                "RACK/ZONE",
                "ADDRESSES",
                "TRANSPORTS",
                "BLOBS",
                "STARTED",
                "LAST HEARD",
                "VERSION",
                "PROBLEM");
        for (MembersReply.Entry member : members.getMembersList()) {
            table.row(
                    member.getName() + (member.getSelf() ? "*" : ""),
                    briefId(member.getId()),
                    member.getState() + (member.getRestraint().isEmpty() ? "" : " (" + member.getRestraint() + ")"),
                    Integer.toString(member.getHealth()),
                    place(member.getRack(), member.getZone()),
                    String.join(",", member.getAddressesList()) + " :" + member.getControlPort() + " :"
                            + member.getDataPort(),
                    Text.orDash(String.join(",", member.getTransportsList())),
                    Integer.toString(member.getBlobs()),
                    Text.age(age(member.getEpoch())) + " ago",
                    member.getSelf() ? "-" : Text.age(Duration.ofMillis(member.getLastHeardAgeMs())) + " ago",
                    Text.orDash(member.getVersion()),
                    Text.orDash(problem(member)));
        }
        table.print(out);
        if (members.getTotal() > members.getMembersCount()) {
            out.println((members.getTotal() - members.getMembersCount()) + " more members are not shown");
        }
    }

    private static Duration age(long epochMillis) {
        long now = InstantSource.system().millis();
        return Duration.ofMillis(Math.max(0, now - epochMillis));
    }

    /** Describes the member's problems, including which members suspect it. */
    private static String problem(MembersReply.Entry member) {
        List<String> problems = new ArrayList<>();
        if (!member.getStanding().isEmpty()) {
            problems.add(member.getStanding() + " until " + until(member) + ": " + member.getStandingReason());
        }
        if (member.getAccusersCount() > 0) {
            problems.add("did not answer " + String.join(", ", member.getAccusersList()));
        }
        if (!member.getProblem().isEmpty()) {
            problems.add(member.getProblem());
        }
        if (problems.isEmpty()) {
            Stream.concat(member.getProblemsList().stream(), member.getNotesList().stream())
                    .filter(id -> !id.equals(member.getState()) && !id.equals(member.getRestraint()))
                    .filter(id -> !id.equals("not-announced"))
                    .forEach(problems::add);
        }
        return String.join("; ", problems);
    }

    private static Instant until(MembersReply.Entry member) {
        return Instant.ofEpochMilli(member.getStandingUntilMs()).truncatedTo(ChronoUnit.SECONDS);
    }

    static String briefId(String id) {
        return id.length() <= ID_CHARS ? id : id.substring(0, ID_CHARS);
    }

    static String place(String rack, String zone) {
        return rack.isEmpty() && zone.isEmpty() ? "-" : Text.orDash(rack) + "/" + Text.orDash(zone);
    }

    private static ObjectNode json(MembersReply members) {
        ObjectNode json = Json.of(members);
        for (int i = 0; i < members.getMembersCount(); i++) {
            MembersReply.Entry member = members.getMembers(i);
            String until = member.getStanding().isEmpty() ? "" : until(member).toString();
            json.withObject("/members/" + i).put("standing_until", until);
        }
        return json;
    }
}
