package ringpull.cli.pull;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;
import java.util.Locale;
import java.util.function.ToLongFunction;
import ringpull.cli.common.Json;
import ringpull.cli.common.Text;
import ringpull.core.blob.Source;
import ringpull.v1.ImagePullEvent;
import ringpull.volume.pull.PullReport;
import ringpull.volume.pull.PullTarget;

/** Formats the outcome of a pull. */
record PullSummary(PullTarget target, PullReport report, double seconds) {
    /** The daemon gets only a signed URL for a file in S3, so it reports no name. */
    private String name() {
        return target.listedBytes().isPresent() ? target.name() : report.image();
    }

    /** Where the bytes of one or more targets came from. */
    record Bytes(long peer, long origin, long reused, long here) {
        static final Bytes NONE = new Bytes(0, 0, 0, 0);

        Bytes plus(Bytes more) {
            return new Bytes(peer + more.peer, origin + more.origin, reused + more.reused, here + more.here);
        }

        String line(String what, double seconds, String originName) {
            return String.format(
                    Locale.ROOT,
                    "%s in %.1f s: %s from other nodes, %s from %s, %s%s already here",
                    what,
                    seconds,
                    Text.bytes(peer),
                    Text.bytes(origin),
                    originName,
                    reused == 0 ? "" : Text.bytes(reused) + " reused from older versions, ",
                    Text.bytes(here));
        }
    }

    Bytes bytes() {
        return new Bytes(
                sum(ImagePullEvent.Blob::getPeerBytes),
                sum(ImagePullEvent.Blob::getOriginBytes),
                sum(ImagePullEvent.Blob::getReusedBytes),
                sum(PullSummary::bytesHere));
    }

    String version() {
        return name().isEmpty() ? report.root() : Text.printable(name()) + " is " + report.root();
    }

    String sums() {
        return bytes().line(target.isFile() ? "1 file" : report.total(), seconds, origin());
    }

    private String origin() {
        if (report.isList()) {
            return "the hub";
        }
        return Source.ofWire(report.contents().getRepository())
                        .flatMap(Source::known)
                        .isPresent()
                ? "the registry"
                : "the server";
    }

    private long sum(ToLongFunction<ImagePullEvent.Blob> figure) {
        return report.blobs().stream().mapToLong(figure).sum();
    }

    /** Includes bytes of a downloaded blob that an earlier pull had left, or that this node had read for other members. */
    private static long bytesHere(ImagePullEvent.Blob blob) {
        return switch (blob.getState()) {
            case HERE -> blob.getSizeBytes();
            case DONE ->
                Math.max(0, blob.getSizeBytes() - blob.getPeerBytes() - blob.getOriginBytes() - blob.getReusedBytes());
            case WAITING, RUNNING, SKIPPED, FAILED, UNRECOGNIZED -> 0;
        };
    }

    ObjectNode json() {
        ObjectNode json = Json.of(report.result())
                .put("image", name())
                .put("failed", report.failed())
                .put("seconds", seconds)
                .put("bytes_from_peers", sum(ImagePullEvent.Blob::getPeerBytes))
                .put("bytes_from_origin", sum(ImagePullEvent.Blob::getOriginBytes))
                .put("bytes_reused", sum(ImagePullEvent.Blob::getReusedBytes))
                .put("bytes_here", sum(PullSummary::bytesHere));
        ArrayNode list = json.putArray("blobs");
        report.blobs().forEach(blob -> list.add(withoutProgress(blob)));
        return json;
    }

    private static ObjectNode withoutProgress(ImagePullEvent.Blob blob) {
        ObjectNode json = Json.of(blob);
        json.remove(List.of("received_bytes", "reason"));
        return json;
    }
}
