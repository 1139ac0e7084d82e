package ringpull.cli.inspect;

import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongFunction;
import java.util.stream.Stream;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.Json;
import ringpull.cli.common.MissedNodes;
import ringpull.cli.common.Table;
import ringpull.cli.common.Text;
import ringpull.core.text.HostList;
import ringpull.v1.FindingGroup;
import ringpull.v1.RingStatusQueryGrpc;
import ringpull.v1.RingStatusReply;
import ringpull.v1.RingStatusRequest;
import ringpull.v1.StoreUse;

/** Prints the fullest stores, and the problems of all nodes. The number of lines depends on the types of problems, and not on the size of the ring. */
final class RingReport {
    /** Details are left out to stay within this many lines. Every group is listed. */
    private static final int LINES_MAX = 36;

    private static final int STORES_MAX = 5;

    /** The blank line, the headings and the sum. */
    private static final int STORE_HEADING_LINES = 3;

    private static final int DETAILS_MAX = 3;
    private static final int NODES_CHARS_MAX = 100;
    private static final int DETAIL_NODES_CHARS_MAX = 40;

    private RingReport() {}

    /** Runs {@code status --everywhere}, and returns its exit code. */
    static int ask(ControlClient daemon, boolean isJson, PrintWriter out, PrintWriter err) throws CommandFailed {
        RingStatusReply ring = daemon.call(
                channel -> RingStatusQueryGrpc.newBlockingStub(channel).ask(RingStatusRequest.getDefaultInstance()));
        if (isJson) {
            Json.print(out, Json.of(ring));
        } else {
            print(ring, out, err);
        }
        return ring.getProblemsCount() + ring.getMissedCount() == 0 ? ExitCode.DONE : ExitCode.ACTION_NEEDED;
    }

    static void print(RingStatusReply ring, PrintWriter out, PrintWriter err) {
        out.println(ring.getNodesAnswered() + " of " + ring.getNodes() + " nodes answered; nodes with problems: "
                + (ring.getNodesWithProblems() == 0 ? "none" : ring.getNodesWithProblems()));
        printStores(ring.getStoresList(), out);
        print(ring.getProblemsList(), ring.getNotesList(), LINES_MAX - STORES_MAX - STORE_HEADING_LINES, out);
        out.flush();
        MissedNodes.printBriefly(ring.getMissedList(), err);
    }

    private static void printStores(List<StoreUse> stores, PrintWriter out) {
        if (stores.isEmpty()) {
            return;
        }
        Table table = new Table("STORE OF", "USED", "PINNED", "ALLOWED");
        stores.stream().limit(STORES_MAX).forEach(store -> addRow(store, table));
        if (stores.size() > STORES_MAX) {
            addRow(
                    StoreUse.newBuilder()
                            .setNode("all " + stores.size() + " (see --json)")
                            .setUsedBytes(stores.stream()
                                    .mapToLong(StoreUse::getUsedBytes)
                                    .sum())
                            .setPinnedBytes(stores.stream()
                                    .mapToLong(StoreUse::getPinnedBytes)
                                    .sum())
                            .setAllowedBytes(stores.stream()
                                    .mapToLong(StoreUse::getAllowedBytes)
                                    .sum())
                            .build(),
                    table);
        }
        out.println();
        table.print(out);
    }

    private static void addRow(StoreUse store, Table table) {
        LongFunction<String> withShare = bytes -> Text.bytes(bytes)
                + (store.getAllowedBytes() > 0
                        ? " (" + Math.round(100.0 * bytes / store.getAllowedBytes()) + " %)"
                        : "");
        table.row(
                store.getNode(),
                withShare.apply(store.getUsedBytes()),
                withShare.apply(store.getPinnedBytes()),
                Text.bytes(store.getAllowedBytes()));
    }

    static void print(List<FindingGroup> problems, List<FindingGroup> notes, PrintWriter out) {
        print(problems, notes, LINES_MAX, out);
    }

    private static void print(List<FindingGroup> problems, List<FindingGroup> notes, int linesMax, PrintWriter out) {
        List<String> lines = List.of();
        for (int details = DETAILS_MAX; details >= 0; details--) {
            lines = Stream.concat(
                            lines("Problems:", problems, details).stream(), lines("Notes:", notes, details).stream())
                    .toList();
            if (lines.size() <= linesMax) {
                break;
            }
        }
        lines.forEach(line -> out.println(Text.printable(line)));
    }

    private static List<String> lines(String heading, List<FindingGroup> groups, int detailsMax) {
        List<String> lines = new ArrayList<>(groups.isEmpty() ? List.of() : List.of("", heading));
        for (FindingGroup group : groups) {
            int count = group.getNodesCount();
            lines.add("  " + HostList.compress(group.getNodesList(), NODES_CHARS_MAX)
                    + (count == 1 ? "" : " (" + count + " nodes)") + ": " + group.getSummary());
            List<FindingGroup.Detail> details =
                    group.getDetailsList().stream().limit(detailsMax).toList();
            for (FindingGroup.Detail detail : details) {
                String nodes = detail.getNodesCount() == count
                        ? ""
                        : HostList.compress(detail.getNodesList(), DETAIL_NODES_CHARS_MAX) + ": ";
                lines.add("    - " + nodes + detail.getText());
            }
            int omitted = group.getDetailsCount() + group.getDetailsOmitted() - details.size();
            if (omitted > 0) {
                lines.add(lines.removeLast() + " (texts not shown: " + omitted + "; see --json)");
            }
        }
        return lines;
    }
}
