package ringpull.transport.session;

import java.security.SecureRandom;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.SequencedSet;
import java.util.function.LongSupplier;

/**
 * The sessions that this node has granted to other members. They are kept in memory only, so a restart ends them. A
 * member that exceeds its limit loses its oldest session. If the total limit is exceeded, the least recently used
 * session is evicted. Thread-safe.
 */
public final class Sessions {
    /** Short, so that an intercepted or stolen session soon becomes useless. Renewal costs only one call. */
    public static final Duration LIFETIME = Duration.ofMinutes(15);

    /** A member needs one session, a second during renewal, and more if it restarts repeatedly. */
    public static final int PER_PEER_MAX = 16;

    /** More than the number of members in a ring. A session takes about 500 bytes. */
    static final int TOTAL_MAX = 32_768;

    private final LongSupplier nanoTime;
    private final int totalMax;
    private final SecureRandom random = new SecureRandom();

    /** Ordered from least to most recently used. */
    private final SequencedMap<String, Held> held = new LinkedHashMap<>(16, 0.75f, true);

    private final Map<String, SequencedSet<String>> byPeer = new HashMap<>();

    private record Held(Session session, String peer, long untilNanos) {}

    /**
     * @param nanoTime a monotonic clock, like {@link System#nanoTime}
     */
    public Sessions(LongSupplier nanoTime) {
        this(nanoTime, TOTAL_MAX);
    }

    Sessions(LongSupplier nanoTime, int totalMax) {
        this.nanoTime = nanoTime;
        this.totalMax = totalMax;
    }

    /**
     * Creates a session.
     *
     * @param peer the authenticated identity of the member that gets it, such as the id in its certificate
     */
    public Session make(String peer) {
        byte[] id = new byte[Session.ID_BYTES];
        byte[] secret = new byte[Session.SECRET_BYTES];
        random.nextBytes(id);
        random.nextBytes(secret);
        Session session = Session.of(id, secret, LIFETIME);
        synchronized (this) {
            held.put(session.id(), new Held(session, peer, nanoTime.getAsLong() + LIFETIME.toNanos()));
            SequencedSet<String> its = byPeer.computeIfAbsent(peer, p -> new LinkedHashSet<>());
            its.addLast(session.id());
            if (its.size() > PER_PEER_MAX) {
                remove(its.getFirst());
            } else if (held.size() > totalMax) {
                remove(held.firstEntry().getKey());
            }
        }
        return session;
    }

    /** Returns the session with this id, if it exists and has not expired. */
    public synchronized Optional<Session> find(String id) {
        Held found = held.get(id);
        if (found == null) {
            return Optional.empty();
        }
        if (nanoTime.getAsLong() - found.untilNanos >= 0) {
            remove(id);
            return Optional.empty();
        }
        return Optional.of(found.session);
    }

    /** Like {@link #find(String)}, but only if the session was created for this peer. */
    public synchronized Optional<Session> find(String peer, String id) {
        Held found = held.get(id);
        return found != null && found.peer.equals(peer) ? find(id) : Optional.empty();
    }

    /**
     * Ends all sessions, for example after certificates were revoked. Members that the control port still accepts can
     * get a new one immediately.
     */
    public synchronized void clear() {
        held.clear();
        byPeer.clear();
    }

    private void remove(String id) {
        Held gone = held.remove(id);
        if (gone != null) {
            byPeer.computeIfPresent(gone.peer, (peer, its) -> {
                its.remove(id);
                return its.isEmpty() ? null : its;
            });
        }
    }

    /** Returns the number of sessions, including expired ones that have not been looked up since they expired. */
    public synchronized int count() {
        return held.size();
    }

    /** Returns the number of peers that have a session. */
    synchronized int peers() {
        return byPeer.size();
    }
}
