package ringpull.core.blob;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * The source of a private blob: the grants of the clients that are waiting for it. A download and the caches may keep this object
 * longer than a client stays, so each client {@link #revoke revokes} its grant when it leaves. The private sources of one server
 * are equal. Thread-safe.
 */
public final class PrivateSource implements Source {
    static final String SUFFIX = ".private.invalid";
    static final String PATH = "private";

    private final String wireHost;
    private final AtomicReference<@Nullable Grant> own = new AtomicReference<>();
    private final Deque<AtomicReference<@Nullable Grant>> newestFirst = new ArrayDeque<>(List.of(own));

    public PrivateSource(Grant grant) {
        this(grant.wireHost());
        own.set(grant);
    }

    /** As a member or the index names it, without a grant. */
    PrivateSource(String wireHost) {
        this.wireHost = wireHost;
    }

    /** Whether a wire name, with or without its path, is that of a private source. */
    public static boolean isWireName(String name) {
        return name.split("/", 2)[0].endsWith(SUFFIX);
    }

    /** The newest first. */
    public synchronized List<Grant> grants() {
        return newestFirst.stream()
                .map(AtomicReference::get)
                .filter(Objects::nonNull)
                .toList();
    }

    @Override
    public synchronized void merge(Source joining) {
        if (joining instanceof PrivateSource other) {
            newestFirst.removeIf(grant -> grant.get() == null || grant.equals(other.own));
            newestFirst.addFirst(other.own);
        }
    }

    /** Drops the grant that this object was created with, also from the sources that it was merged into. */
    public void revoke() {
        own.set(null);
    }

    @Override
    public String wireHost() {
        return wireHost;
    }

    @Override
    public String wirePath() {
        return PATH;
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof PrivateSource source && source.wireHost.equals(wireHost);
    }

    @Override
    public int hashCode() {
        return wireHost.hashCode();
    }

    @Override
    public String toString() {
        return "a private repository";
    }
}
