package ringpull.host.setup;

import java.net.URI;
import java.util.regex.Pattern;

/** Snapshotters that download layers themselves. Each has its own list of mirrors, in its own format. */
public enum LazySnapshotter {
    STARGZ("stargz"),
    /**
     * SOCI does not tell a mirror which registry it wants, so the registry is part of the path. {@code insecure} is
     * omitted, because it would also disable TLS to the registry. Without it, SOCI uses plain HTTP only for localhost.
     */
    SOCI("soci");

    private static final Pattern HERE = Pattern.compile("localhost|127\\..*|\\[::1]");

    private final String word;

    LazySnapshotter(String word) {
        this.word = word;
    }

    /** Returns its name in {@code ringpull setup}. */
    String word() {
        return word;
    }

    /** Returns the name of its binary and systemd unit. */
    String program() {
        return word + "-snapshotter";
    }

    void check(URI mirror) throws SetupFailed {
        if (this == SOCI && !HERE.matcher(mirror.getHost()).matches()) {
            throw new SetupFailed(program() + " speaks plain HTTP only to the address 127.0.0.1, and not to " + mirror
                    + ": set [mirror] address = \"127.0.0.1\"");
        }
    }

    /** Returns the value of {@code host} for this registry's mirror. */
    String host(String registry, URI mirror) {
        return this == SOCI ? mirror + "/v2/" + registry : mirror.getRawAuthority();
    }

    /** Returns the mirror's table for its configuration file. */
    String table(String registry, URI mirror) {
        String table = """
            [[resolver.host."%s".mirrors]]
            host = "%s"
            """.formatted(registry, host(registry, mirror));
        return this == SOCI ? table : table + "insecure = true\n";
    }
}
