package ringpull.cli.doctor;

import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.Locale;
import java.util.stream.Stream;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.Json;
import ringpull.cli.common.Table;
import ringpull.cli.inspect.RingTraceReport;
import ringpull.v1.DiagnoseGrpc;
import ringpull.v1.SpeedReply;
import ringpull.v1.SpeedRequest;

/** {@code doctor --speed}. It is a class of its own, so that the rest of {@code doctor} loads no network code. */
final class SpeedReport {
    private SpeedReport() {}

    /** Returns the exit code. */
    static int run(Path socket, String node, boolean json, PrintWriter out) throws CommandFailed {
        SpeedReply reply;
        try (ControlClient daemon = ControlClient.open(socket)) {
            reply = daemon.call(channel -> DiagnoseGrpc.newBlockingStub(channel)
                    .speed(SpeedRequest.newBuilder().setNode(node).build()));
        }
        if (json) {
            Json.print(out, Json.of(reply));
        } else {
            out.println("from " + node + " to this node:");
            print(reply, out);
            out.println();
            out.println("from this node to " + node + ":");
            if (reply.getReverse().getStagesCount() > 0) {
                print(reply.getReverse(), out);
            } else {
                out.println(reply.getReverse().getAdvice());
            }
        }
        return Stream.of(reply, reply.getReverse())
                        .flatMap(one -> one.getStagesList().stream())
                        .anyMatch(SpeedReply.Stage::getFailed)
                ? ExitCode.ACTION_NEEDED
                : ExitCode.DONE;
    }

    private static void print(SpeedReply reply, PrintWriter out) {
        Table table = new Table("STAGE", "RATE", "GBIT/S", "NOTE");
        for (SpeedReply.Stage stage : reply.getStagesList()) {
            long rate = stage.getBytesPerSecond();
            table.row(
                    stage.getName(),
                    stage.getFailed() ? "failed" : RingTraceReport.rate(rate),
                    rate == 0 ? "-" : String.format(Locale.ROOT, "%.2f", rate / 125e6),
                    stage.getNote());
        }
        table.print(out);
        out.println();
        if (!reply.getLimit().isEmpty()) {
            out.println("limit: " + reply.getLimit() + ", at " + RingTraceReport.rate(reply.getLimitBytesPerSecond()));
        }
        out.println(reply.getAdvice());
    }
}
