package ringpull.catalog.publish;

import com.google.protobuf.ByteString;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Semaphore;
import java.util.function.Predicate;
import java.util.function.Supplier;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.catalog.publish.record.RecordCodec;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.cluster.rpc.CallFailures;
import ringpull.cluster.swarm.wire.SwarmDecoder;
import ringpull.core.blob.ImageName;
import ringpull.v1.MemberNamesGrpc;
import ringpull.v1.NameQuery;
import ringpull.v1.NameState;
import ringpull.v1.NameUpdate;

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
            answer(query.getCluster(), query.getSender(), caller, published -> {
                String name = ImageName.checkPublished(query.getName());
                var _ = published.records().await(name, query.getStamp(), waits ? NameExchange.HELD : Duration.ZERO);
                return NameExchange.encode(
                        published.site().reply(name, query.getListsPins()), query.getStamp(), query.getFingerprint());
            });
        } finally {
            waiting.release(waits ? 1 : 0);
        }
    }

    @Override
    public void put(NameUpdate update, StreamObserver<NameState> caller) {
        answer(update.getCluster(), update.getSender(), caller, published -> {
            NameRecord sent = published.learn(update.getVersion());
            return NameExchange.encode(
                    published.site().reply(sent.name(), true), sent.stamp(), RecordCodec.fingerprint(sent));
        });
    }

    private interface Work {
        NameState on(PublishedNames published) throws IOException, InterruptedException;
    }

    private void answer(String ofCluster, ByteString sender, StreamObserver<NameState> caller, Work work) {
        CallFailures.PEER.answer(caller, () -> {
            MemberId from = SwarmDecoder.member(sender);
            if (!ofCluster.equals(cluster) || !ControlPort.speaksAs(from) || !isTrusted.test(from)) {
                throw Status.FAILED_PRECONDITION
                        .withDescription("this member does not know the sender")
                        .asRuntimeException();
            }
            return work.on(names.get());
        });
    }
}
