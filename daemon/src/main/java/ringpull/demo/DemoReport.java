package ringpull.demo;

import com.fasterxml.jackson.core.JsonProcessingException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import ringpull.core.text.Mapper;

/**
 * The results of the demo.
 *
 * @param originBytes what the origin sent for the pulls through Ringpull
 * @param client {@code containerd} or {@code builtin}
 * @param took time from the start of the first pull to the end of the last
 * @param direct the same pulls without Ringpull; empty if they were left out
 * @param problems the failed checks; empty on success
 */
record DemoReport(
        List<Node> nodes,
        long imageBytes,
        long originBytes,
        String client,
        Duration took,
        Optional<Direct> direct,
        List<String> problems) {
    private static final String SUMMARY_ROW = "%-20s %9s %24s";

    DemoReport {
        nodes = List.copyOf(nodes);
        problems = List.copyOf(problems);
    }

    /** One node's pull, with the bytes that its daemon downloaded according to its metrics. */
    record Node(String name, Duration took, long originBytes, long peerBytes, boolean verified) {}

    /**
     * The pulls of all nodes at once without Ringpull.
     *
     * @param limitBytesPerSecond the registry's limit, which also applies to the pulls through Ringpull
     */
    record Direct(Duration took, long originBytes, long limitBytesPerSecond) {}

    boolean verified() {
        return nodes.stream().allMatch(Node::verified);
    }

    /** Returns a header line and one line per node. */
    List<String> table() {
        List<String> lines = new ArrayList<>();
        String row = "%-8s %9s %16s %16s   %s";
        lines.add(row.formatted("node", "seconds", "from the origin", "from peers", "verified"));
        for (Node node : nodes) {
            lines.add(row.formatted(
                    node.name,
                    seconds(node.took),
                    size(node.originBytes),
                    size(node.peerBytes),
                    node.verified ? "yes" : "NO"));
        }
        return lines;
    }

    /** Returns the seconds and the copies with Ringpull, and without it if that was measured. */
    List<String> summary() {
        List<String> lines = new ArrayList<>();
        lines.add(SUMMARY_ROW.formatted(
                nodes.size() + " nodes, " + size(imageBytes), "seconds", "copies from the origin"));
        direct.ifPresent(without -> lines.add(summaryRow("without Ringpull", without.took, without.originBytes)));
        lines.add(summaryRow("with Ringpull", took, originBytes));
        direct.ifPresent(without -> {
            lines.add("");
            lines.add(
                    "The demo itself limits its registry to " + rate(without.limitBytesPerSecond) + ", in both runs.");
            lines.add("The time that you save depends on the link to your own registry.");
        });
        return lines;
    }

    private String summaryRow(String way, Duration time, long bytes) {
        return SUMMARY_ROW.formatted(
                way, seconds(time), String.format(Locale.ROOT, "%.2f", bytes / (double) imageBytes));
    }

    /** Returns the report as one line of JSON. */
    String json() {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("nodes", nodes.size());
        fields.put("image_bytes", imageBytes);
        fields.put("origin_bytes", originBytes);
        fields.put("peer_bytes", nodes.stream().mapToLong(Node::peerBytes).sum());
        fields.put("verified", verified());
        fields.put("client", client);
        fields.put("seconds", took.toMillis() / 1000.0);
        direct.ifPresent(without -> {
            fields.put("direct_seconds", without.took.toMillis() / 1000.0);
            fields.put("direct_origin_bytes", without.originBytes);
            fields.put("origin_limit_bytes_per_second", without.limitBytesPerSecond);
        });
        try {
            return Mapper.JSON.writeValueAsString(fields);
        } catch (JsonProcessingException e) {
            throw new IllegalStateException("numbers and words are always JSON", e);
        }
    }

    static String seconds(Duration time) {
        return String.format(Locale.ROOT, "%.2f", time.toMillis() / 1000.0);
    }

    static String rate(long bytesPerSecond) {
        return bytesPerSecond * 8 / 1_000_000 + " Mbit/s";
    }

    static String size(long bytes) {
        return bytes < 1 << 20 ? bytes + " B" : String.format(Locale.ROOT, "%.1f MiB", bytes / (double) (1 << 20));
    }
}
