package ringpull.api.diagnose;

import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import ringpull.core.hash.Sha256;
import ringpull.v1.SpeedReply;

/** Names the stage that limits downloads from a member, and what would lift that limit. */
final class SpeedLimit {
    /** Headers and acknowledgements take the rest of a full link. */
    private static final double FULL_LINK = 0.8;

    /** If TLS alone is this many times faster than TCP, it is not the cause. */
    private static final long SPARE_CPU = 50;

    private static final Set<String> TRANSPORTS = Set.of("tcp", "rdma", "nvmeof");
    private static final Set<String> LOCAL = Set.of("hashing", "disk", "download_limit");

    private SpeedLimit() {}

    /** @param isUploadLimited whether the member has a rate limit */
    static SpeedReply of(String receiver, String node, List<SpeedReply.Stage> stages, boolean isUploadLimited) {
        SpeedReply.Builder reply = SpeedReply.newBuilder().setNode(node).addAllStages(stages);
        Comparator<SpeedReply.Stage> byRate = Comparator.comparingLong(SpeedReply.Stage::getBytesPerSecond);
        // Pulls prefer RDMA to TCP, even where it is slower.
        boolean usesRdma = measured(stages, Set.of("rdma")).findAny().isPresent();
        Optional<SpeedReply.Stage> transport = measured(stages, usesRdma ? Set.of("rdma", "nvmeof") : TRANSPORTS)
                .max(byRate);
        if (transport.isEmpty()) {
            return reply.setAdvice(
                            "no transport works: see ringpull status on both nodes. After a timeout, the link may be"
                                    + " slow or full: repeat when their downloads have ended")
                    .build();
        }
        SpeedReply.Stage slowest = Stream.concat(transport.stream(), measured(stages, LOCAL))
                .min(byRate)
                .orElseThrow();
        long rate = slowest.getBytesPerSecond();
        boolean fillsLink = slowest.getName().equals("tcp")
                && measured(stages, Set.of("link")).anyMatch(link -> rate >= FULL_LINK * link.getBytesPerSecond());
        String limit = slowest.getName();
        if (fillsLink) {
            limit = "link";
        } else if (isUploadLimited && TRANSPORTS.contains(limit)) {
            limit = "upload_limit";
        }
        boolean usesTls = stages.stream().anyMatch(stage -> stage.getName().equals("tls"));
        boolean hasSpareCpu = limit.equals("tcp")
                && measured(stages, Set.of("tls")).anyMatch(tls -> tls.getBytesPerSecond() > SPARE_CPU * rate);
        return reply.setLimit(limit)
                .setLimitBytesPerSecond(rate)
                .setAdvice(
                        hasSpareCpu
                                ? "the network between the nodes, or the load on " + node + ", limits TCP: check both"
                                : advice(limit, receiver, node, usesTls))
                .build();
    }

    private static Stream<SpeedReply.Stage> measured(List<SpeedReply.Stage> stages, Set<String> names) {
        return stages.stream().filter(stage -> names.contains(stage.getName()) && stage.getBytesPerSecond() > 0);
    }

    private static String advice(String limit, String receiver, String node, boolean usesTls) {
        return switch (limit) {
            case "download_limit" -> "raise [limits] download on " + receiver;
            case "upload_limit" -> node + " limits its uploads: raise [limits] upload there";
            case "disk" -> "set [node] state on " + receiver + " to a directory on a faster disk";
            case "hashing" ->
                Sha256.problem().isPresent()
                        ? "the slow Java hasher is in use: ringpull status on " + receiver + " shows the fix"
                        : "allow the daemon on " + receiver + " more CPU cores";
            case "link" -> "the link is full: set [peer] address to a faster network, or use [peer] rdma";
            case "tcp" ->
                "the CPU of either node or the network between them limits TCP: "
                        + (usesTls
                                ? "[peer] data = \"plain\" on " + node
                                        + " saves the encryption, if the network is trusted"
                                : "allow both daemons more CPU cores, or use [peer] rdma");
            case "rdma" ->
                "allow both daemons more CPU cores, or raise [peer] rdma_spin. If TCP is faster, remove [peer] rdma";
            default -> "set [nvmeof] fabric to \"rdma\" if the network has it, or use [peer] rdma";
        };
    }
}
