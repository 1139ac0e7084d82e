package ringpull.jobs.unpack;

import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.stream.Collectors;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.Pins;

/**
 * The keys of leases. Each owner has its own, so that a pull does not shorten the lease of a pin. Other releases compute the same
 * keys, so that leases survive an update and a rollback.
 */
final class LeaseKeys {
    private LeaseKeys() {}

    static Digest ofCommand(String name, String version, boolean isPinned) {
        return of((isPinned ? "pin " : "pull ") + recorded(name) + " " + version);
    }

    private static String recorded(String name) {
        try {
            return ImageName.parse(name).recordedName();
        } catch (IllegalArgumentException e) {
            return name; // a record from another node may have any name
        }
    }

    static Digest of(Pins.Pin pin) {
        return pin.owner() == PinOwner.Kind.PREFETCH
                ? of(pin.key())
                : ofCommand(pin.content().name(), pin.content().version(), true);
    }

    static Digest of(String text) {
        return Digest.of(text.getBytes(StandardCharsets.UTF_8));
    }

    /** The images that an operator has pinned on this node, by key. The copies for a cordoned node are not among them. */
    static Map<Digest, Pins.Pin> ofOperator(Pins pins) {
        return pins.of(PinOwner.Kind.OPERATOR).stream()
                .filter(pin -> pin.content().kind() == NamedContent.Kind.IMAGE
                        && pin.key().equals(pin.content().id()))
                .collect(Collectors.toMap(LeaseKeys::of, pin -> pin, (first, _) -> first));
    }
}
