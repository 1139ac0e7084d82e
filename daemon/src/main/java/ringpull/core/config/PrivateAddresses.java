package ringpull.core.config;

import java.net.InetAddress;

/** Whether a registry that only a client names may have a private address. */
public enum PrivateAddresses {
    /** If only clients on this host can reach the mirror. */
    AUTO,
    ALLOW,
    DENY;

    public static boolean areAllowed(Config.Mirror mirror) {
        return mirror.privateAddresses() == AUTO
                ? InetAddress.ofLiteral(mirror.address()).isLoopbackAddress()
                : mirror.privateAddresses() == ALLOW;
    }
}
