package ringpull.cluster.ring.wire;

import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import io.netty.handler.ssl.NotSslRecordException;
import java.io.IOException;
import java.net.ConnectException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import javax.net.ssl.SSLException;
import ringpull.cluster.ring.Address;
import ringpull.core.limits.Tasks;
import ringpull.core.tls.PeerTls;
import ringpull.core.tls.RefusedCertificate;
import ringpull.v1.RingGrpc;
import ringpull.v1.RingMessage;

/**
 * The result of checking whether a node can join a ring through a seed, with the reason if it cannot.
 *
 * @param why a phrase to follow the seed's name, such as "does not answer: connection refused"
 */
public record SeedCheck(Finding finding, String why) {
    /** Maximum number of addresses checked for one seed. */
    private static final int ADDRESSES_MAX = 16;

    /** A method that no daemon implements. An UNIMPLEMENTED response shows that both sides accept each other. */
    private static final MethodDescriptor<RingMessage, RingMessage> NOTHING = RingGrpc.getExchangeMethod().toBuilder()
            .setFullMethodName("ringpull.v1.Ring/Nothing")
            .build();

    /** Ordered from most to least informative. If a seed has several addresses, the earliest finding is reported. */
    public enum Finding {
        /** The seed accepts this node as a member. */
        FINE,
        /** The seed's ring has a different secret. */
        OTHER_SECRET,
        /** The seed's ring has a different name. */
        OTHER_RING,
        /** This node does not trust the seed's certificate, for example because it comes from PEM files. */
        OTHER_AUTHORITY,
        /** The seed does not trust this node's certificate. */
        UNWELCOME,
        /** The seed does not use TLS: its ring has no certificates, or another program has the port. */
        PLAIN_TEXT,
        /** Nothing is listening on the port. */
        REFUSED,
        /** The request timed out, or the response was not usable. */
        SILENT,
        /** The name does not resolve to any address. */
        UNKNOWN
    }

    /**
     * Checks a seed. Blocks for at most twice the timeout.
     *
     * @param seed the seed as written in {@code [ring] seeds}
     * @param limit the timeout, applied once to resolving the seed and once to the request
     * @throws IllegalArgumentException if the seed is malformed, with a message for the user
     */
    public static SeedCheck ask(PeerTls as, String seed, Duration limit) throws InterruptedException {
        return ask(as, seed, _ -> true, limit);
    }

    /** Checks only some of the seed's addresses. */
    public static SeedCheck ask(PeerTls as, String seed, Predicate<Address> wanted, Duration limit)
            throws InterruptedException {
        SeedSource source = SeedSource.parse(seed);
        ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
        try (Channels channels = new Channels(as.controlClient(), threads)) {
            List<Address> addresses = Tasks.within(
                            limit, threads.submit(source::resolve), Tasks.only(IOException.class))
                    .orElseThrow(() -> new IOException("DNS timed out"));
            List<Future<SeedCheck>> answers = addresses.stream()
                    .filter(wanted)
                    .limit(ADDRESSES_MAX)
                    .map(address -> threads.submit(() -> ask(channels.connect(address), limit)))
                    .toList();
            return Tasks.results(answers, IllegalStateException::new).stream()
                    .min(Comparator.comparing(SeedCheck::finding))
                    .orElseGet(() -> new SeedCheck(Finding.UNKNOWN, "does not resolve"));
        } catch (IOException e) {
            return new SeedCheck(Finding.UNKNOWN, "does not resolve: " + e.getMessage());
        } finally {
            threads.shutdownNow();
        }
    }

    private static SeedCheck ask(ManagedChannel channel, Duration limit) {
        CallOptions options = CallOptions.DEFAULT.withDeadlineAfter(limit.toMillis(), TimeUnit.MILLISECONDS);
        try {
            ClientCalls.blockingUnaryCall(channel, NOTHING, options, RingMessage.getDefaultInstance());
            return new SeedCheck(Finding.FINE, "answers");
        } catch (StatusRuntimeException e) {
            return e.getStatus().getCode() == Status.Code.UNIMPLEMENTED
                    ? new SeedCheck(Finding.FINE, "answers")
                    : of(e.getStatus());
        } finally {
            channel.shutdownNow();
        }
    }

    /** Classifies a failed call. */
    static SeedCheck of(Status failure) {
        Optional<RefusedCertificate> refused = cause(failure, RefusedCertificate.class);
        if (refused.isPresent()) {
            return of(refused.get());
        }
        String reason = RingCaller.reason(failure);
        if (cause(failure, NotSslRecordException.class).isPresent()) {
            return new SeedCheck(
                    Finding.PLAIN_TEXT,
                    "answers without TLS: its ring has no certificates, or another program has that port");
        }
        if (cause(failure, SSLException.class).isPresent()) {
            return new SeedCheck(Finding.UNWELCOME, "refuses this node's certificate: " + reason);
        }
        if (cause(failure, ConnectException.class).isPresent()) {
            String why = reason.substring(reason.lastIndexOf(": ") + 1).strip(); // drop the system call's name
            return new SeedCheck(
                    why.equals("Connection refused") ? Finding.REFUSED : Finding.SILENT, "does not answer: " + why);
        }
        boolean hasOwnMessage = failure.getCause() == null
                && failure.getCode() != Status.Code.UNAVAILABLE
                && failure.getCode() != Status.Code.DEADLINE_EXCEEDED;
        return new SeedCheck(Finding.SILENT, (hasOwnMessage ? "answers, but " : "does not answer: ") + reason);
    }

    private static <T> Optional<T> cause(Status failure, Class<T> type) {
        Throwable cause = failure.getCause();
        while (cause != null && !type.isInstance(cause)) {
            cause = cause.getCause();
        }
        return Optional.ofNullable(cause).map(type::cast);
    }

    private static SeedCheck of(RefusedCertificate certificate) {
        return switch (certificate.kind()) {
            case OTHER_SECRET ->
                new SeedCheck(
                        Finding.OTHER_SECRET, "has another secret: [peer] secret_file must be the same on all nodes");
            case OTHER_RING ->
                new SeedCheck(Finding.OTHER_RING, "belongs to another ring: " + certificate.getMessage());
            case OTHER_AUTHORITY, INVALID ->
                new SeedCheck(
                        Finding.OTHER_AUTHORITY,
                        "has a certificate that this node does not trust: " + certificate.getMessage());
        };
    }
}
