package ringpull.cli.setup;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.Json;
import ringpull.cli.common.MirrorOption;
import ringpull.host.containerd.ContentClient;
import ringpull.host.containerd.IngestRepair;
import ringpull.host.containerd.IngestRepair.Finding;

/** {@code ringpull repair containerd}. */
@Command(
        name = "containerd",
        header = "Discard containerd's damaged partial downloads. Needs root.",
        description = {
            "When a pull is interrupted, containerd keeps what it received of a blob for a day, and the next"
                    + " pull continues from there. If one byte of that is wrong, every further pull of the blob fails"
                    + " with \"unexpected commit digest\", even from a good source.",
            "",
            "This command finds such partial downloads, which containerd calls ingests, in all namespaces"
                    + " and aborts them. The next pull then starts from the beginning. Complete ingests are hashed."
                    + " Incomplete ones are compared with verified data from the daemon on this node.",
            "",
            "The command needs root because containerd's socket and files belong to root. It changes nothing"
                    + " else. An ingest that could not be compared is kept. In that case the command exits with code"
                    + " 3, as --dry-run does if there is something to abort."
        },
        footer = {
            "  sudo ringpull repair containerd --dry-run",
            "  sudo ringpull repair containerd",
            "",
            "Keys of --json: ingests [namespace, ref, offset, total, finding (sound, poisoned,"
                    + " not_compared), aborted, detail]"
        })
public final class RepairContainerdCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Option(
            names = "--address",
            paramLabel = "SOCKET",
            defaultValue = "/run/containerd/containerd.sock",
            description = "containerd's socket. Default: ${DEFAULT-VALUE}.")
    private Path address = Path.of("/run/containerd/containerd.sock");

    @Option(
            names = "--root",
            paramLabel = "DIRECTORY",
            defaultValue = "/var/lib/containerd",
            description = "containerd's root directory. Default: ${DEFAULT-VALUE}.")
    private Path root = Path.of("/var/lib/containerd");

    @Mixin
    private MirrorOption mirror = new MirrorOption();

    @Option(names = "--dry-run", description = "Abort nothing. Only print what would be aborted.")
    private boolean dryRun;

    @Option(names = "--json", description = "Print the result as one line of JSON. The keys are listed below.")
    private boolean json;

    @Override
    public Integer call() throws IOException, InterruptedException {
        List<IngestRepair.Result> results;
        try (ContentClient containerd = ContentClient.open(address)) {
            results = new IngestRepair(containerd, root, mirror.url()).run(dryRun);
        }
        PrintWriter out = spec.commandLine().getOut();
        if (json) {
            Json.print(out, json(results));
        } else {
            print(results, out);
        }
        boolean more = results.stream()
                .anyMatch(result -> result.finding() == Finding.NOT_COMPARED
                        || (result.finding() == Finding.POISONED && !result.aborted()));
        return more ? ExitCode.ACTION_NEEDED : ExitCode.DONE;
    }

    private static void print(List<IngestRepair.Result> results, PrintWriter out) {
        for (IngestRepair.Result result : results) {
            String name = result.ingest().namespace() + "/" + result.ingest().ref();
            switch (result.finding()) {
                case SOUND -> out.println("sound: " + name);
                case POISONED ->
                    out.println(
                            (result.aborted() ? "poisoned, aborted: " : "poisoned: ") + name + ": " + result.detail());
                case NOT_COMPARED -> out.println("not compared: " + name + ": " + result.detail());
            }
        }
        if (results.isEmpty()) {
            out.println("nothing to repair: containerd has no ingests");
        }
    }

    public static ObjectNode json(List<IngestRepair.Result> results) {
        ObjectNode json = Json.object();
        ArrayNode list = json.putArray("ingests");
        for (IngestRepair.Result result : results) {
            list.addObject()
                    .put("namespace", result.ingest().namespace())
                    .put("ref", result.ingest().ref())
                    .put("offset", result.ingest().offset())
                    .put("total", result.ingest().total())
                    .put("finding", result.finding().name().toLowerCase(Locale.ROOT))
                    .put("aborted", result.aborted())
                    .put("detail", result.detail());
        }
        return json;
    }
}
