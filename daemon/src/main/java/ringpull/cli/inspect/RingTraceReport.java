package ringpull.cli.inspect;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.PrintWriter;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.cli.common.Json;
import ringpull.cli.common.MissedNodes;
import ringpull.cli.common.Table;
import ringpull.cli.common.Text;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginReason;
import ringpull.core.text.HostList;
import ringpull.v1.DiagnoseGrpc;
import ringpull.v1.HoldersReply;
import ringpull.v1.RingTrace;
import ringpull.v1.TransfersRequest;

/** The result of {@code trace --everywhere}. Its text fits one screen for any number of nodes. */
public record RingTraceReport(HoldersReply content, RingTrace trace) {
    /** The request must fit into one message. */
    private static final int BLOBS_MAX = 4_096;

    private static final int LIST_CHARS_MAX = 60;

    static RingTraceReport ask(ControlClient daemon, HoldersReply content) throws CommandFailed {
        TransfersRequest.Builder request = TransfersRequest.newBuilder();
        traced(content)
                .forEach(blob -> request.addBlobs(Digest.parse(blob.getDigest()).word(0)));
        return new RingTraceReport(
                content,
                daemon.call(channel -> DiagnoseGrpc.newBlockingStub(channel).traceRing(request.build())));
    }

    /** Each blob once, the largest first. */
    private static Stream<HoldersReply.Blob> blobs(HoldersReply content) {
        return content.getBlobsList().stream()
                .filter(blob -> !blob.getDigest().isEmpty())
                .collect(Collectors.toMap(HoldersReply.Blob::getDigest, blob -> blob, (one, _) -> one))
                .values()
                .stream()
                .sorted(Comparator.comparingLong(HoldersReply.Blob::getSizeBytes)
                        .reversed());
    }

    private static Stream<HoldersReply.Blob> traced(HoldersReply content) {
        return blobs(content).limit(BLOBS_MAX);
    }

    /** 0 for a digest that no node has. */
    private long sizeBytes() {
        return traced(content).mapToLong(HoldersReply.Blob::getSizeBytes).sum();
    }

    ObjectNode json() {
        return Json.object()
                .put("image", content.getImage())
                .put("root", content.getRoot())
                .put("size_bytes", sizeBytes())
                .setAll(Json.of(trace));
    }

    void print(PrintWriter out) {
        out.println(content.getImage() + (content.getImage().isEmpty() ? "" : " is ") + content.getRoot());
        out.println("downloaded by " + trace.getNodesDownloaded() + " of " + trace.getNodesTotal() + " nodes: "
                + Text.bytes(trace.getPeerBytes()) + " from other nodes, " + Text.bytes(trace.getOriginBytes())
                + " from the origin" + (sizeBytes() == 0 ? "" : " (" + copies(trace.getOriginBytes()) + " copies)"));
        if (trace.getReasonsCount() > 0) {
            out.println();
            Table table = new Table("FROM THE ORIGIN", "BYTES", "COPIES", "READ BY", "WHY");
            for (RingTrace.Cause cause : trace.getReasonsList()) {
                table.row(
                        cause.getReason(),
                        Text.bytes(cause.getBytes()),
                        copies(cause.getBytes()),
                        HostList.compress(cause.getNodesList(), LIST_CHARS_MAX / 2),
                        why(cause.getReason(), cause.getHoldersList()));
            }
            table.print(out);
        }
        out.println();
        slowest("receivers", trace.getSlowestReceiversList(), trace.getMedianReceiverBytesPerSecond(), out);
        slowest("senders, per reader", trace.getSlowestSendersList(), trace.getMedianSenderBytesPerSecond(), out);
        if (trace.getWithoutDownloadCount() > 0) {
            out.println("no download (" + trace.getWithoutDownloadCount() + "): "
                    + HostList.compress(trace.getWithoutDownloadList(), 4 * LIST_CHARS_MAX));
            out.println("  These nodes had it already, did not need it, have restarted since, or bypassed Ringpull.");
        }
    }

    void warnings(PrintWriter err) {
        if (blobs(content).count() > BLOBS_MAX) {
            err.println("ringpull: only the " + BLOBS_MAX + " largest blobs are counted");
        }
        MissedNodes.print(trace.getMissedList(), err);
    }

    private static void slowest(String what, List<RingTrace.Rate> nodes, long median, PrintWriter out) {
        if (!nodes.isEmpty()) {
            out.println("slowest " + what + " (median " + rate(median) + "): "
                    + nodes.stream()
                            .map(node -> node.getNode() + " " + rate(node.getBytesPerSecond()))
                            .collect(Collectors.joining(", ")));
        }
    }

    private String copies(long bytes) {
        return sizeBytes() == 0 ? "-" : String.format(Locale.ROOT, "%.2f", (double) bytes / sizeBytes());
    }

    public static String rate(long bytesPerSecond) {
        return bytesPerSecond == 0 ? "-" : Text.bytes(bytesPerSecond) + "/s";
    }

    static String why(String reason, List<String> holders) {
        return OriginReason.meaning(reason).orElse("unknown to this release")
                + (holders.isEmpty() ? "" : " (" + HostList.compress(holders, LIST_CHARS_MAX) + ")");
    }
}
