package ringpull.store;

/** There is not enough space for a blob. The message has the figures. */
public final class StoreFull extends Exception {
    public StoreFull(String message) {
        super(message);
    }
}
