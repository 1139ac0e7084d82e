package ringpull.cluster.ring.wire;

import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import ringpull.cluster.ring.Address;
import ringpull.cluster.ring.GossipMessage;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.RingEvent;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.v1.RingGrpc;
import ringpull.v1.RingMessage;

/** Checks whether a member's ports are reachable from this node. */
final class Dialer {

    private final Channels channels;
    private final Timeouts timeouts;
    private final SenderVerifier senders;
    private final ExecutorService threads;

    Dialer(Channels channels, SenderVerifier senders, ExecutorService threads, Timeouts timeouts) {
        this.timeouts = timeouts;
        this.channels = channels;
        this.senders = senders;
        this.threads = threads;
    }

    /**
     * Reports no problem if both ports answer at one of the member's addresses, or else the failures at its best address.
     * Blocks for a few seconds at most.
     */
    RingEvent.Dialled dial(long id, Member member, RingMessage ping) throws InterruptedException {
        List<List<Future<String>>> outcomes = new ArrayList<>();
        List<Address> all = member.addresses().stream()
                .map(host -> new Address(host, member.controlPort()))
                .toList();
        for (Address control : channels.addresses().order(all)) {
            Address data = new Address(control.host(), member.dataPort());
            outcomes.add(
                    List.of(threads.submit(() -> ping(control, member, ping)), threads.submit(() -> connect(data))));
        }
        for (List<Future<String>> ports : outcomes) {
            if (failures(ports).isEmpty()) {
                return new RingEvent.Dialled(id, "");
            }
        }
        List<Future<String>> best = outcomes.getFirst();
        boolean isDataPortClosed = !failures(List.of(best.getLast())).isEmpty();
        return new RingEvent.Dialled(
                id,
                "other nodes cannot connect to this node at " + String.join(", or at ", failures(best))
                        + "; open the port or set [peer] address",
                isDataPortClosed);
    }

    private static List<String> failures(List<Future<String>> ports) throws InterruptedException {
        List<String> failures = new ArrayList<>();
        for (Future<String> outcome : ports) {
            try {
                failures.add(outcome.get());
            } catch (ExecutionException e) {
                failures.add(String.valueOf(e.getCause()));
            }
        }
        failures.removeIf(String::isEmpty);
        return failures;
    }

    private String ping(Address address, Member member, RingMessage ping) {
        ManagedChannel channel = channels.connect(address);
        try {
            ClientCall<RingMessage, RingMessage> call = channel.newCall(
                    RingGrpc.getExchangeMethod(), CallOptions.DEFAULT.withDeadlineAfter(timeouts.of(Wait.DIAL_BACK)));
            GossipMessage answer = RingCodec.decode(ClientCalls.blockingUnaryCall(call, ping));
            senders.check(call, answer);
            boolean itself = answer.sender().member().id().equals(member.id());
            return itself ? "" : address + " (control): a different node answers at this address";
        } catch (StatusRuntimeException e) {
            return address + " (control): " + RingCaller.reason(e.getStatus());
        } catch (IllegalArgumentException e) {
            return address + " (control): the server at this address is not a Ringpull node";
        } catch (SenderVerifier.Impostor e) {
            return address + " (control): " + e.getMessage();
        } finally {
            channel.shutdownNow();
        }
    }

    private String connect(Address address) {
        try (Socket socket = new Socket()) {
            socket.connect(
                    new InetSocketAddress(InetAddress.ofLiteral(address.host()), address.port()),
                    timeouts.millis(Wait.DIAL_BACK));
            return "";
        } catch (IOException e) {
            return address + " (data): " + e.getMessage();
        }
    }
}
