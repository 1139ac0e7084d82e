package ringpull.core.tls;

import com.google.common.collect.ImmutableMap;
import io.netty.channel.Channel;
import io.netty.handler.ssl.SslContext;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.config.Config;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/**
 * Mutual TLS 1.3 between members, with certificates signed by the ring's own CAs. A member is identified by its
 * certificate and not by its address, so host names are not verified. Thread-safe.
 *
 * <p>The returned contexts never have to be replaced: each new connection uses the certificates that are current when
 * it starts. {@link #refresh} reloads changed files.
 */
public final class PeerTls {
    private static final Logger log = LoggerFactory.getLogger(PeerTls.class);

    private final CertificateSource source;
    private final Optional<Path> revoked;
    private final PeerIdentity identity;
    private final WatchedFiles<CertificateSet> certificates;
    private final WatchedFiles<Revocations> revocations;
    private final Refusals refusals;
    private final PeerConnections connections = new PeerConnections();
    private final List<Runnable> listeners = new CopyOnWriteArrayList<>();
    private final MemberKeys keys;
    private volatile InForce inForce;

    /** The trust manager and the TLS contexts for new connections. */
    private record InForce(MemberTrust trust, Contexts contexts) {}

    private PeerTls(CertificateSource source, Optional<Path> revoked, Refusals refusals, InstantSource clock)
            throws IOException {
        this.source = source;
        this.refusals = refusals;
        this.revoked = revoked;
        certificates = new WatchedFiles<>(source.watched(), before -> read(source, clock.instant(), before));
        revocations = new WatchedFiles<>(revoked.stream().toList(), before -> Revocations.read(revoked, before));
        identity = certificates.value().identity();
        inForce = inForce(certificates.value(), revocations.value(), refusals);
        keys = new MemberKeys(certificates::value, () -> inForce.trust, clock);
    }

    /**
     * Reads and validates the configured PEM files.
     *
     * @throws IOException if they are unusable; the message names the file, the configuration key and the remedy
     */
    public static PeerTls of(Config.Tls files, InstantSource clock) throws IOException {
        return of(new PemCertificates(files), files.revoked(), clock);
    }

    /**
     * Reads and validates the certificates from {@code source}.
     *
     * @param revoked a file that lists the fingerprints of revoked certificates and keys
     */
    public static PeerTls of(CertificateSource source, Optional<Path> revoked, InstantSource clock) throws IOException {
        return new PeerTls(source, revoked, new Refusals(Refusals.LOGGED_MAX), clock);
    }

    /** @throws IOException if {@link #of} would refuse this file of revoked certificates */
    public static void checkRevoked(Optional<Path> revoked) throws IOException {
        var _ = Revocations.read(revoked, null);
    }

    /** Creates an instance for a one-off client. It does not log rejected certificates; the caller reports them. */
    public static PeerTls visiting(CertificateSet set, InstantSource clock) throws IOException {
        return new PeerTls(new Fixed(set), Optional.empty(), new Refusals(0), clock);
    }

    private record Fixed(CertificateSet set) implements CertificateSource {
        @Override
        public List<Path> watched() {
            return List.of();
        }

        @Override
        public Path certificate() {
            return Path.of("");
        }

        @Override
        public CertificateSet read(Instant now) {
            return set;
        }
    }

    private static CertificateSet read(CertificateSource source, Instant now, @Nullable CertificateSet before)
            throws IOException {
        CertificateSet set = source.read(now);
        if (before != null) {
            if (!set.identity().equals(before.identity())) {
                throw new IOException("[peer] cert: " + source.certificate() + " now identifies "
                        + set.identity().text() + ", but this daemon was started as "
                        + before.identity().text() + "; restart it to change its identity");
            }
            // The TLS library may be stricter than Java. Build trial contexts before the new set replaces the old one.
            inForce(set, Revocations.NONE, new Refusals(0));
        }
        return set;
    }

    private static InForce inForce(CertificateSet set, Revocations revoked, Refusals refusals) throws IOException {
        MemberTrust trust =
                new MemberTrust(set.authorities(), revoked, set.identity().cluster(), refusals::add);
        return new InForce(trust, Contexts.of(set, trust));
    }

    /** Returns this member's identity, which does not change while the daemon runs. */
    public PeerIdentity identity() {
        return identity;
    }

    /** Returns the keys for signing as this member and for verifying the signatures of peers. */
    public MemberKeys keys() {
        return keys;
    }

    /** Returns the server context for the data port. */
    public SslContext dataServer() {
        return live(Contexts::dataServer);
    }

    /** Returns the client context for connections to the data ports of peers. */
    public SslContext dataClient() {
        return live(Contexts::dataClient);
    }

    /** Returns the server context for the control port (HTTP/2). Register its connections with {@link #watch}. */
    public SslContext controlServer() {
        return live(Contexts::controlServer);
    }

    /**
     * Returns the client context for connections to the control ports of peers (HTTP/2). The caller must use
     * {@link #onChange} to reconnect when certificates or revocations change.
     */
    public SslContext controlClient() {
        return live(Contexts::controlClient);
    }

    private SslContext live(Function<Contexts, SslContext> which) {
        return new LiveContext(() -> which.apply(inForce.contexts), this::agreed);
    }

    /**
     * Returns the handshake callback for a connection that starts now. The callback tracks the connection, and checks
     * the peer again if certificates or revocations changed during the handshake.
     */
    private Consumer<Channel> agreed() {
        InForce then = inForce;
        return channel -> {
            connections.add(channel);
            InForce now = inForce;
            if (!now.equals(then)) {
                connections.recheck(channel, now.trust);
            }
        };
    }

    /** Tracks a connection created by gRPC, so that it is closed when its peer is no longer trusted. */
    public void watch(Channel channel) {
        connections.add(channel);
    }

    /** Registers a listener that {@link #refresh} calls each time new certificates or revocations take effect. */
    public void onChange(Runnable listener) {
        listeners.add(listener);
    }

    /**
     * Reloads the files if they have changed, have stopped changing and are consistent with each other. New connections
     * then use them, and open connections to peers that are no longer trusted are closed. If the files are invalid, the
     * previous state stays in effect and {@link #problems} reports why. Blocks; call it from a single thread, every few
     * seconds.
     */
    public void refresh() {
        boolean changed = certificates.refresh();
        changed |= revocations.refresh();
        if (changed) {
            try {
                inForce = inForce(certificates.value(), revocations.value(), refusals);
                connections.recheck(inForce.trust);
                listeners.forEach(Runnable::run);
                log.info(
                        "reloaded the certificates: this node's is valid until {}, {} CAs, {} revocations",
                        certificates.value().validUntil(),
                        certificates.value().authorities().size(),
                        revocations.value().fingerprints().size());
            } catch (IOException e) {
                log.error("cannot reload the certificates: {}", e.getMessage());
            }
        }
    }

    /** Returns the earliest expiry time in this member's certificate chain. */
    public Instant validUntil() {
        return certificates.value().validUntil();
    }

    /** Returns whether the current files could not be fully loaded, so that earlier content is still in effect. */
    public boolean isStale() {
        return !reloadProblems().isEmpty();
    }

    /** Returns how many times a peer's certificate was rejected since startup. */
    public long refused() {
        return refusals.count();
    }

    /** Returns the number of open peer connections, excluding outgoing connections to control ports. */
    int openConnections() {
        return connections.count();
    }

    /** Returns one message, including the remedy, for each current or upcoming certificate problem. */
    public List<Problem> problems(Instant now) {
        CertificateSet set = certificates.value();
        List<Problem> problems = new ArrayList<>(reloadProblems());
        Expiry.problem(set, source.certificate(), now).ifPresent(problems::add);
        if (set.chain().stream().anyMatch(revocations.value()::contains)) {
            problems.add(new Problem(
                    ProblemType.CERTIFICATE_REVOKED,
                    "the certificate of this node is itself revoked, by "
                            + revoked.map(Path::toString).orElse("")
                            + ": other nodes refuse it; issue another one, with a new key"));
        }
        return problems;
    }

    private List<Problem> reloadProblems() {
        List<Problem> problems = new ArrayList<>();
        ImmutableMap.of("certificates", certificates.problem(), "revocations", revocations.problem())
                .forEach((files, why) -> {
                    if (!why.isEmpty()) {
                        problems.add(new Problem(
                                ProblemType.RELOAD_FAILED,
                                files,
                                "cannot reload a changed file, so its previous version stays in use: " + why));
                    }
                });
        if (!revocations.value().problem().isEmpty()) {
            problems.add(new Problem(
                    ProblemType.REVOCATIONS_IGNORED,
                    "part of the revocation list is ignored: "
                            + revocations.value().problem()));
        }
        return problems;
    }
}
