package ringpull.api.handover;

import io.grpc.Deadline;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import ringpull.api.members.OtherMembers;
import ringpull.cluster.home.HomeClient;
import ringpull.cluster.records.SharedRecords;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Restriction;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.store.StoredBlob;
import ringpull.store.TagRecords.TagRecord;
import ringpull.v1.HandedRecord;
import ringpull.v1.MissedNode;
import ringpull.v1.TakeRecordsRequest;

/**
 * Hands the records of a drained node to the members that others will ask for them: the one that took the record's blob, and the key's
 * new home. Used once, by one thread.
 */
final class RecordHandover {
    private static final int BATCH_BYTES = 1 << 20;

    /** Members that are considered as the home of a key, besides the cordoned ones. */
    private static final int HOMES_MAX = 8;

    /** Each round replaces the members that have failed. */
    private static final int ROUNDS_MAX = 3;

    private final RingNode ring;
    private final OtherMembers others;
    private final RecordTransfer records;
    private final Deadline end;
    private final Set<MemberId> usable;
    private String failure = "no other node is available";

    RecordHandover(RingNode ring, OtherMembers others, RecordTransfer records, Deadline end) {
        this.ring = ring;
        this.others = others;
        this.records = records;
        this.end = end;
        this.usable = new HashSet<>(Handover.staying(ring));
    }

    /**
     * Returns why shared records of stored blobs were not saved, if any were not. The other records cache an origin's answers.
     *
     * @param unsaved the records to send; those that were saved are removed
     * @param takers the member that has confirmed each blob. Small blobs that none has are sent with their records
     */
    Optional<String> run(
            Map<ImageName, TagRecord> unsaved, Map<Digest, Member> takers, Predicate<StoredBlob> isWorthSaving) {

        int homes = HOMES_MAX + ring.with(Restriction.CORDONED).size();
        for (int round = 0; round < ROUNDS_MAX; round++) {
            Map<Member, Map<ImageName, TagRecord>> batches = new HashMap<>();
            unsaved.forEach((key, record) -> Stream.concat(
                            Stream.ofNullable(takers.get(record.digest())).filter(this::isUsable),
                            ring.orderOfEquals(HomeClient.rendezvousKey(key), homes).stream()
                                    .filter(this::isUsable)
                                    .limit(1))
                    .forEach(member -> batches.computeIfAbsent(member, _ -> new HashMap<>())
                            .put(key, record)));
            Map<ImageName, TagRecord> failed = new HashMap<>();
            batches.values().forEach(batch -> batch.keySet().forEach(unsaved::remove));
            batches.forEach((member, batch) -> {
                if (!send(member, batch, blob -> !takers.containsKey(blob.digest()) && isWorthSaving.test(blob))) {
                    failed.putAll(batch);
                }
            });
            unsaved.putAll(failed);
        }
        boolean isLost = unsaved.entrySet().stream()
                .anyMatch(entry -> SharedRecords.isShared(entry.getKey())
                        && !entry.getKey().isPublished() // the version itself is sent to the name's keepers
                        && records.blob(entry.getKey(), entry.getValue())
                                .filter(isWorthSaving)
                                .isPresent());
        return isLost ? Optional.of(failure) : Optional.empty();
    }

    private boolean isUsable(Member member) {
        return usable.contains(member.id());
    }

    private boolean send(Member member, Map<ImageName, TagRecord> all, Predicate<StoredBlob> goesAlong) {
        List<HandedRecord> batch = new ArrayList<>();
        int bytes = 0;
        for (Map.Entry<ImageName, TagRecord> entry : all.entrySet()) {
            if (bytes >= BATCH_BYTES) {
                if (!send(member, batch)) {
                    return false;
                }
                batch.clear();
                bytes = 0;
            }
            TagRecord record = entry.getValue();
            batch.add(records.encode(
                    entry.getKey(),
                    record,
                    records.blob(entry.getKey(), record).filter(goesAlong).isPresent()));
            bytes += batch.getLast().getSerializedSize();
        }
        return send(member, batch);
    }

    private boolean send(Member member, List<HandedRecord> batch) {
        TakeRecordsRequest request =
                TakeRecordsRequest.newBuilder().addAllRecords(batch).build();
        Optional<MissedNode> missed = others.callWhileAlive(member, end, () -> true, stub -> {
            var _ = stub.takeRecords(request);
        });
        missed.ifPresent(node -> {
            usable.remove(member.id());
            failure = node.getNode() + ": " + node.getDetail();
        });
        return missed.isEmpty();
    }
}
