package ringpull.cluster.gateway;

import io.grpc.Channel;
import java.util.List;
import java.util.Optional;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Timeouts;

/** What gateways need of the ring. Thread-safe. */
public interface GatewayRing {
    Member self();

    Timeouts timeouts();

    /** The member, if it is live and not quarantined. */
    Optional<Member> trusted(MemberId id);

    /** The first members in the rendezvous order of a key. */
    List<Member> order(Digest key, int limit);

    Channel channel(Member member);

    /** Drops a connection after a failed call. */
    void discard(Channel channel);
}
