package ringpull.cluster.peer;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership.MemberState;
import ringpull.cluster.ring.Restriction;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.transport.Transport;
import ringpull.transport.session.Admission;
import ringpull.transport.session.Session;
import ringpull.transport.session.Sessions;
import ringpull.v1.AdmitReply;
import ringpull.v1.RdmaPlace;

/** Requests and grants sessions for plain-text data ports and RDMA, over the control ports. */
public final class PeerSessions implements Admission {
    private final RingNode ring;

    public PeerSessions(RingNode ring) {
        this.ring = ring;
    }

    /**
     * Creates a session for the requesting member, and returns the reply.
     *
     * @param rdma the addresses at which this node serves RDMA
     */
    public static AdmitReply make(Sessions sessions, String member, List<InetSocketAddress> rdma) {
        Session session = sessions.make(member);
        AdmitReply.Builder reply = AdmitReply.newBuilder()
                .setSession(ByteString.copyFrom(HexFormat.of().parseHex(session.id())))
                .setSecret(ByteString.copyFrom(session.secret().getEncoded()))
                .setLifetimeMillis(session.lifetime().toMillis());
        for (InetSocketAddress place : rdma) {
            reply.addRdma(RdmaPlace.newBuilder()
                    .setAddress(ByteString.copyFrom(place.getAddress().getAddress()))
                    .setPort(place.getPort()));
        }
        return reply.build();
    }

    @Override
    public boolean isPlain(InetSocketAddress holder) {
        return member(holder).filter(PeerTransports::isPlain).isPresent();
    }

    @Override
    public boolean offersRdma(InetSocketAddress holder) {
        return member(holder).filter(PeerTransports::servesRdma).isPresent();
    }

    @Override
    public Session ask(InetSocketAddress holder) throws IOException, InterruptedException {
        Member member = member(holder).orElseThrow(() -> new IOException(holder + " has left the ring"));
        return session(ring.askForSession(member));
    }

    /** Parses and validates a member's reply, which is untrusted input. */
    static Session session(AdmitReply reply) throws IOException {
        try {
            List<InetSocketAddress> places = new ArrayList<>();
            for (RdmaPlace place : reply.getRdmaList()) {
                places.add(new InetSocketAddress(
                        InetAddress.getByAddress(place.getAddress().toByteArray()), place.getPort()));
            }
            return Session.of(
                            reply.getSession().toByteArray(),
                            reply.getSecret().toByteArray(),
                            Duration.ofMillis(reply.getLifetimeMillis()))
                    .at(places);
        } catch (IllegalArgumentException e) {
            throw new IOException(String.valueOf(e.getMessage()), e);
        }
    }

    /** Whether this holder announces a limit on its uploads, with which it serves only over TCP. */
    public boolean isLimited(InetSocketAddress holder) {
        Set<MemberId> limited = ring.with(Restriction.LIMITED);
        return !limited.isEmpty()
                && member(holder)
                        .filter(member -> limited.contains(member.id()))
                        .isPresent();
    }

    /** Returns a problem if this transport keeps failing for live members that offer it. */
    public Optional<Problem> problem(Transport transport) {
        NavigableMap<String, String> causes = new TreeMap<>();
        transport
                .faults()
                .forEach((holder, cause) -> member(holder)
                        .filter(member -> PeerTransports.serves(member, transport.name()))
                        .ifPresent(member -> causes.put(member.name(), cause)));
        return Optional.ofNullable(causes.firstEntry())
                .map(first -> new Problem(
                        ProblemType.TRANSPORT_FAILING,
                        transport.name(),
                        "the transport " + transport.name() + " does not work with " + first.getKey()
                                + (causes.size() > 1 ? " and " + (causes.size() - 1) + " more" : "")
                                + ", so downloads use TCP (" + first.getValue()
                                + "): run ringpull doctor on both nodes, and check the switches between them"));
    }

    Optional<Member> member(InetSocketAddress holder) {
        String host = holder.getHostString();
        return ring.members().stream()
                .filter(m -> m.status().counts())
                .map(MemberState::member)
                .filter(m -> m.dataPort() == holder.getPort() && m.addresses().contains(host))
                .max(Comparator.comparingLong(Member::epoch));
    }
}
