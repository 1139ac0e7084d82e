package ringpull.cluster.ring.wire;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.UnknownFieldSet;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;
import java.util.random.RandomGeneratorFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.cluster.ring.Address;
import ringpull.cluster.ring.GossipMessage;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership.Status;
import ringpull.cluster.ring.MessageBody;
import ringpull.cluster.ring.Ring;
import ringpull.cluster.ring.RingEffect;
import ringpull.cluster.ring.RingEvent;
import ringpull.cluster.ring.Rumor;
import ringpull.core.blob.Digest;
import ringpull.v1.RingMessage;

/** Rings of this release and of its neighbours, over the wire form; time is virtual. */
class TwoReleasesTest {
    private static final long STEP = 100_000_000L;

    private final Map<Address, Node> nodes = new HashMap<>();
    private long now;

    private static Digest digest(int number) {
        return Digest.parse(String.format("sha256:%064x", number));
    }

    /** A daemon of some release: what it sends has that release's form, and so has what it understands. */
    private final class Node {
        private final Member member;
        private final Ring ring;
        private final UnaryOperator<RingMessage> form;
        private final ArrayDeque<RingEvent> inbox = new ArrayDeque<>();
        private boolean down;

        private Node(int number, UnaryOperator<RingMessage> form) {
            this(number, form, "0.9.0");
        }

        private Node(int number, UnaryOperator<RingMessage> form, String version) {
            RandomGenerator random =
                    RandomGeneratorFactory.of("L64X128MixRandom").create(number);
            member = new Member(
                    new MemberId(String.format("%032x", number)),
                    1_000L + number,
                    "n" + number,
                    List.of("10.0.0." + number),
                    7746,
                    7747,
                    "",
                    "",
                    version.isEmpty() ? List.of("tcp") : List.of("tcp", "v=" + version));
            ring = new Ring("ring", member, List.of("seed"), random);
            this.form = form;
            nodes.put(new Address("10.0.0." + number, 7746), this);
        }

        private void step() {
            List<RingEvent> events = new ArrayList<>(inbox);
            inbox.clear();
            events.add(new RingEvent.Tick());
            for (RingEvent event : down ? List.<RingEvent>of() : events) {
                ring.handle(event, now).forEach(this::perform);
            }
        }

        private void perform(RingEffect effect) {
            switch (effect) {
                case RingEffect.Call call -> call(call);
                case RingEffect.Answer answer ->
                    asked(answer.exchange()).give(understood(form.apply(RingCodec.encode(answer.message()))));
                case RingEffect.Refuse refuse -> asked(refuse.exchange()).fail(refuse.reason());
                case RingEffect.Resolve resolve ->
                    inbox.add(new RingEvent.Resolved(resolve.seed(), List.of(new Address("10.0.0.1", 7746)), ""));
                case RingEffect.DialBack dial -> inbox.add(new RingEvent.Dialled(dial.dial(), ""));
                case RingEffect.Changed changed -> {}
                case RingEffect.PortsChecked _, RingEffect.Searched _ -> {}
                case RingEffect.Left left -> {}
            }
        }

        private void call(RingEffect.Call call) {
            Node to = nodes.get(call.to().getFirst());
            if (to == null || to.down) {
                inbox.add(new RingEvent.Failed(call.call(), "connection refused"));
                return;
            }
            long exchange = ++lastExchange;
            questions.put(exchange, new Question(this, call.call()));
            to.inbox.add(new RingEvent.Asked(exchange, understood(form.apply(RingCodec.encode(call.message())))));
        }

        private Status statusOf(Node other) {
            return ring.members().stream()
                    .filter(state -> state.member().id().equals(other.member.id()))
                    .findFirst()
                    .orElseThrow()
                    .status();
        }
    }

    private final Map<Long, Question> questions = new HashMap<>();
    private long lastExchange;

    private Question asked(long exchange) {
        return Objects.requireNonNull(questions.remove(exchange));
    }

    private record Question(Node asker, long call) {
        private void give(GossipMessage message) {
            asker.inbox.add(new RingEvent.Answered(call, message));
        }

        private void fail(String reason) {
            asker.inbox.add(new RingEvent.Failed(call, reason));
        }
    }

    private static GossipMessage understood(RingMessage wire) {
        try {
            return RingCodec.decode(RingMessage.parseFrom(wire.toByteArray()));
        } catch (InvalidProtocolBufferException e) {
            throw new AssertionError(e);
        }
    }

    /** As one that knows more than this release: higher version, all capabilities, fields and a question of its own. */
    private static RingMessage newer(RingMessage message) {
        UnknownFieldSet extra = UnknownFieldSet.newBuilder()
                .addField(900, UnknownFieldSet.Field.newBuilder().addVarint(7).build())
                .build();
        RingMessage.Builder wire =
                message.toBuilder().setProtocol(9).setCapabilities(-1).setUnknownFields(extra);
        wire.getSenderBuilder().setUnknownFields(extra);
        wire.getRumorsBuilderList().forEach(rumor -> rumor.setUnknownFields(extra));
        wire.getDeltasBuilderList().forEach(delta -> delta.setUnknownFields(extra));
        return wire.build();
    }

    private void run(double seconds) {
        for (long end = now + (long) (seconds * 1e9); now < end; now += STEP) {
            nodes.values().forEach(Node::step);
        }
    }

    private void formARing(UnaryOperator<RingMessage> other) {
        List<Node> all = new ArrayList<>();
        for (int i = 1; i <= 6; i++) {
            Node node = new Node(i, i % 2 == 0 ? other : UnaryOperator.identity());
            node.ring.handle(new RingEvent.Held(digest(i), i), now).forEach(node::perform);
            all.add(node);
        }
        run(15);
        for (Node node : all) {
            assertThat(node.ring.members())
                    .hasSize(6)
                    .allMatch(state -> state.status() == Status.ALIVE && state.blobs() == 1);
            assertThat(node.ring.order(digest(1), 10)).hasSize(6);
        }
        all.get(3).down = true;
        run(60);
        for (Node node : all) {
            if (node != all.get(3)) {
                assertThat(node.statusOf(all.get(3))).isEqualTo(Status.DEAD);
                assertThat(node.ring.rejected()).isZero();
            }
        }
    }

    @Test
    void thisReleaseAndANewerOneFormARing() {
        formARing(TwoReleasesTest::newer);
    }

    @ParameterizedTest
    @CsvSource({
        "'', false",
        "0.2.0, false",
        "0.8.0+20261226043000.1a2b3c4, false",
        "0.9.0, true",
        "0.10.0, true",
        "0.10.0+20270109043000.1a2b3c4, true",
        "0.80.0, true",
        "1.0.0, true"
    })
    void onlyASupportedReleaseIsAdmitted(String version, boolean isAdmitted) {
        Node seed = new Node(1, UnaryOperator.identity());
        Node other = new Node(2, UnaryOperator.identity(), version);
        run(15);

        assertThat(seed.ring.members()).hasSize(isAdmitted ? 2 : 1);
        assertThat(seed.ring.oldMember().isEmpty()).isEqualTo(isAdmitted);
        run(600);
        assertThat(seed.ring.oldMember().isEmpty()).isEqualTo(isAdmitted);
        other.down = true;
        run(200);
        assertThat(seed.ring.oldMember()).isEmpty();
    }

    @Test
    void anOldSeedIsRefused() {
        var _ = new Node(1, UnaryOperator.identity(), "0.8.0");
        Node node = new Node(2, UnaryOperator.identity());
        run(15);

        assertThat(node.ring.members()).hasSize(1);
        assertThat(node.ring.oldMember().orElseThrow().text())
                .isEqualTo("this node refuses n1 and any other node before release 0.9.0: update to 0.9.0 first, or"
                        + " update all nodes together");
    }

    @Test
    void anOldMemberIsNotLearnedFromOthers() {
        Node node = new Node(1, UnaryOperator.identity());
        Rumor last = new Rumor(new Node(2, UnaryOperator.identity(), "0.9.0").member, 0, Status.ALIVE);
        Rumor old = new Rumor(new Node(3, UnaryOperator.identity(), "0.8.0").member, 0, Status.ALIVE);
        GossipMessage gossip = new GossipMessage("ring", 2, 1, last, List.of(old), List.of(), new MessageBody.Ping());

        var _ = node.ring.handle(new RingEvent.Asked(1, gossip), now);

        assertThat(node.ring.members()).map(state -> state.member().name()).containsExactlyInAnyOrder("n1", "n2");
        assertThat(node.ring.oldMember()).isPresent();
    }

    @Test
    void aQuestionOfANewerReleaseIsRefusedAndItsNewsAreHeard() {
        Node node = new Node(1, UnaryOperator.identity());
        Node other = new Node(2, TwoReleasesTest::newer);
        RingMessage question = newer(RingCodec.encode(new GossipMessage(
                        "ring",
                        2,
                        0,
                        new Rumor(other.member, 0, Status.ALIVE),
                        List.of(),
                        List.of(),
                        new MessageBody.Ping())))
                .toBuilder()
                .clearBody()
                .build();
        List<RingEffect> effects = node.ring.handle(new RingEvent.Asked(1, understood(question)), now);
        assertThat(effects)
                .filteredOn(effect -> effect instanceof RingEffect.Refuse)
                .singleElement()
                .isEqualTo(new RingEffect.Refuse(1, "this release does not support that request"));
        assertThat(node.statusOf(other)).isEqualTo(Status.ALIVE);
    }
}
