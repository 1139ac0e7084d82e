package ringpull.cluster.ring.wire;

import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import ringpull.cluster.ring.Address;
import ringpull.cluster.ring.Member;
import ringpull.core.limits.RunningTime;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.v1.AdmissionGrpc;
import ringpull.v1.AdmitReply;
import ringpull.v1.AdmitRequest;

/** Requests sessions on other members' data ports. Thread-safe. */
final class AdmissionCaller {

    private final Channels channels;
    private final Timeouts timeouts;
    private final TimedOutPorts silentPorts;

    AdmissionCaller(Channels channels, TimedOutPorts silentPorts, Timeouts timeouts) {
        this.timeouts = timeouts;
        this.channels = channels;
        this.silentPorts = silentPorts;
    }

    /** Requests a session at the address that blobs are read from. */
    AdmitReply ask(Member member) throws IOException, InterruptedException {
        Address address = channels.addresses().control(member);
        if (silentPorts.contains(address)) {
            throw new IOException(address + " (control): skipped after a timeout a moment ago");
        }
        ManagedChannel channel = channels.to(address);
        RunningTime.Stopwatch watch = timeouts.clock().start();
        try {
            return AdmissionGrpc.newBlockingStub(channel)
                    .withDeadlineAfter(timeouts.of(Wait.SESSION))
                    .admit(AdmitRequest.getDefaultInstance());
        } catch (StatusRuntimeException e) {
            if (Thread.interrupted()) {
                throw new InterruptedException("while requesting a session from " + address);
            }
            Status status = e.getStatus();
            if (status.getCode() == Status.Code.DEADLINE_EXCEEDED) {
                silentPorts.add(address, watch);
            }
            if (status.getCode() == Status.Code.UNAVAILABLE || status.getCode() == Status.Code.DEADLINE_EXCEEDED) {
                channels.discard(address, channel);
            }
            throw new IOException(address + " (control): " + RingCaller.reason(status), e);
        }
    }
}
