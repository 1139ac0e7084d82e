package ringpull.transport.session;

import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import javax.crypto.SecretKey;
import javax.crypto.spec.SecretKeySpec;

/**
 * A shared secret that authorizes one member to read another member's blobs without TLS. Each transport's wire format
 * defines how it is used. {@link #toString} omits the secret.
 *
 * <p>The RDMA addresses are sent with the session rather than announced in the ring, because they are useless without a
 * session. Neither carries link rates or GIDs: the reader's kernel resolves the GID from the address.
 *
 * @param id the session's identifier, in hex; not secret
 * @param secret known only to the holder and the reader
 * @param lifetime how long the session is valid after its creation
 * @param rdma the addresses at which the holder serves blobs over RDMA, by rail; empty if it does not
 */
public record Session(String id, SecretKey secret, Duration lifetime, List<InetSocketAddress> rdma) {
    /** The MAC algorithm that is used with the secret. */
    public static final String ALGORITHM = "HmacSHA256";

    public static final int ID_BYTES = 16;
    static final int SECRET_BYTES = 32;

    /** Longer than any holder grants. A session with a longer lifetime is rejected. */
    private static final Duration LIFETIME_MAX = Duration.ofDays(1);

    /** Maximum number of RDMA addresses, which is more interfaces than a node uses at a time. */
    public static final int RDMA_MAX = 8;

    /**
     * @throws IllegalArgumentException if there are too many RDMA addresses
     */
    public Session {
        rdma = List.copyOf(rdma);
        if (rdma.size() > RDMA_MAX) {
            throw new IllegalArgumentException(rdma.size() + " RDMA addresses are too many");
        }
    }

    /** Returns a copy of this session with these RDMA addresses. */
    public Session at(List<InetSocketAddress> places) {
        return new Session(id, secret, lifetime, places);
    }

    /**
     * Validates the fields of a session, as received from another member, and creates it.
     *
     * @throws IllegalArgumentException if the id or the secret has the wrong length, or the lifetime is out of range
     */
    public static Session of(byte[] id, byte[] secret, Duration lifetime) {
        if (id.length != ID_BYTES
                || secret.length != SECRET_BYTES
                || !lifetime.isPositive()
                || lifetime.compareTo(LIFETIME_MAX) > 0) {
            throw new IllegalArgumentException("invalid session: id and secret of " + id.length + " and "
                    + secret.length + " bytes, lifetime " + lifetime);
        }
        return new Session(HexFormat.of().formatHex(id), new SecretKeySpec(secret, ALGORITHM), lifetime, List.of());
    }

    @Override
    public String toString() {
        return "session " + id;
    }
}
