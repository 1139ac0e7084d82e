package ringpull.catalog.name;

import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.Pins;

/** The pins that {@code add} sets unless it is told otherwise. They are the operator's, but {@code rm} releases them without {@code --force}. */
public final class DefaultPins {
    private DefaultPins() {}

    /** Differs from the key of an explicit pin, so the same files can have both. A cordon appends its id. */
    public static String key(NamedContent content) {
        return content.id() + " default";
    }

    public static boolean isOne(Pins.Pin pin) {
        return pin.owner() == PinOwner.Kind.OPERATOR && pin.key().startsWith(key(pin.content()));
    }
}
