package ringpull.api.handover;

import java.io.IOException;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import ringpull.api.members.OtherMembers;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.Restriction;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Periodic;
import ringpull.core.limits.Wait;
import ringpull.store.PinOwner;
import ringpull.store.Pins;
import ringpull.v1.CordonRequest;

/**
 * Releases the pins that this node took over in a cordon, when the cordoned member confirms that the cordon has ended. They are ordinary
 * pins whose key ends with the cordon's id, so they stay if that member is removed. This node asks, instead of being told, because it
 * may be down at that moment, or have got the pin through a third member.
 */
public final class CordonPins implements AutoCloseable {
    private static final FoldedLog log = FoldedLog.of(CordonPins.class);
    private static final Duration PERIOD = Duration.ofSeconds(2);

    /** The cordoned member's id, and a random part. */
    private static final Pattern ID = Pattern.compile("[0-9a-f]{32}-[0-9a-f]{16}");

    private static final String LABEL = " cordon ";
    private static final Pattern KEY = Pattern.compile(LABEL + "(" + ID + ")$");

    private final Pins pins;
    private final RingNode ring;
    private final OtherMembers others;
    private final Cordon own;
    private final Periodic thread = Periodic.virtual("cordon-pins");

    public CordonPins(Pins pins, RingNode ring, OtherMembers others, Cordon own) {
        this.pins = pins;
        this.ring = ring;
        this.others = others;
        this.own = own;
        thread.start(PERIOD, this::check);
    }

    static String newId(MemberId member) {
        return member.hex() + "-"
                + HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextLong());
    }

    static boolean isId(String text) {
        return ID.matcher(text).matches();
    }

    /** The end of the keys of a cordon's pins. Empty for an empty id. */
    static String keySuffix(String cordon) {
        return cordon.isEmpty() ? "" : LABEL + cordon;
    }

    /** Whether a handover passes this pin on. */
    static boolean isHandedOver(Pins.Pin pin) {
        return pin.owner() == PinOwner.Kind.OPERATOR || pin.owner() == PinOwner.Kind.PUBLISHER;
    }

    /** The id of the cordon that a pin belongs to, or an empty text. */
    static String cordonOf(Pins.Pin pin) {
        Matcher key = KEY.matcher(pin.key());
        return key.find() ? key.group(1) : "";
    }

    private void check() {
        Map<String, List<Pins.Pin>> byCordon = pins.all().stream()
                .filter(pin -> isHandedOver(pin) && pin.key().contains(LABEL))
                .collect(Collectors.groupingBy(CordonPins::cordonOf));
        if (byCordon.isEmpty()) {
            return;
        }
        Set<MemberId> cordoned = ring.with(Restriction.CORDONED);
        for (Membership.MemberState state : ring.members()) {
            Member member = state.member();
            if (state.status() == Membership.Status.ALIVE && !cordoned.contains(member.id())) {
                byCordon.forEach((cordon, held) -> {
                    if (cordon.startsWith(member.id().hex()) && hasEnded(member, cordon)) {
                        release(member, held);
                    }
                });
            }
        }
    }

    /** A missing marker is no evidence: the member may have just restarted, or its inventory may not have arrived. */
    private boolean hasEnded(Member member, String cordon) {
        if (member.id().equals(ring.self().id())) {
            return !own.id().equals(cordon);
        }
        AtomicBoolean hasEnded = new AtomicBoolean();
        var _ = others.call(
                member,
                OtherMembers.after(ring.timeouts().of(Wait.CORDON_CALL)),
                stub -> hasEnded.set(
                        !stub.cordon(CordonRequest.getDefaultInstance()).getId().equals(cordon)));
        return hasEnded.get();
    }

    private void release(Member member, List<Pins.Pin> held) {
        try {
            for (Pins.Pin pin : held) {
                pins.release(pin);
            }
            log.info("released {} pins of {}, which is no longer cordoned", held.size(), member.name());
        } catch (IOException e) {
            log.warn("cannot release the pins of {}, retrying: {}", member.name(), e.toString());
        }
    }

    @Override
    public void close() {
        thread.close();
    }
}
