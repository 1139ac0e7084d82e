package ringpull.api.control;

import java.util.List;
import java.util.Locale;
import java.util.Map;
import ringpull.catalog.signature.Signatures;
import ringpull.cluster.ring.Membership.MemberState;
import ringpull.cluster.ring.Membership.Status;
import ringpull.core.metrics.PublicProblem;
import ringpull.jobs.prefetch.Prefetched;
import ringpull.store.BlobStore;
import ringpull.store.Capacity;
import ringpull.v1.StatusReply;

/** Builds the reply to {@code status}. */
final class StatusAnswer {

    private StatusAnswer() {}

    /** For an ordinary user. {@link UserCalls} removes the fields that name content. */
    static StatusReply of(ControlServer.Sources sources, List<PublicProblem> problems) {
        return of(sources).toBuilder()
                .clearProblems()
                .addAllProblems(problems.stream()
                        .map(problem -> problem.text()
                                .orElse("a problem of the kind "
                                        + problem.kind().label() + ": ask an administrator to run ringpull status"))
                        .distinct()
                        .toList())
                .build();
    }

    static StatusReply of(ControlServer.Sources sources) {
        DaemonStatus daemon = sources.status().get();
        BlobStore.Usage usage = sources.store().usage();
        Capacity capacity = sources.store().exemptCapacity();
        List<MemberState> members = sources.membership().members();
        StatusReply.Builder reply = StatusReply.newBuilder()
                .setVersion(daemon.version())
                .setHasher(daemon.hasher())
                .addAllTransports(transports(daemon.transports()))
                .addAllDownloads(daemon.downloads())
                .setReadySinceMs(daemon.readySince().toEpochMilli())
                .setStoreUsedBytes(usage.usedBytes())
                .setStoreReservedBytes(usage.reservedBytes())
                .setStoreQuotaBytes(usage.quotaBytes())
                .setStoreLimitKey(capacity.key())
                .setStoreAvailableBytes(capacity.availableBytes())
                .setStoreDirectory(sources.store().directory().toAbsolutePath().toString())
                .setBlobsComplete(Math.toIntExact(sources.store().total().blobs()))
                .setBlobsPartial(sources.store().partials().size())
                .setMembersAlive(count(members, Status.ALIVE))
                .setMembersSuspect(count(members, Status.SUSPECT))
                .setMembersDead(count(members, Status.DEAD) + count(members, Status.LEFT));
        for (DaemonStatus.Port port : daemon.ports()) {
            reply.addPorts(StatusReply.Port.newBuilder().setName(port.name()).setAddress(port.address()));
        }
        daemon.sinceLastClientRequest().ifPresent(age -> reply.setLastClientRequestAgeMs(age.toMillis()));
        daemon.sinceLastContainerdRequest().ifPresent(age -> reply.setLastContainerdRequestAgeMs(age.toMillis()));
        daemon.sinceLastVerifierRequest().ifPresent(age -> reply.setLastVerifierRequestAgeMs(age.toMillis()));
        capacity.defaultQuota().ifPresent(quota -> reply.setStoreDefaultQuotaBytes(quota.bytes()));
        daemon.unpacker().ifPresent(reply::setUnpacker);
        for (Prefetched item : daemon.prefetched()) {
            reply.addPrefetch(StatusReply.Prefetched.newBuilder()
                    .setName(item.name())
                    .setState(item.state().name().toLowerCase(Locale.ROOT))
                    .setMissingBytes(item.missingBytes())
                    .setNote(item.note()));
        }
        for (Signatures.Table table :
                sources.signatures().map(Signatures::tables).orElse(List.of())) {
            reply.addPolicies(StatusReply.Policy.newBuilder()
                    .addAllCovers(table.policy().images())
                    .addAllCovers(table.policy().models())
                    .setMode(table.policy().mode().toString())
                    .setPassed(table.passed())
                    .setFailed(table.failed()));
        }
        return reply.addAllProblems(daemon.problems()).build();
    }

    private static int count(List<MemberState> members, Status status) {
        return (int) members.stream().filter(m -> m.status() == status).count();
    }

    private static List<StatusReply.Transport> transports(Map<String, Long> bytes) {
        double total =
                (double) bytes.values().stream().mapToLong(Long::longValue).sum();
        return bytes.entrySet().stream()
                .sorted(Map.Entry.<String, Long>comparingByValue().reversed())
                .map(each -> StatusReply.Transport.newBuilder()
                        .setName(each.getKey())
                        .setReceivedBytes(each.getValue())
                        .setShare(each.getValue() / total)
                        .build())
                .toList();
    }
}
