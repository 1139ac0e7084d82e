package ringpull.catalog.publish;

import com.google.protobuf.ByteString;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Semaphore;
import java.util.function.Predicate;
import java.util.function.Supplier;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.cluster.rpc.CallFailures;
import ringpull.cluster.swarm.wire.SwarmDecoder;
import ringpull.core.blob.ImageName;
import ringpull.v1.MemberNamesGrpc;
import ringpull.v1.NameQuery;
import ringpull.v1.NameState;
import ringpull.v1.NameUpdate;
import ringpull.v1.PublishedVersion;

/** Answers other members' requests about names. Each runs on a virtual thread. */
public final class MemberNamesService extends MemberNamesGrpc.MemberNamesImplBase {
    /** Further queries are answered at once, and their senders poll. */
    private static final int WAITING_MAX = 4_096;

    private final String cluster;
    private final Predicate<MemberId> isTrusted;
    private final Supplier<PublishedNames> names;
    private final Semaphore waiting = new Semaphore(WAITING_MAX);

    /** @param isTrusted whether a member belongs to the ring, and is not quarantined */
    public MemberNamesService(String cluster, Predicate<MemberId> isTrusted, Supplier<PublishedNames> names) {
        this.cluster = cluster;
        this.isTrusted = isTrusted;
        this.names = names;
    }

    @Override
    public void get(NameQuery query, StreamObserver<NameState> caller) {
        boolean waits = query.getWait() && waiting.tryAcquire();
        try {
            answer(
                    query.getCluster(),
                    query.getSender(),
                    query.getStamp(),
                    caller,
                    records -> records.await(
                            ImageName.checkPublished(query.getName()),
                            query.getStamp(),
                            waits ? NameExchange.HELD : Duration.ZERO));
        } finally {
            waiting.release(waits ? 1 : 0);
        }
    }

    @Override
    public void put(NameUpdate update, StreamObserver<NameState> caller) {
        answer(update.getCluster(), update.getSender(), update.getVersion().getStamp(), caller, records -> {
            names.get().learn(update.getVersion());
            return records.find(update.getVersion().getName());
        });
    }

    private interface Work {
        PublishedVersion on(NameRecords records) throws IOException, InterruptedException;
    }

    private void answer(
            String ofCluster, ByteString sender, long knownStamp, StreamObserver<NameState> caller, Work work) {
        CallFailures.PEER.answer(caller, () -> {
            MemberId from = SwarmDecoder.member(sender);
            if (!ofCluster.equals(cluster) || !ControlPort.speaksAs(from) || !isTrusted.test(from)) {
                throw Status.FAILED_PRECONDITION
                        .withDescription("this member does not know the sender")
                        .asRuntimeException();
            }
            PublishedVersion version = work.on(names.get().records());
            NameState.Builder state = NameState.newBuilder().setStamp(version.getStamp());
            return (version.getStamp() > knownStamp ? state.setNewer(version) : state).build();
        });
    }
}
