package ringpull.cluster.swarm.wire;

import io.grpc.Channel;
import io.grpc.StatusRuntimeException;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.v1.SwarmGrpc;
import ringpull.v1.SwarmPing;

/** Distinguishes a member that is still working on a request from one that is frozen or unreachable. */
public final class Ping {

    private Ping() {}

    public static boolean isAnswered(Channel member, Timeouts timeouts) {
        try {
            var _ = SwarmGrpc.newBlockingStub(member)
                    .withDeadlineAfter(timeouts.of(Wait.PING))
                    .ping(SwarmPing.getDefaultInstance());
            return true;
        } catch (StatusRuntimeException e) {
            return false;
        }
    }
}
