package ringpull.cli.inspect;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.PrintWriter;
import java.util.Locale;
import java.util.Map;
import ringpull.cli.common.Json;
import ringpull.cli.common.Text;
import ringpull.v1.Saved;
import ringpull.v1.SavingsReply;

/** The part of {@code ringpull status} that shows how much traffic the origins were spared. */
final class SavingsReport {
    private SavingsReport() {}

    static void print(SavingsReply savings, PrintWriter out) {
        print("saved on this node", savings.getNode(), out);
        if (savings.getNodes() > 1) {
            print("saved in the ring", savings.getRing(), out);
        }
        if (savings.getNodesCounted() < savings.getNodes()) {
            out.println(line("", "counted on " + savings.getNodesCounted() + " of " + savings.getNodes() + " nodes"));
        }
    }

    private static void print(String label, Saved saved, PrintWriter out) {
        out.println(line(label, "day:  " + text(saved.getDay())));
        out.println(line("", "week: " + text(saved.getWeek())));
    }

    private static String line(String label, String text) {
        return String.format(Locale.ROOT, "%-20s %s", label, text);
    }

    private static String text(Saved.Period period) {
        return (int) (100 * share(period)) + " % (" + Text.bytes(period.getServedBytes()) + " served, "
                + Text.bytes(period.getOriginBytes()) + " from origins)";
    }

    /** Never negative, although a node may download more than its own clients take. */
    private static double share(Saved.Period period) {
        long savedBytes = period.getServedBytes() - period.getOriginBytes();
        return savedBytes <= 0 ? 0 : (double) savedBytes / period.getServedBytes();
    }

    static ObjectNode json(SavingsReply savings) {
        ObjectNode json = Json.of(savings);
        Map.of("node", savings.getNode(), "ring", savings.getRing()).forEach((key, saved) -> {
            json.withObject("/" + key + "/day").put("share", share(saved.getDay()));
            json.withObject("/" + key + "/week").put("share", share(saved.getWeek()));
        });
        return json;
    }
}
