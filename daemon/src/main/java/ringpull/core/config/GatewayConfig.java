package ringpull.core.config;

/**
 * The {@code [gateway]} table: downloads for members that cannot reach an origin.
 *
 * @param use whether this node asks other members
 * @param serve what this node downloads for other members
 * @param lendsCredentials whether it does so with the credentials of its {@code [[registry]]} tables
 */
public record GatewayConfig(boolean use, Serving serve, boolean lendsCredentials) {

    /** The origins from which a node downloads for other members. */
    public enum Serving {
        OFF,
        /** The hub, and the registries that have a table. */
        CONFIGURED,
        /** Also other registries, at public addresses and over TLS. */
        ANY
    }
}
