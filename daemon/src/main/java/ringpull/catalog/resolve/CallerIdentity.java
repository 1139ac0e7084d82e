package ringpull.catalog.resolve;

/** Whose rights apply when a name is resolved. No {@code toString} shows credentials. */
public sealed interface CallerIdentity {
    /** The Docker configuration with the caller's logins; may be empty. */
    String dockerConfig();

    /** Whether the caller repeats its call after a rate limit, with a credential helper's login if it gets one. */
    default boolean hasHelper() {
        return false;
    }

    /** A tenant gets none of the node's own rights at a registry. */
    default boolean isTenant() {
        return !(this instanceof Node);
    }

    /**
     * An administrator, or the daemon itself. The login is used for an image that the registry refuses to this node.
     *
     * @param isChecked whether the sender of a rollout has just asked the registry about the name
     */
    record Node(String dockerConfig, boolean isChecked, boolean hasHelper) implements CallerIdentity {
        public Node(String dockerConfig) {
            this(dockerConfig, false, false);
        }

        @Override
        public String toString() {
            return "this node";
        }
    }

    /**
     * A Pod, for which the CSI driver asks.
     *
     * @param isNameAllowed whether the operator has allowed the name. A published model needs that, and one of the hub does not
     */
    record Pod(String dockerConfig, boolean isNameAllowed) implements CallerIdentity {
        @Override
        public String toString() {
            return "a Pod";
        }
    }

    /** An ordinary user, whose command is not trusted either. */
    record User(String dockerConfig, boolean hasHelper) implements CallerIdentity {
        @Override
        public String toString() {
            return "a user";
        }
    }
}
