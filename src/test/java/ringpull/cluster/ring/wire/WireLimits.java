package ringpull.cluster.ring.wire;

/** What the daemon does with its connections, for those who simulate it. */
public final class WireLimits {
    /** Connections that a node keeps open, those used last. */
    public static final int CONNECTIONS = Channels.CHANNELS_MAX;

    /** After so long without a call it closes one. */
    public static final long IDLE_MINUTES = Channels.IDLE_MINUTES;

    /** Questions that wait at one node for its answers. */
    public static final int QUESTIONS = ControlPort.EXCHANGES_MAX;

    /** Events that wait for a ring's thread. */
    public static final int EVENTS = RingEvents.EVENTS_MAX;

    private WireLimits() {}
}
