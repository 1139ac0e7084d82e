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

/** Builds the reply to {@code status}: adds the figures of the store and the ring to the daemon's own. */
public final class StatusAnswer {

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
        StatusReply.Builder reply = sources.status().get().toBuilder();
        BlobStore.Usage usage = sources.store().usage();
        Capacity capacity = sources.store().exemptCapacity();
        List<MemberState> members = sources.membership().members();
        reply.setStoreUsedBytes(usage.usedBytes())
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
        capacity.defaultQuota().ifPresent(quota -> reply.setStoreDefaultQuotaBytes(quota.bytes()));
        for (Signatures.Table table :
                sources.signatures().map(Signatures::tables).orElse(List.of())) {
            reply.addPolicies(StatusReply.Policy.newBuilder()
                    .addAllCovers(table.policy().images())
                    .addAllCovers(table.policy().models())
                    .setMode(table.policy().mode().toString())
                    .setPassed(table.passed())
                    .setFailed(table.failed()));
        }
        return reply.build();
    }

    private static int count(List<MemberState> members, Status status) {
        return (int) members.stream().filter(m -> m.status() == status).count();
    }

    public static StatusReply.Prefetched prefetched(Prefetched item) {
        return StatusReply.Prefetched.newBuilder()
                .setName(item.name())
                .setState(item.state().name().toLowerCase(Locale.ROOT))
                .setMissingBytes(item.missingBytes())
                .setNote(item.note())
                .build();
    }

    public static List<StatusReply.Transport> transports(Map<String, Long> bytes) {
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
