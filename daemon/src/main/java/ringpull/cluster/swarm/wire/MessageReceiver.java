package ringpull.cluster.swarm.wire;

import io.grpc.Status;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.cluster.swarm.PullMessage;
import ringpull.cluster.swarm.Statement;
import ringpull.cluster.swarm.StatementFilter;
import ringpull.cluster.swarm.SwarmEvent;
import ringpull.core.blob.Digest;
import ringpull.v1.SwarmMessage;
import ringpull.v1.SwarmTold;

/** Receives swarm messages from members, checks the sender's identity, and applies the {@link StatementFilter}. */
final class MessageReceiver {
    /** Maximum number of messages in one envelope. */
    private static final int MESSAGES_MAX = MessageQueue.WAITING_MAX;

    private final String cluster;
    private final SwarmNode node;
    private final StatementFilter filter;

    MessageReceiver(String cluster, SwarmNode node, StatementFilter filter) {
        this.cluster = cluster;
        this.node = node;
        this.filter = filter;
    }

    /** Passes an envelope's messages to the swarm. Returns empty on success, otherwise the error status. */
    Optional<Status> receive(SwarmTold envelope) {
        if (!envelope.getCluster().equals(cluster)) {
            return refusal(Status.FAILED_PRECONDITION, "this daemon belongs to another ring");
        }
        MemberId from;
        List<PullMessage> messages = new ArrayList<>();
        try {
            from = SwarmDecoder.member(envelope.getSender());
            if (envelope.getMessagesCount() > MESSAGES_MAX) {
                throw new IllegalArgumentException("more than " + MESSAGES_MAX + " messages");
            }
            for (SwarmMessage message : envelope.getMessagesList()) {
                if (message.getBodyCase() != SwarmMessage.BodyCase.BODY_NOT_SET) { // skip types from newer releases
                    messages.add(SwarmDecoder.decode(message));
                }
            }
        } catch (IllegalArgumentException e) {
            return refusal(Status.INVALID_ARGUMENT, String.valueOf(e.getMessage()));
        }
        if (!ControlPort.speaksAs(from) || node.member(from).isEmpty()) {
            return refusal(Status.FAILED_PRECONDITION, "this node does not know the sender");
        }
        for (PullMessage message : messages) {
            Optional<PullMessage> accepted = filtered(from, message);
            if (accepted.isPresent() && !node.offer(new SwarmEvent.Received(from, accepted.get()))) {
                return refusal(Status.RESOURCE_EXHAUSTED, "this node is overloaded");
            }
        }
        return Optional.empty();
    }

    private static Optional<Status> refusal(Status status, String reason) {
        return Optional.of(status.withDescription(reason));
    }

    /** Removes rejected statements from a message. Returns empty if the whole message is rejected. */
    private Optional<PullMessage> filtered(MemberId from, PullMessage message) {
        return switch (message) {
            case PullMessage.Hello m
            when filter.accepts(from) ->
                Optional.of(new PullMessage.Hello(
                        m.digest(), m.reply(), m.have(), filtered(from, m.digest(), m.statements()), m.ladder()));
            case PullMessage.Have m
            when filter.accepts(from) ->
                Optional.of(new PullMessage.Have(
                        m.digest(), m.runs(), filtered(from, m.digest(), m.statements()), m.ladder()));
            case PullMessage.Hello _, PullMessage.Have _ -> Optional.empty();
            // A quarantined member gets no leases, because its chunks would have to be downloaded again.
            case PullMessage.Report m -> filter.accepts(m.route().puller()) ? Optional.of(m) : Optional.empty();
            // These coordination messages make no claims about blob content.
            case PullMessage.Grant _,
                    PullMessage.Bye _,
                    PullMessage.Probe _,
                    PullMessage.Alive _,
                    PullMessage.Need _,
                    PullMessage.Allow _ -> Optional.of(message);
        };
    }

    private List<Statement> filtered(MemberId from, Digest digest, List<Statement> statements) {
        List<Statement> accepted = new ArrayList<>(statements.size());
        for (Statement statement : statements) {
            filter.accepted(from, digest, statement).ifPresent(accepted::add);
        }
        return List.copyOf(accepted);
    }
}
