package ringpull.cli.common;

import java.io.PrintWriter;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import ringpull.core.text.HostList;
import ringpull.v1.MissedNode;

/** Prints the nodes that did not carry out a command, grouped by cause. */
public final class MissedNodes {
    /** Nodes with more different details than this share one line for their reason, with an example. */
    private static final int DETAILS_MAX = 3;

    private static final int BRIEF_CHARS_MAX = 400;

    private MissedNodes() {}

    public static void print(List<MissedNode> missed, PrintWriter err) {
        print(missed, Integer.MAX_VALUE, err);
    }

    /** Shortens the long lists of nodes whose names have no common pattern. */
    public static void printBriefly(List<MissedNode> missed, PrintWriter err) {
        print(missed, BRIEF_CHARS_MAX, err);
    }

    private static void print(List<MissedNode> missed, int charsMax, PrintWriter err) {
        missed.stream()
                .sorted(Comparator.comparing(MissedNode::getReason))
                .collect(Collectors.groupingBy(MissedNode::getReason, LinkedHashMap::new, Collectors.toList()))
                .forEach((reason, nodes) -> {
                    Map<String, List<MissedNode>> byDetail = nodes.stream()
                            .collect(Collectors.groupingBy(
                                    MissedNode::getDetail, LinkedHashMap::new, Collectors.toList()));
                    if (byDetail.size() <= DETAILS_MAX) {
                        byDetail.forEach((detail, some) -> print(some, reason, detail, charsMax, err));
                    } else {
                        MissedNode first = nodes.getFirst();
                        print(
                                nodes,
                                reason,
                                "for example " + first.getNode() + ": " + first.getDetail(),
                                charsMax,
                                err);
                    }
                });
    }

    /** Names the nodes that a removal has skipped. */
    public static void printLeft(List<String> nodes, PrintWriter err) {
        if (!nodes.isEmpty()) {
            err.println("ringpull: " + HostList.compress(nodes)
                    + ": not asked, because it has left after a drain: repeat this command if it returns");
        }
    }

    private static void print(List<MissedNode> nodes, String reason, String detail, int charsMax, PrintWriter err) {
        String names = HostList.compress(nodes.stream().map(MissedNode::getNode).toList(), charsMax);
        String count = nodes.size() == 1 ? "" : " (" + nodes.size() + " nodes)";
        err.println("ringpull: " + names + count + ": " + reason + ": " + detail);
    }
}
