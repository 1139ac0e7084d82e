package ringpull.cli.inspect;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.cluster.health.Finding;
import ringpull.cluster.health.FindingGroups;
import ringpull.cluster.health.LargeRing;
import ringpull.core.text.ProblemType;
import ringpull.v1.RingStatusReply;

class RingReportTest {
    private static List<String> lines(FindingGroups groups) {
        StringWriter out = new StringWriter();
        RingReport.print(groups.problems(), groups.notes(), new PrintWriter(out));
        return out.toString().lines().toList();
    }

    @Test
    void eachTypeOfProblemHasOneLine() {
        List<String> lines = lines(LargeRing.troubled().health().groups());

        assertThat(lines)
                .hasSize(11)
                .contains(
                        "  node-[0401-0440] (40 nodes): the node is dead",
                        "  node-0077: containerd bypasses Ringpull: it is not set up",
                        "  node-[0801-0808] (8 nodes): [limits] upload delays transfers",
                        "  node-0613: other nodes found the node much slower than other sources",
                        "    - found slow by node-[0002-0004]")
                .anyMatch(line -> line.endsWith(" more (50 nodes): an entry of [prefetch] is missing"));
    }

    @Test
    void theStatusOfAThousandNodesFitsOnOneScreen() {
        FindingGroups groups = new FindingGroups();
        RingStatusReply.Builder ring = RingStatusReply.newBuilder();
        for (int node = 0; node < 1_000; node++) {
            String name = "pool-" + Integer.toHexString(node * 1_000_003) + "x";
            groups.add(name, List.of(Finding.of(List.of(ProblemType.values()).get(node % 8), "text " + node)));
            if (node % 2 == 0) {
                ring.addStoresBuilder()
                        .setNode(name)
                        .setUsedBytes(768)
                        .setPinnedBytes(512)
                        .setAllowedBytes(1_024);
            } else {
                ring.addMissedBuilder().setNode(name).setReason("unreachable").setDetail("it is dead");
            }
        }
        StringWriter text = new StringWriter();

        RingReport.print(ring.addAllProblems(groups.problems()).build(), new PrintWriter(text), new PrintWriter(text));

        assertThat(text.toString().replaceAll(" +", " ").lines())
                .hasSizeLessThan(40)
                .allMatch(line -> line.length() < 600)
                .contains(
                        "pool-0x 768 B (75 %) 512 B (50 %) 1.0 KiB",
                        "all 500 (see --json) 375.0 KiB (75 %) 250.0 KiB (50 %) 500.0 KiB")
                .anyMatch(line -> line.startsWith("ringpull: pool-") && line.contains("more (500 nodes): unreachable"));
    }

    @Test
    void aThousandDifferentTextsFitOnOneScreen() {
        FindingGroups groups = new FindingGroups();
        for (int node = 0; node < 1_000; node++) {
            groups.add(
                    "node-" + node,
                    List.of(Finding.of(List.of(ProblemType.values()).get(node % 12), "text \033" + node)));
        }

        assertThat(lines(groups))
                .hasSize(2 + 12 * 2)
                .allMatch(line -> line.length() < 220 && !line.contains("\033"))
                .anyMatch(line -> line.endsWith("(texts not shown: 83; see --json)"));
    }
}
