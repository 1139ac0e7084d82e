package ringpull.cli.setup;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import ringpull.cli.common.Json;
import ringpull.core.config.Config;
import ringpull.host.setup.UncheckedPulls;

/** {@code ringpull setup containerd --clear-unchecked}. */
final class UncheckedReport {
    private final List<UncheckedPulls.Pull> pulls = new ArrayList<>();
    private long unnamed;

    /** Reads the verifier's list and the mirror's, and deletes them unless this is a dry run. */
    static void print(UncheckedPulls ofVerifier, Config config, boolean dryRun, boolean json, PrintWriter out)
            throws IOException {
        UncheckedReport report = new UncheckedReport();
        try {
            for (UncheckedPulls list :
                    List.of(ofVerifier, UncheckedPulls.ofMirror(config.node().state()))) {
                UncheckedPulls.Found found = dryRun ? list.read(config.policies()) : list.clear(config.policies());
                report.pulls.addAll(found.pulls());
                report.unnamed += found.unnamed();
            }
        } finally {
            // Also after an error, because the first list may be deleted already.
            report.pulls.sort(Comparator.comparing(UncheckedPulls.Pull::at));
            if (json) {
                Json.print(out, report.json());
            } else {
                report.pulls.forEach(pull -> out.println(pull.at() + "  " + pull.name() + "  " + pull.digest()));
            }
        }
        if (!json) {
            out.println("unchecked pulls" + (dryRun ? "" : " cleared") + ": " + (report.pulls.size() + report.unnamed)
                    + (report.unnamed == 0 ? "" : ", " + report.unnamed + " of them without a name"));
        }
    }

    private ObjectNode json() {
        ObjectNode json = Json.object();
        ArrayNode list = json.putArray("unchecked");
        pulls.forEach(pull -> list.addObject()
                .put("time", pull.at().toString())
                .put("name", pull.name())
                .put("digest", pull.digest()));
        return json.put("unnamed", unnamed);
    }
}
