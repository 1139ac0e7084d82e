package ringpull.host.containerd;

import java.net.URI;
import java.util.regex.Pattern;

/** Snapshotters that read layers by themselves. Each has a list of mirrors of its own, and they write them differently. */
public enum LazySnapshotter {
    STARGZ("stargz"),
    /**
     * Names no registry when it asks a mirror, so the path does. {@code insecure} would have it ask the registry itself without TLS,
     * too; without that word it speaks plain HTTP to this host alone.
     */
    SOCI("soci");

    private static final Pattern HERE = Pattern.compile("localhost|127\\..*|\\[::1]");

    private final String word;

    LazySnapshotter(String word) {
        this.word = word;
    }

    /** What {@code ringpull setup} calls it. */
    String word() {
        return word;
    }

    /** Its program's name, and its unit's. */
    String program() {
        return word + "-snapshotter";
    }

    void check(URI mirror) throws SetupFailed {
        if (this == SOCI && !HERE.matcher(mirror.getHost()).matches()) {
            throw new SetupFailed(program() + " speaks plain HTTP only to the address 127.0.0.1, and not to " + mirror
                    + ": set [mirror] address = \"127.0.0.1\"");
        }
    }

    /** What it calls the mirror for this registry. */
    String host(String registry, URI mirror) {
        return this == SOCI ? mirror + "/v2/" + registry : mirror.getRawAuthority();
    }

    /** The mirror in its file. */
    String table(String registry, URI mirror) {
        String table = """
            [[resolver.host."%s".mirrors]]
            host = "%s"
            """.formatted(registry, host(registry, mirror));
        return this == SOCI ? table : table + "insecure = true\n";
    }
}
